#include "kv/storage/archive_gaps.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "ring/token.hpp"

#include <string_view>
#include <utility>

namespace ouro::kv {
namespace {

std::string gap_row(const std::string& data_key) { return 'a' + data_key; }

}  // namespace

Status ArchiveGaps::load(engine::Db& db) {
  const std::lock_guard lock(mutex_);
  const std::string prefix = gap_row({});
  const auto rows = db.scan(clocks_table, {prefix, prefix_end(prefix)});
  for (rows->seek_to_first(); rows->valid(); rows->next())
    keys_.try_emplace(std::string(rows->key().substr(prefix.size())));
  return rows->status();
}

void ArchiveGaps::add(const std::string& data_key, engine::Batch& batch) {
  const std::lock_guard lock(mutex_);
  if (keys_.size() >= keys_max && !keys_.contains(data_key)) return;
  Progress& progress = keys_[data_key];
  progress = {progress.version + 1};
  batch.put(clocks_table, gap_row(data_key), std::string_view());
}

std::optional<ArchiveGap> ArchiveGaps::next(const std::string& after) const {
  const std::lock_guard lock(mutex_);
  const auto found = keys_.upper_bound(after);
  if (found == keys_.end()) return std::nullopt;
  return ArchiveGap{found->first, found->second.version, found->second.compared};
}

bool ArchiveGaps::has_position(std::uint16_t position) const {
  static_assert(ring::arc_count_max == 1 << 16, "a position is the first two bytes of a data key");
  const std::string prefix{static_cast<char>(position >> 8), static_cast<char>(position)};
  const std::lock_guard lock(mutex_);
  const auto found = keys_.lower_bound(prefix);
  return found != keys_.end() && found->first.starts_with(prefix);
}

bool ArchiveGaps::is_nearly_full() const {
  const std::lock_guard lock(mutex_);
  return keys_.size() > keys_max / 4 * 3;
}

void ArchiveGaps::update(const ArchiveGap& gap) {
  const std::lock_guard lock(mutex_);
  Progress& progress = keys_.at(gap.data_key);
  if (progress.version == gap.version) progress.compared = gap.compared;
}

// The commit is queued under the lock, so it precedes the row of a later add(). If it is lost, the
// key is compared again after a restart.
Status ArchiveGaps::remove(engine::Db& db, const ArchiveGap& gap) {
  const std::lock_guard lock(mutex_);
  if (keys_.at(gap.data_key).version != gap.version) return {};
  engine::Batch batch;
  batch.remove(clocks_table, gap_row(gap.data_key));
  Status queued =
      db.commit(std::move(batch), engine::Durability::os, [](const Result<engine::Sequence>&) {});
  if (queued) keys_.erase(gap.data_key);
  return queued;
}

}  // namespace ouro::kv
