// The bytes of a dot set.
#include "kv/model/dot_set.hpp"

#include "cluster/state/boot_numbers.hpp"
#include "cluster/state/families.hpp"
#include "kv/model/strict_reader.hpp"

#include <algorithm>
#include <limits>

namespace ouro::kv {

namespace {

constexpr char clock_version = 1;
constexpr char parted_clock_version = 2;
/// In place of an actor's count of intervals: a range of whole boots ends with this actor.
constexpr std::uint64_t boot_range_mark = DotSet::interval_count_max + 1;

Error damaged_set() {
  return {ErrorCode::corruption, "dot set: truncated or not in canonical form"};
}

/// Reads one actor's name; `previous` is the one before it, node 0 at the start.
Actor read_actor(StrictReader& strict, const Actor& previous) {
  const std::uint64_t node_max = std::numeric_limits<std::uint32_t>::max();
  const std::uint64_t nodes_on = strict.number(node_max - to_integer(previous.node));
  const bool same_node = nodes_on == 0;
  if (same_node && previous.boot == std::numeric_limits<Boot>::max()) {
    strict.refuse();
    return previous;
  }
  const std::uint64_t least_boot = same_node ? std::uint64_t{previous.boot} + 1 : 0;
  const std::uint64_t boot =
      least_boot + strict.number(std::numeric_limits<Boot>::max() - least_boot);
  return {NodeId(static_cast<std::uint32_t>(to_integer(previous.node) + nodes_on)),
          static_cast<Boot>(boot)};
}

/// Reads the range of whole boots that ends with `last`.
Interval read_boot_range(StrictReader& strict, const Actor& last) {
  const auto more = static_cast<Boot>(strict.number(last.boot));
  if (last.boot < cluster::timed_boot_min || more == 0 || more == last.boot) strict.refuse();
  return {last, 0, counter_max, last.boot - more};
}

}  // namespace

void DotSet::encode(std::string& out) const {
  if (empty()) return out.push_back('\0');
  constexpr std::size_t interval_size_max = 36;  // with its actor
  Writer writer(out, 2 * varint_size_max + interval_size_max * intervals_.size());
  std::size_t actors = 0;
  for (std::size_t i = 0; i < intervals_.size(); ++i)
    actors += i == 0 || intervals_[i].actor != intervals_[i - 1].actor;
  writer.varint(actors);
  Actor previous;
  for (auto from = intervals_.begin(); from != intervals_.end();) {
    const Actor actor = from->actor;
    const auto to = std::find_if(from, intervals_.end(),
                                 [&](const Interval& next) { return next.actor != actor; });
    writer.varint(to_integer(actor.node) - to_integer(previous.node));
    writer.varint(actor.node == previous.node ? actor.boot - previous.boot - 1 : actor.boot);
    if (from->closed()) {  // alone: a boot within it has no intervals of its own
      writer.varint(from->since == 0 ? 0 : boot_range_mark);
      if (from->since != 0) writer.varint(actor.boot - from->since);
      previous = actor;
      ++from;
      continue;
    }
    writer.varint(static_cast<std::uint64_t>(to - from));
    // Neighbours are at least one missing counter apart, and the first counter is 1: what cannot be
    // is not written, so that no bytes can mean it.
    std::uint64_t least = 1;
    for (; from != to; ++from) {
      writer.varint(from->first - least);
      writer.varint(from->last - from->first);
      least = from->last + 2;
    }
    previous = actor;
  }
}

Result<DotSet> DotSet::decode(Reader& reader) {
  StrictReader strict(reader);
  DotSet set;
  Actor actor;
  const std::uint64_t actors = strict.number(interval_count_max);
  set.intervals_.reserve(std::min<std::uint64_t>(actors, reader.rest().size()));
  for (std::uint64_t a = 0; a < actors && strict.ok(); ++a) {
    actor = read_actor(strict, actor);
    std::uint64_t count = strict.number(boot_range_mark);
    if (actor.node == NodeId{}) return damaged_set();
    const std::size_t before = set.intervals_.size();
    if (count == boot_range_mark) {
      set.intervals_.push_back(read_boot_range(strict, actor));
      count = 0;
    } else if (before + count > interval_count_max) {
      return damaged_set();
    } else if (count == 0) {
      if (actor.boot == 0) return damaged_set();
      set.intervals_.push_back({actor, 0, counter_max});
    }
    std::uint64_t least = 1;
    for (std::uint64_t i = 0; i < count && strict.ok(); ++i) {
      if (least > counter_max) return damaged_set();
      const std::uint64_t first = least + strict.number(counter_max - least);
      const std::uint64_t last = first + strict.number(counter_max - first);
      set.intervals_.push_back({actor, first, last});
      least = last + 2;
    }
    // What would be one interval must be written as one.
    if (before > 0 && before < set.intervals_.size() &&
        joins(set.intervals_[before - 1], set.intervals_[before]))
      return damaged_set();
  }
  if (!strict.ok()) return damaged_set();
  return set;
}

std::string encode_clock(const DotSet& seen, unsigned parted) {
  std::string bytes(1, parted == 0 ? clock_version : parted_clock_version);
  if (parted != 0) put_varint(bytes, parted);
  seen.encode(bytes);
  return bytes;
}

Result<DotSet> decode_clock(std::string_view bytes, unsigned* parted) {
  Reader reader(bytes);
  const auto version = reader.fixed<char>();
  if (!reader.ok()) return Error{ErrorCode::corruption, "clock: empty record"};
  if (version != clock_version && version != parted_clock_version)
    return Error{ErrorCode::unsupported, "clock: written by a later version (" +
                                             std::to_string(int{version}) +
                                             "); start that version again"};
  unsigned youngest = 0;
  if (version == parted_clock_version)
    youngest = static_cast<unsigned>(reader.varint_up_to(cluster::births_max));
  if (parted != nullptr) *parted = youngest;
  Result<DotSet> seen = DotSet::decode(reader);
  if (seen && !reader.finished())
    return Error{ErrorCode::corruption,
                 "clock: " + std::to_string(reader.rest().size()) + " bytes follow the dot set"};
  return seen;
}

}  // namespace ouro::kv
