#include "kv/feed/cursor_arcs.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <span>
#include <utility>
#include <vector>
#include "cluster/state/boot_numbers.hpp"

namespace ouro::kv {
namespace {

// A column is a sequence of varints. The low bits of each say what the remaining bits mean.
struct ColumnCode {
  unsigned bits;
  std::uint64_t tag;

  constexpr bool matches(std::uint64_t code) const { return (code & ((1U << bits) - 1)) == tag; }
  constexpr std::uint64_t pack(std::uint64_t number) const { return number << bits | tag; }
  constexpr std::uint64_t number(std::uint64_t code) const { return code >> bits; }
};
constexpr ColumnCode delta_code{1, 0b0};     // counters 1..c; zigzag of c minus the previous c
constexpr ColumnCode skip_code{2, 0b01};     // this many arcs have no dots of the actor
constexpr ColumnCode repeat_code{3, 0b011};  // this many arcs equal the last non-empty one
constexpr ColumnCode list_code{3, 0b111};    // this many intervals follow

/// Larger counters are written as lists, so that a tagged delta fits 64 bits.
constexpr std::uint64_t delta_counter_max = std::uint64_t{1} << 61;

/// The intervals of one actor in one arc. `row` counts the arcs that have a clock.
struct ColumnCell {
  std::size_t row = 0;
  std::span<const Interval> intervals;
};

/// Consecutive arcs that all have a clock, or all have none.
struct ArcRun {
  ring::Arc first = 0;
  std::uint64_t count = 0;
  bool listed = false;
};

void put_arc_runs(std::string& out, const CursorArcs& arcs) {
  std::vector<ArcRun> runs;
  for (const auto& [arc, clock] : arcs) {
    const bool continues = !runs.empty() && runs.back().first + runs.back().count == arc &&
                           runs.back().listed == clock.has_value();
    if (!continues) runs.push_back({arc, 0, clock.has_value()});
    ++runs.back().count;
  }
  put_varint(out, runs.size());
  std::uint64_t end = 0;
  for (const ArcRun& run : runs) {
    put_varint(out, run.first - end);
    put_varint(out, run.count * 2 + (run.listed ? 1 : 0));
    end = run.first + run.count;
  }
}

bool read_arc_runs(Reader& reader, CursorArcs& arcs) {
  std::uint64_t arc = 0;
  for (std::uint64_t runs = reader.varint_up_to(ring::arc_count_max); runs > 0; --runs) {
    arc += reader.varint_up_to(ring::arc_count_max);
    const std::uint64_t code = reader.varint();
    const std::uint64_t end = arc + code / 2;
    if (!reader.ok() || end > ring::arc_count_max) return false;
    for (; arc < end; ++arc) {
      std::optional<DotSet>& clock = arcs[static_cast<ring::Arc>(arc)];
      if (code % 2 == 1) clock.emplace();
    }
  }
  return reader.ok();
}

void put_cell(std::string& out, std::span<const Interval> intervals, std::uint64_t& counter) {
  const Interval& first = intervals.front();
  if (intervals.size() == 1 && first.first == 1 && first.last <= delta_counter_max) {
    const std::uint64_t zigzag =
        first.last >= counter ? (first.last - counter) * 2 : (counter - first.last) * 2 - 1;
    put_varint(out, delta_code.pack(zigzag));
    counter = first.last;
    return;
  }
  put_varint(out, list_code.pack(intervals.size()));
  for (const Interval& interval : intervals) {
    put_varint(out, interval.first);
    put_varint(out, interval.closed() ? interval.since : interval.last - interval.first);
  }
}

void put_column(std::string& out, const std::vector<ColumnCell>& cells, std::size_t rows) {
  std::size_t row = 0;
  std::uint64_t counter = 0;
  for (std::size_t i = 0; i < cells.size();) {
    const ColumnCell& cell = cells[i];
    if (cell.row > row) put_varint(out, skip_code.pack(cell.row - row));
    std::size_t repeats = 0;
    while (i > 0 && i + repeats < cells.size() && cells[i + repeats].row == cell.row + repeats &&
           std::ranges::equal(cells[i + repeats].intervals, cells[i - 1].intervals))
      ++repeats;
    if (repeats > 0)
      put_varint(out, repeat_code.pack(repeats));
    else
      put_cell(out, cell.intervals, counter);
    const std::size_t written = std::max<std::size_t>(repeats, 1);
    i += written;
    row = cell.row + written;
  }
  if (row < rows) put_varint(out, skip_code.pack(rows - row));
}

/// Decodes the columns of a cursor into the intervals of each arc.
class ColumnReader {
 public:
  ColumnReader(Reader& reader, std::size_t rows, std::size_t interval_limit)
      : reader_(reader), rows_(rows), left_(interval_limit) {}

  bool read(const Actor& actor) {
    cell_.clear();
    counter_ = 0;
    for (std::size_t row = 0; row < rows_.size();) {
      const std::uint64_t code = reader_.varint();
      std::uint64_t count = 1;
      if (skip_code.matches(code))
        count = skip_code.number(code);
      else if (repeat_code.matches(code))
        count = repeat_code.number(code);
      else if (!read_cell(actor, code))
        return false;
      if (!reader_.ok() || count == 0 || count > rows_.size() - row) return false;
      if (!skip_code.matches(code) && !fill(row, count)) return false;
      row += count;
    }
    return true;
  }

  std::span<const Interval> row(std::size_t index) const { return rows_[index]; }

 private:
  bool read_cell(const Actor& actor, std::uint64_t code) {
    cell_.clear();
    if (delta_code.matches(code)) {
      const std::uint64_t zigzag = delta_code.number(code);
      counter_ = zigzag % 2 == 0 ? counter_ + zigzag / 2 : counter_ - (zigzag + 1) / 2;
      cell_.push_back({actor, 1, counter_});
      return counter_ >= 1 && counter_ <= delta_counter_max;
    }
    for (std::uint64_t count = list_code.number(code); count > 0; --count) {
      Interval interval{actor, reader_.varint_up_to(counter_max), counter_max};
      if (interval.closed())
        interval.since = static_cast<Boot>(reader_.varint_up_to(actor.boot));
      else
        interval.last = interval.first + reader_.varint_up_to(counter_max - interval.first);
      // Only timed boots form ranges that do not start at 0; others would be listed one by one.
      const bool valid =
          !interval.closed() || (interval.since < actor.boot &&
                                 (interval.since == 0 || actor.boot >= cluster::timed_boot_min));
      if (!reader_.ok() || !valid) return false;
      cell_.push_back(interval);
    }
    return true;
  }

  bool fill(std::size_t first, std::size_t count) {
    if (cell_.empty() || cell_.size() * count > left_) return false;
    left_ -= cell_.size() * count;
    for (std::size_t row = first; row < first + count; ++row)
      rows_[row].insert(rows_[row].end(), cell_.begin(), cell_.end());
    return true;
  }

  Reader& reader_;
  std::vector<std::vector<Interval>> rows_;
  std::size_t left_;
  std::vector<Interval> cell_;  // the last one that was not empty
  std::uint64_t counter_ = 0;
};

/// Merges halves, because adding a closed interval is linear in the size of the set.
DotSet union_of_intervals(std::span<const Interval> intervals) {
  constexpr std::size_t few = 16;
  DotSet dots;
  if (intervals.size() <= few) {
    for (const Interval& interval : intervals) dots.add(interval);
    return dots;
  }
  dots = union_of_intervals(intervals.first(intervals.size() / 2));
  dots.add(union_of_intervals(intervals.subspan(intervals.size() / 2)));
  return dots;
}

}  // namespace

void put_cursor_arcs(std::string& out, const CursorArcs& arcs) {
  put_arc_runs(out, arcs);
  std::map<Actor, std::vector<ColumnCell>> columns;
  std::size_t rows = 0;
  for (const auto& [arc, clock] : arcs) {
    if (!clock) continue;
    for (std::span<const Interval> rest = clock->intervals(); !rest.empty();) {
      std::size_t count = 1;
      while (count < rest.size() && rest[count].actor == rest.front().actor) ++count;
      columns[rest.front().actor].push_back({rows, rest.first(count)});
      rest = rest.subspan(count);
    }
    ++rows;
  }
  put_varint(out, columns.size());
  for (const auto& [actor, cells] : columns) {
    put_varint(out, to_integer(actor.node));
    put_varint(out, actor.boot);
    put_column(out, cells, rows);
  }
}

bool read_cursor_arcs(Reader& reader, std::size_t interval_limit, CursorArcs& arcs) {
  constexpr std::uint64_t id_max = std::numeric_limits<std::uint32_t>::max();
  if (!read_arc_runs(reader, arcs)) return false;
  std::vector<DotSet*> clocks;
  for (auto& [arc, clock] : arcs)
    if (clock) clocks.push_back(&*clock);
  ColumnReader columns(reader, clocks.size(), interval_limit);
  for (std::uint64_t actors = reader.varint(); actors > 0; --actors) {
    Actor actor;
    actor.node = NodeId(static_cast<std::uint32_t>(reader.varint_up_to(id_max)));
    actor.boot = static_cast<Boot>(reader.varint_up_to(id_max));
    if (!reader.ok() || actor.node == NodeId{} || !columns.read(actor)) return false;
  }
  for (std::size_t row = 0; row < clocks.size(); ++row)
    *clocks[row] = union_of_intervals(columns.row(row));
  return reader.ok();
}

}  // namespace ouro::kv
