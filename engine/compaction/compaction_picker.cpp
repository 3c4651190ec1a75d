#include "engine/compaction/compaction_picker.hpp"

#include <algorithm>
#include <span>
#include <string_view>

namespace ouro::engine {
namespace {

using Files = std::span<const ShapeFile>;
using LevelBytes = std::array<std::uint64_t, level_count>;

constexpr unsigned last_place = level_count - 1;
/// The least ratio between the size limits of adjacent levels.
constexpr double fanout_min = 1.6;
/// Level 1 is within its limit while it is at most this many times as large as level 0.
constexpr std::uint64_t level1_ratio = 3;
/// A table of up to this many times batch_bytes() is merged whole. Pieces would double its writes.
constexpr std::uint64_t small_table_batches = 4;
/// A medium table is cut into about this many files, and a level is pushed down in so many pieces.
constexpr std::uint64_t medium_table_files = 64, medium_table_pieces = 5;

/// The nominal size of level 0 when it is due.
std::uint64_t batch_bytes(const Options& options) {
  return std::max<std::uint64_t>(std::uint64_t{options.level0_runs_max} * options.memtable_bytes,
                                 1);
}

std::uint64_t bytes_of(Files files) {
  std::uint64_t bytes = 0;
  for (const ShapeFile& file : files) bytes += file.meta->size;
  return bytes;
}

/// The size of the table if it is *medium*: not small, but one merge within merge_bytes_max() could
/// copy most of it, which would double its space. Merges do not copy value files.
std::optional<std::uint64_t> medium_size(const TableShape& shape, const Options& options) {
  std::uint64_t bytes = 0, with_values = 0;
  for (const Files level : shape)
    for (const ShapeFile& file : level) {
      bytes += file.meta->size;
      with_values += size_with_values(*file.meta);
      if (merge_bytes_max(options) <= with_values / 2) return std::nullopt;
    }
  if (bytes <= small_table_batches * batch_bytes(options)) return std::nullopt;
  if (bytes <= with_values / 2) return std::nullopt;
  return bytes;
}

/// The deepest level below 0 that has files; 0 if there is none.
unsigned last_level(const TableShape& shape) {
  for (unsigned level = last_place; level > 0; --level)
    if (!shape[level].empty()) return level;
  return 0;
}

unsigned next_filled(const TableShape& shape, unsigned level) {
  while (++level < level_count && shape[level].empty()) {
  }
  return level;
}

Files overlapping(Files files, std::string_view smallest, std::string_view largest) {
  // Sorted and disjoint: they lie together.
  const auto begin = std::partition_point(files.begin(), files.end(), [&](const ShapeFile& file) {
    return file.meta->largest < smallest;
  });
  const auto end = std::partition_point(
      begin, files.end(), [&](const ShapeFile& file) { return file.meta->smallest <= largest; });
  return {begin, end};
}

/// The adjacent files that rewrite the least of `below` for each of their own bytes; of equals the
/// oldest. More than one only within `own_max` bytes, and `total_max` with what they overlap.
Files cheapest(Files files, Files below, std::uint64_t own_max, std::uint64_t total_max) {
  // Each file overlaps the bytes [from, to) of the level below.
  struct Overlap {
    std::uint64_t from = 0, to = 0;
  };
  std::vector<Overlap> spans;
  spans.reserve(files.size());
  Overlap span;
  std::size_t low = 0, high = 0;
  for (const ShapeFile& file : files) {
    for (; high < below.size() && below[high].meta->smallest <= file.meta->largest; ++high)
      span.to += below[high].meta->size;
    for (; low < high && below[low].meta->largest < file.meta->smallest; ++low)
      span.from += below[low].meta->size;
    spans.push_back(span);
  }
  Files best;
  double best_cost = 0;
  std::uint64_t own = 0;
  for (std::size_t begin = 0, end = 0; begin < files.size(); own -= files[begin++].meta->size) {
    for (; end < files.size(); ++end) {
      const std::uint64_t more = own + files[end].meta->size;
      if (end > begin && (more > own_max || more + spans[end].to - spans[begin].from > total_max))
        break;
      own = more;
    }
    const double cost = static_cast<double>(spans[end - 1].to - spans[begin].from) /
                        static_cast<double>(std::max<std::uint64_t>(own, 1));
    const bool better = best.empty() || cost < best_cost ||
                        (cost == best_cost && files[begin].meta->number < best[0].meta->number);
    if (!better) continue;
    best = files.subspan(begin, end - begin);
    best_cost = cost;
  }
  return best;
}

void take(CompactionPlan& plan, Files files) {
  for (const ShapeFile& file : files) plan.inputs.push_back(file.meta->number);
}

/// Keys that divide a run into groups of at most `bytes`, or of one file.
std::vector<std::string> group_boundaries(Files run, std::uint64_t bytes) {
  std::vector<std::string> keys;
  std::uint64_t group = 0;
  for (const ShapeFile& file : run) {
    if (group > 0 && group + file.meta->size > bytes) {
      keys.push_back(file.meta->smallest);
      group = 0;
    }
    group += file.meta->size;
  }
  return keys;
}

/// Adjacent files and all that they overlap in the next level that has files. If that is too much
/// for one merge, they are split within their own level instead.
CompactionPlan push_down(const TableShape& shape, const Options& options, Files files,
                         double score) {
  CompactionPlan plan;
  plan.table = files.front().meta->table;
  plan.level = files.front().meta->level;
  plan.output_level = next_filled(shape, plan.level);
  plan.score = score;
  take(plan, files);
  const Files below = overlapping(shape[plan.output_level], files.front().meta->smallest,
                                  files.back().meta->largest);
  if (bytes_of(files) + bytes_of(below) > merge_bytes_max(options))
    plan.cuts = group_boundaries(below, merge_bytes_max(options) / 2);
  if (plan.cuts.empty()) {
    take(plan, below);
  } else {
    plan.output_level = plan.level;
    plan.may_move = false;
  }
  std::sort(plan.inputs.begin(), plan.inputs.end());
  return plan;
}

/// Moves the run of `level` to the deepest of the empty levels directly below it.
CompactionPlan move_down(const TableShape& shape, unsigned level, double score) {
  CompactionPlan plan;
  plan.table = shape[level].front().meta->table;
  plan.level = level;
  plan.output_level = next_filled(shape, level) - 1;
  plan.score = score;
  plan.move_only = true;
  take(plan, shape[level]);
  std::sort(plan.inputs.begin(), plan.inputs.end());
  return plan;
}

/// The first empty level below level 0; level_count if there is none.
unsigned first_free(const TableShape& shape) {
  unsigned level = 1;
  while (level < level_count && !shape[level].empty()) ++level;
  return level;
}

/// Size limits of the levels between level 0 and the last: a geometric series whose sum is their
/// share of the last level. Level 1 gets half a step, because every merge into it rewrites all of
/// it.
LevelBytes level_limits(std::uint64_t last_bytes, const Options& options) {
  // A search instead of std::pow(), whose rounding differs between platforms.
  for (double fanout = fanout_min;; fanout *= 1.01) {
    LevelBytes limits{};
    double limit = static_cast<double>(last_bytes) / options.level_ratio * (fanout - 1);
    for (unsigned level = last_place - 1; level > 0; --level) {
      limit /= fanout;
      limits[level] = static_cast<std::uint64_t>(limit);
    }
    if (limit <= static_cast<double>(batch_bytes(options)) * fanout / 2) return limits;
  }
}

/// The most that a merge of level 0 reads by choice.
std::uint64_t width_limit(const TableShape& shape, const Options& options) {
  const auto medium = medium_size(shape, options);
  return std::min(options.merge_width * bytes_of(shape[0]),
                  medium ? *medium / 2 : merge_bytes_max(options));
}

/// How much level 0 brings, and the levels from 1 to `through` that it takes along.
struct Reach {
  unsigned through = 0;
  unsigned output = 0;
};

/// Everything, if what lies above the last level has grown to its share.
bool reaches_last(const TableShape& shape, const LevelBytes& bytes, const Options& options) {
  const unsigned last = last_level(shape);
  std::uint64_t above = 0;
  for (unsigned level = 0; level < last; ++level) above += bytes[level];
  const std::uint64_t below = bytes[last];
  if (last == 0) return true;
  if (above + below > width_limit(shape, options)) return false;
  return above >= below / options.level_ratio ||
         std::any_of(shape[0].begin(), shape[0].end(), is_dense);
}

Reach reach(const TableShape& shape, const LevelBytes& bytes, const Options& options) {
  const unsigned last = last_level(shape);
  if (reaches_last(shape, bytes, options)) return {last, last_place};
  const std::uint64_t limit = width_limit(shape, options);
  std::uint64_t taken = bytes[0];
  Reach result;
  for (unsigned level = next_filled(shape, 0); level <= last;
       level = next_filled(shape, result.through)) {
    const std::uint64_t next = bytes[level];
    // Without a free level between there is no choice.
    const bool free = level > result.through + 1 || result.through > 0;
    const bool comparable = level < last && taken >= next && taken + next <= limit;
    if (free && !comparable) {
      result.output = level - 1;
      return result;
    }
    result.through = level;
    taken += next;
  }
  result.output = last_place;
  return result;
}

CompactionPlan merge_level0(const TableShape& shape, const LevelBytes& bytes,
                            const Options& options, double score) {
  const Reach reached = reach(shape, bytes, options);
  CompactionPlan plan;
  plan.table = shape[0].front().meta->table;
  plan.output_level = reached.output;
  plan.score = score;
  for (unsigned level = 0; level <= reached.through; ++level) take(plan, shape[level]);
  std::sort(plan.inputs.begin(), plan.inputs.end());
  return plan;
}

double level0_score(const TableShape& shape, const Options& options) {
  const auto dense = std::count_if(shape[0].begin(), shape[0].end(), is_dense);
  return (static_cast<double>(shape[0].size()) + static_cast<double>(dense)) /
         static_cast<double>(std::max(options.level0_runs_max, 1u));
}

/// A level that should pass files down, and its size relative to its limit.
struct Excess {
  unsigned level = 0;
  double score = 0;
};

/// The level that exceeds its limit the most. The run above the last level answers for the share of
/// all runs; the others have limits only while no level is free. Level 1 is left to level1_fits().
Excess largest_excess(const TableShape& shape, const LevelBytes& bytes, const Options& options) {
  const unsigned last = last_level(shape);
  std::uint64_t above = 0;
  Excess largest;
  for (unsigned level = 1; level < last; ++level) {
    above += bytes[level];
    if (!shape[level].empty()) largest.level = level;
  }
  // In a medium table one merge can copy all of these runs, so they get a smaller share.
  const unsigned ratio = options.level_ratio + (medium_size(shape, options) ? 1 : 0);
  largest.score = static_cast<double>(above) * ratio /
                  static_cast<double>(std::max<std::uint64_t>(bytes[last], 1));
  if (first_free(shape) < level_count) return largest;
  const LevelBytes limits = level_limits(bytes[last], options);
  // A level of one file can only be pushed down whole, so it may grow for a few merges of level 0.
  const auto least =
      std::min<std::uint64_t>(2 * options.table_file_bytes, 4 * batch_bytes(options));
  for (unsigned level = 2; level + 1 < last; ++level) {
    const std::uint64_t limit = std::max(limits[level], least);
    const double score = static_cast<double>(bytes[level]) / static_cast<double>(limit);
    if (score > largest.score) largest = {level, score};
  }
  return largest;
}

/// True if level 1 is small enough to be rewritten with level 0.
bool level1_fits(const LevelBytes& bytes, const Options& options) {
  return bytes[0] + bytes[1] <= merge_bytes_max(options) &&
         bytes[1] <= std::max(level1_ratio * bytes[0], level_limits(bytes[last_place], options)[1]);
}

/// One step towards a smaller `excess.level`.
CompactionPlan drain(const TableShape& shape, const LevelBytes& bytes, const Options& options,
                     Excess excess) {
  unsigned level = excess.level;
  // Merging two smaller runs below frees a level, into which this one moves without a rewrite.
  if (level + 2 < first_free(shape) && bytes[level + 1] + bytes[level + 2] < bytes[level]) ++level;
  const auto medium = medium_size(shape, options);
  const std::uint64_t piece = medium ? *medium / medium_table_pieces : merge_bytes_max(options) / 2;
  // Several files at once, because the files at both ends of the overlap are partly rewritten in
  // vain.
  const Files files = cheapest(shape[level], shape[next_filled(shape, level)],
                               std::min(batch_bytes(options), bytes[level] / 2), piece);
  return push_down(shape, options, files, excess.score);
}

/// Merges level 0, or makes room for it.
CompactionPlan relieve_level0(const TableShape& shape, const LevelBytes& bytes,
                              const Options& options, double score) {
  const unsigned free = first_free(shape);
  if (free > 1 && !reaches_last(shape, bytes, options)) {
    if (free < level_count) return move_down(shape, free - 1, score);
    if (!level1_fits(bytes, options)) return drain(shape, bytes, options, {1, score});
  }
  return merge_level0(shape, bytes, options, score);
}

std::optional<CompactionPlan> push_dense(const TableShape& shape, const Options& options) {
  const unsigned last = last_level(shape);
  for (unsigned level = 1; level < last; ++level)
    for (const ShapeFile& file : shape[level])
      if (is_dense(file)) return push_down(shape, options, {&file, 1}, 1);
  return std::nullopt;
}

LevelBytes level_bytes(const TableShape& shape) {
  LevelBytes bytes{};
  for (unsigned level = 0; level < level_count; ++level) bytes[level] = bytes_of(shape[level]);
  return bytes;
}

bool is_feasible(const TableShape& shape, const CompactionPlan& plan, std::uint64_t room) {
  std::uint64_t bytes = 0;
  for (const Files level : shape)
    for (const ShapeFile& file : level) {
      if (!std::binary_search(plan.inputs.begin(), plan.inputs.end(), file.meta->number)) continue;
      if (file.damaged) return false;
      bytes += file.meta->size;
    }
  return plan.move_only || bytes <= room;
}

// Size-tiered: an older run joins only if it is not much larger than the newer ones together.
std::optional<CompactionPlan> merge_newest_runs(Files runs, const Options& options,
                                                std::uint64_t room) {
  const auto usable = static_cast<std::size_t>(
      std::find_if(runs.begin(), runs.end(), [](const ShapeFile& run) { return run.damaged; }) -
      runs.begin());
  // Waits until half of the places that are left below the stop are taken.
  if (usable + runs.size() < options.level0_runs_stop) return std::nullopt;
  CompactionPlan plan;
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < usable; ++i) {
    const FileMeta& run = *runs[i].meta;
    if (bytes + run.size > room || (i >= 2 && run.size > 2 * bytes)) break;
    bytes += run.size;
    plan.inputs.push_back(run.number);
  }
  if (plan.inputs.size() < 2) return std::nullopt;
  std::sort(plan.inputs.begin(), plan.inputs.end());
  plan.table = runs.front().meta->table;
  plan.score = static_cast<double>(runs.size()) / options.level0_runs_max;
  plan.may_move = false;
  return plan;
}

}  // namespace

std::optional<CompactionPlan> pick_feasible(const TableShape& shape, const Options& options,
                                            std::uint64_t room) {
  auto plan = pick(shape, options);
  if (!plan || is_feasible(shape, *plan, room)) return plan;
  // Without room for several files and their overlap, one at a time may still fit.
  Options narrow = options;
  narrow.merge_width = 1;
  plan = pick(shape, narrow);
  if (plan && plan->level > 0 && is_feasible(shape, *plan, room)) return plan;
  return merge_newest_runs(shape[0], options, room);
}

std::uint64_t merge_bytes_max(const Options& options) {
  return std::uint64_t{options.merge_width} * std::max(options.level0_runs_max, 1u) *
         std::max(options.memtable_bytes, options.table_file_bytes);
}

std::uint64_t output_file_bytes(const TableShape& shape, const Options& options) {
  const auto medium = medium_size(shape, options);
  if (!medium || options.table_file_bytes <= options.memtable_bytes)
    return options.table_file_bytes;
  return std::clamp<std::uint64_t>(*medium / medium_table_files, options.memtable_bytes,
                                   options.table_file_bytes);
}

bool is_dense(const ShapeFile& file) {
  return file.removes > 0 && 2 * file.removes >= file.meta->entries;
}

std::optional<CompactionPlan> pick(const TableShape& shape, const Options& options) {
  const double score = level0_score(shape, options);
  const LevelBytes bytes = level_bytes(shape);
  const Excess excess = largest_excess(shape, bytes, options);
  if (excess.score > std::max(score, 1.0)) return drain(shape, bytes, options, excess);
  if (score >= 1) return relieve_level0(shape, bytes, options, score);
  return push_dense(shape, options);
}

CompactionPlan rewrite_plan(const FileMeta& file) {
  CompactionPlan plan;
  plan.table = file.table;
  plan.level = plan.output_level = file.level;
  plan.inputs = {file.number};
  plan.may_move = false;
  plan.in_place = true;
  return plan;
}

}  // namespace ouro::engine
