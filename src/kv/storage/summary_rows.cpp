#include "kv/storage/summary_rows.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "kv/storage/tables.hpp"

#include <optional>

namespace ouro::kv {

std::string summary_key(ArcId arc) {
  std::string key = change_prefix(arc);
  put_big32(key, 0);  // no node has this id
  return key;
}

Result<StoredSummary> read_summary(engine::Db& db, ArcId arc, const engine::Snapshot* snapshot) {
  engine::ReadOptions options;
  options.snapshot = snapshot;
  const std::string prefix = summary_key(arc);
  const auto rows = db.scan(changes_table, {prefix, prefix_end(prefix)}, options);
  StoredSummary stored;
  bool malformed_row = false;
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    stored.keys.emplace_back(rows->key());
    if (const std::optional<LogSummary> part = LogSummary::decode(rows->value()))
      stored.summary.merge(*part);
    else
      malformed_row = true;
  }
  if (const Status status = rows->status(); !status) return status.error();
  if (malformed_row) stored.summary = {};
  if (stored.keys.size() > 1) stored.summary.prune();
  return stored;
}

void replace_summary(engine::Batch& batch, ArcId arc, const StoredSummary& stored,
                     const LogSummary& summary) {
  const std::string own = summary_key(arc);
  if (summary == stored.summary && stored.keys == std::vector{own}) return;
  const std::string encoded = summary.encode();
  for (const std::string& key : stored.keys)
    if (key != own || encoded.empty()) batch.remove(changes_table, key);
  if (!encoded.empty()) batch.put(changes_table, own, encoded);
}

void add_summary(engine::Batch& batch, ArcId arc, std::string_view encoded) {
  if (encoded.empty()) return;
  std::string key = summary_key(arc);
  put_big64(key, hash64(encoded));
  batch.put(changes_table, key, encoded);
}

}  // namespace ouro::kv
