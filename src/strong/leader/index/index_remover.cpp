#include "strong/leader/index/index_remover.hpp"

#include "kv/model/storage_key.hpp"
#include "strong/leader/index/row_keys.hpp"
#include "strong/model/encoding.hpp"

#include <chrono>
#include <utility>

namespace ouro::strong {
namespace {

/// The other shards write claims to this one until they have learned of the drop too.
constexpr Duration index_drop_grace = std::chrono::seconds(5);

}  // namespace

void IndexRemover::tick() {
  if (dropped_.empty()) {
    const std::set<std::uint64_t>& dropping = term_.indexes.in_phase(IndexPhase::dropping);
    dropped_.assign(dropping.begin(), dropping.end());
    start_at_ = term_.host.now() + index_drop_grace;
  }
  if (term_.host.now() < start_at_) return;
  start_at_ = Instant::max();
  // A transaction that has read its keys before the drop can still write rows.
  const engine::Range all{std::string(), "\xff"};
  term_.holds.after_writers(all, Instant::max(),
                            [this](bool) { term_.journal.after_apply([this] { remove_next(); }); });
}

void IndexRemover::remove_next() {
  if (!dropped_.empty()) remove_from(RowKind::index, row_key(RowKind::index, dropped_.back()));
}

void IndexRemover::remove_from(RowKind kind, std::string start) {
  const std::uint64_t id = dropped_.back();
  auto found = [this, kind, id](Result<RowKeys> batch) {
    if (!batch || term_.ownership.gated() || term_.journal.check_writable(false))
      return dropped_.clear();  // for a later round
    if (batch->keys.empty()) {
      if (kind == RowKind::index) return remove_from(RowKind::claim, row_key(RowKind::claim, id));
      term_.journal.write({term_.indexes.erase(id)});
      dropped_.pop_back();
      return remove_next();
    }
    RowChanges changes;
    for (const std::string& key : batch->keys) changes.push_back(delete_row(key));
    term_.journal.write(std::move(changes));
    term_.effects.pace(batch->bytes, [this, kind, next = batch->keys.back() + '\0'] {
      term_.journal.after_apply([this, kind, next] { remove_from(kind, next); });
    });
  };
  engine::Range range{std::move(start), kv::prefix_end(row_key(kind, id))};
  term_.effects.offload(
      [left = std::move(range)](const Rows& rows) { return read_row_keys(rows, left); },
      std::move(found));
}

}  // namespace ouro::strong
