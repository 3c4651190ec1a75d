#include "engine/compaction/value_picker.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <functional>
#include <map>

namespace ouro::engine {
namespace {

/// Collection begins when garbage exceeds this share of all value files.
constexpr double value_garbage_max = 0.2;
/// A level that exceeds its limit by more than this goes first.
constexpr double collection_score_max = 1.5;
/// A merge empties files with this share of garbage, which saves a rewrite of its table files.
constexpr double merged_garbage_min = 1.0 / 3;
/// A piece is small below this fraction of Options::table_file_bytes.
constexpr std::uint64_t small_piece_divisor = 8;
/// One collection copies up to this many full files, so that they share the rewrite of the tables.
constexpr std::uint64_t collected_files_max = 4;
/// One compaction copies up to this fraction of the live bodies.
constexpr std::uint64_t copied_share_divisor = 8;
/// The backlog is full when the files have grown by this fraction of the live data.
constexpr std::uint64_t backlog_divisor = 10;

/// How much of one value file the inputs of a plan use.
struct InputUse {
  std::uint64_t bytes = 0;
  std::uint64_t tables = 0;
};

const FileMeta& first_user_of(const TableShape& shape, std::uint64_t value_file) {
  const FileMeta* user = nullptr;
  for (const auto& level : shape)
    for (const ShapeFile& file : level)
      if (user == nullptr && uses_value_file(*file.meta, value_file)) user = file.meta;
  check(user != nullptr);
  return *user;
}

}  // namespace

std::uint64_t copied_bytes_max(ValueShape values, const Options& options) {
  std::uint64_t live = 0;
  for (const ValueFileShape& file : values) live += file.live;
  return std::min(std::max<std::uint64_t>(live / copied_share_divisor, options.memtable_bytes),
                  collected_files_max * options.table_file_bytes);
}

std::vector<std::uint64_t> collection_batch(std::span<const ValueFileShape> candidates,
                                            std::uint64_t room) {
  std::vector<std::uint64_t> batch;
  std::uint64_t bytes = 0;
  for (const ValueFileShape& file : candidates) {
    bytes += file.live;
    if (!batch.empty() && bytes > room) break;
    batch.push_back(file.number);
  }
  std::ranges::sort(batch);
  return batch;
}

std::optional<CompactionPlan> pick_collection(const TableShape& shape, ValueShape values,
                                              const Options& options, std::uint64_t room) {
  ValueFileShape total;
  std::vector<ValueFileShape> worst;
  for (const ValueFileShape& file : values) {
    if (file.damaged) continue;
    total.live += file.live;
    total.garbage += file.garbage;
    if (file.garbage_share() > value_garbage_max) worst.push_back(file);
  }
  if (worst.empty() || total.garbage_share() <= value_garbage_max) return std::nullopt;
  std::ranges::stable_sort(worst, std::greater<>(), &ValueFileShape::garbage_share);
  const FileMeta& table = first_user_of(shape, worst.front().number);
  if (table.size + worst.front().live > room) return std::nullopt;
  CompactionPlan plan = rewrite_plan(table);
  plan.score = std::min(total.garbage_share() / value_garbage_max, collection_score_max);
  // The copies take space until the last table file is rewritten.
  plan.relocate =
      collection_batch(worst, std::min(room - table.size, copied_bytes_max(values, options)));
  // A few values among many keys wait for a merge, which rewrites the table file anyway.
  if (total.garbage < table.size / 4) return std::nullopt;
  return plan;
}

void add_relocations(CompactionPlan& plan, const RelocationScope& scope) {
  if (plan.move_only) return;
  std::uint64_t room = scope.room;
  std::map<std::uint64_t, InputUse> uses;
  for (const auto& level : scope.shape)
    for (const ShapeFile& file : level) {
      if (!std::ranges::binary_search(plan.inputs, file.meta->number)) continue;
      room -= std::min(room, file.meta->size);
      for (const ValueFileUse& use : file.meta->values) {
        uses[use.number].bytes += use.bytes;
        ++uses[use.number].tables;
      }
    }
  std::uint64_t budget = copied_bytes_max(scope.values, scope.options);
  for (const ValueFileShape& file : scope.values)
    if (std::ranges::binary_search(plan.relocate, file.number)) {
      room -= std::min(room, file.live);
      budget -= std::min(budget, file.live);
      uses.erase(file.number);
    }
  room = std::min(room / 2, budget);
  std::vector<ValueFileShape> worst(scope.values.begin(), scope.values.end());
  std::ranges::stable_sort(worst, {}, &ValueFileShape::live);
  std::ranges::stable_sort(worst, std::greater<>(), &ValueFileShape::garbage_share);
  bool frees_space = !plan.relocate.empty();
  for (const ValueFileShape& file : worst) {
    const auto found = uses.find(file.number);
    if (found == uses.end() || file.damaged || found->second.bytes > room) continue;
    const InputUse& use = found->second;
    const bool wasteful = !plan.in_place && file.garbage_share() >= merged_garbage_min;
    if (!wasteful && use.bytes / use.tables >= scope.options.table_file_bytes / small_piece_divisor)
      continue;
    frees_space = frees_space || wasteful;
    room -= use.bytes;
    plan.relocate.push_back(file.number);
  }
  if (!frees_space && plan.relocate.size() == 1) plan.relocate.clear();  // nothing to join it with
  std::ranges::sort(plan.relocate);
}

unsigned GarbageBacklog::update(const Bytes& bytes, const Options& options) {
  const std::uint64_t size = bytes.live + bytes.garbage;
  // If there are overwrites, a level 0 that is overdue hides further garbage.
  const bool hidden =
      bytes.garbage > size / 16 && bytes.level0_bodies > bytes.live / level0_share_divisor;
  const bool due =
      hidden || static_cast<double>(bytes.garbage) > value_garbage_max * static_cast<double>(size);
  baseline_ = due ? std::min(baseline_, size) : size;
  // A single flush is no backlog.
  const auto allowed =
      std::max<std::uint64_t>(bytes.live / backlog_divisor, 2 * options.memtable_bytes);
  return static_cast<unsigned>(
      std::min<std::uint64_t>((size - baseline_) * 1000 / allowed, permille_max));
}

}  // namespace ouro::engine
