#include "tests/node/index_audit.hpp"

#include "base/check.hpp"
#include "base/text.hpp"
#include "kv/model/index/index_schema.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/local_indexes.hpp"
#include "kv/storage/tables.hpp"
#include "tests/support/must.hpp"

#include <map>

namespace ouro::node {

IndexAudit audit_indexes(engine::Db& data, WallTime horizon) {
  const auto counts = [horizon](WallTime expires) { return expires == 0 || expires >= horizon; };
  IndexAudit audit;
  std::map<std::string, std::pair<kv::NameEntry, std::string>> expected;  // with their links
  std::map<std::string, std::string> owners;                              // of the expected rows
  const std::vector<kv::LocalIndex> indexes = must(kv::read_local_indexes(data));
  for (const kv::LocalIndex& index : indexes) {
    const std::string title = index.bucket + "/" + index.definition.name;
    if (!index.progress.done()) audit.unbuilt.push_back(title);
    const kv::IndexSchema schema(index.definition, index.generation);
    const auto record = data.scan(kv::data_table, {});
    for (record->seek_to_first(); record->valid(); record->next()) {
      const kv::DataKey key = must(kv::parse_data_key(record->key()));
      if (key.bucket != index.bucket || key.generation != index.generation) continue;
      const kv::Object object = must(kv::decode_record(SharedBytes(nullptr, record->value())));
      const kv::NameEntry entry{key.token, kv::rows_expiry(object.live)};
      if (!counts(entry.expires)) continue;
      for (const kv::IndexRow& row : schema.rows_of(key.key, object.live).rows) {
        expected[row.key] = {entry, row.links};
        owners[row.key] = title + " of " + std::string(key.key);
      }
    }
    check(record->status().has_value());
  }
  audit.rows = expected.size();

  const auto row = data.scan(kv::names_table, {std::string(1, kv::index_row_tag), "\x01"});
  for (row->seek_to_first(); row->valid(); row->next()) {
    std::string_view links;
    const kv::NameEntry entry = must(kv::decode_name(row->value(), &links));
    const auto wanted = expected.find(std::string(row->key()));
    if (wanted != expected.end() && wanted->second == std::pair(entry, std::string(links)))
      expected.erase(wanted);
    else if (counts(entry.expires))
      audit.left_over.push_back(to_hex(row->key()));
  }
  check(row->status().has_value());
  for (const auto& [key, entry] : expected) audit.missing.push_back(owners.at(key));
  return audit;
}

}  // namespace ouro::node
