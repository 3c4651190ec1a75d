#include "kv/storage/oversized_keys.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"

namespace ouro::kv {

Status for_each_oversized(engine::Db& db, const OversizedScan& scan,
                          const engine::ReadOptions& options,
                          const std::function<bool(const OversizedRecord&)>& visit) {
  const auto rows = db.scan(names_table, {scan.prefix, prefix_end(scan.prefix)}, options);
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<NameEntry> entry = decode_name(rows->value());
    if (!entry) return entry.error();
    if (scan.is_wanted && !scan.is_wanted(entry->token)) continue;
    if (entry->expires != 0 && entry->expires <= scan.now) continue;
    const std::string_view key = rows->key().substr(scan.prefix.size());
    const auto record = db.get(
        data_table, data_key({entry->token, scan.bucket, scan.index.generation(), key}), options);
    if (!record) return record.error();
    if (!*record) continue;
    const Result<Object> object = decode_record(**record);
    if (!object) return object.error();
    if (!scan.index.rows_of(key, object->live).oversized) continue;
    if (!visit({key, entry->token, object->live, (*record)->size()})) break;
  }
  return rows->status();
}

Result<std::vector<std::string>> first_oversized_keys(engine::Db& db, const OversizedScan& scan,
                                                      std::size_t limit,
                                                      const engine::ReadOptions& options) {
  std::vector<std::string> keys;
  const Status read = for_each_oversized(db, scan, options, [&](const OversizedRecord& record) {
    keys.emplace_back(record.key);
    return keys.size() < limit;
  });
  if (!read) return read.error();
  return keys;
}

}  // namespace ouro::kv
