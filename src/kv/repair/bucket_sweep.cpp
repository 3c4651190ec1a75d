#include "kv/repair/bucket_sweep.hpp"

#include "base/coding.hpp"
#include "kv/flow/committed.hpp"
#include "kv/repair/in_pieces.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/on_lane.hpp"

#include <utility>

namespace ouro::kv {
namespace {

/// In the table `clocks`: up to which generation the data table was swept.
constexpr std::string_view swept_key = "g";

/// Once, in a directory that has no rows of places and names yet (kv/storage/bucket_places.hpp).
Task<Status> index_all(const BucketSweep::Parts& parts, const bool& closing) {
  auto looking = on_lane<bool>(parts.lane, [&db = parts.db] { return is_indexed(db); });
  const Result<bool> indexed = co_await std::move(looking);
  if (!indexed) co_return indexed.error();
  std::string start;
  for (bool done = *indexed; !done && !closing; done = start.empty()) {
    auto work = [&db = parts.db, start] { return index_piece(db, start, ScanLimits()); };
    auto reading = on_lane<IndexPiece>(parts.lane, std::move(work));
    Result<IndexPiece> piece = co_await std::move(reading);
    if (!piece) co_return piece.error();
    start = std::move(piece->next);
    const Status kept =
        co_await committed(parts.db, std::move(piece->batch), engine::Durability::disk);
    if (!kept) co_return kept;
    const std::size_t bytes = ScanLimits().visited_bytes;
    if (!start.empty()) co_await admit_in_pieces(parts.governor, bytes);
  }
  co_return Status();
}

Task<Status> forget_places(const BucketSweep::Parts& parts,
                           std::shared_ptr<const cluster::View> view) {
  auto work = [&db = parts.db, view] { return without_dropped(db, *view); };
  auto looking = on_lane<engine::Batch>(parts.lane, std::move(work));
  Result<engine::Batch> batch = co_await std::move(looking);
  if (!batch) co_return batch.error();
  if (batch->empty()) co_return Status();
  co_return co_await committed(parts.db, std::move(*batch), engine::Durability::disk);
}

}  // namespace

Result<std::uint64_t> swept_up_to(engine::Db& db) {
  const auto row = db.get(clocks_table, swept_key);
  if (!row) return row.error();
  if (!*row) return std::uint64_t{1};
  Reader reader((*row)->view());
  const std::uint64_t generation = reader.varint();
  return reader.finished() ? generation : 1;  // only costs another sweep
}

Result<FoundKeys> left_keys(engine::Db& db, const cluster::View& view, const std::string& start,
                            const ScanLimits& limits) {
  FoundKeys found;
  std::size_t visited = 0;
  const auto rows = db.scan(data_table, {start, {}});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (found.keys.size() >= limits.keys || visited >= limits.visited_bytes) {
      found.end = rows->key();
      break;
    }
    visited += rows->key().size() + rows->value().size();
    const Result<DataKey> key = parse_data_key(rows->key());
    if (!key) return key.error();
    if (view.is_past(key->bucket, key->generation)) found.keys.emplace_back(rows->key());
  }
  if (const Status status = rows->status(); !status) return status.error();
  return found;
}

BucketSweep::BucketSweep(Parts parts)
    : parts_(std::move(parts)),
      timer_(parts_.loop.clock().make_timer()),
      nursery_(parts_.loop.executor(), parts_.loop.clock()) {}

void BucketSweep::start() { nursery_.spawn(run()); }

Task<void> BucketSweep::close() {
  closing_ = true;
  timer_->wake();
  co_await nursery_.close();
}

Task<void> BucketSweep::run() {
  while (!closing_) {
    // At once, for lists need it. What fails shows in reads and writes too, and is begun anew at
    // the next look.
    static_cast<void>(co_await index_all(parts_, closing_));
    if (!closing_) co_await timer_->wait_until(parts_.loop.clock().now() + parts_.interval);
    const std::uint64_t newest = parts_.administration.state()->next_generation - 1;
    auto reading =
        on_lane<std::uint64_t>(parts_.lane, [&db = parts_.db] { return swept_up_to(db); });
    const Result<std::uint64_t> swept = co_await std::move(reading);
    if (closing_ || !swept || *swept >= newest) continue;
    const Status done = co_await sweep(parts_.metadata.view());  // as new, or newer
    if (!done || closing_) continue;                             // begun anew at the next look
    engine::Batch batch;
    std::string generation;
    put_varint(generation, newest);
    batch.put(clocks_table, swept_key, generation);
    static_cast<void>(co_await committed(parts_.db, std::move(batch), engine::Durability::disk));
  }
}

Task<Status> BucketSweep::sweep(std::shared_ptr<const cluster::View> view) {
  std::string start;
  do {
    auto work = [&db = parts_.db, view, start] {
      return left_keys(db, *view, start, ScanLimits());
    };
    auto looking = on_lane<FoundKeys>(parts_.lane, std::move(work));
    Result<FoundKeys> found = co_await std::move(looking);
    if (!found) co_return found.error();
    engine::Batch batch;
    for (const std::string& key : found->keys) {
      batch.remove(data_table, key);
      remove_name(batch, key);
    }
    const std::size_t bytes = ScanLimits().visited_bytes;
    if (!batch.empty()) {
      const Status gone = co_await committed(parts_.db, std::move(batch), engine::Durability::disk);
      if (!gone) co_return gone;
      removed_ += found->keys.size();
    }
    start = std::move(found->end);
    if (!start.empty()) co_await admit_in_pieces(parts_.governor, bytes);
  } while (!start.empty() && !closing_);
  co_return co_await forget_places(parts_, std::move(view));
}

}  // namespace ouro::kv
