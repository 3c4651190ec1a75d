#include "kv/storage/names.hpp"

#include "base/coding.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>

namespace ouro::kv {
namespace {

void put_row(engine::Batch& batch, std::string_view data_key, std::uint64_t expires) {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key) return;
  const std::string row = names_prefix(key->bucket, key->generation).append(key->key);
  batch.put(names_table, row, encode_name({key->token, expires}));
}

}  // namespace

/// As last_expiry() says of the object's record.
std::uint64_t name_expiry(const Object& object) {
  std::uint64_t last = 0;
  for (const Sibling& sibling : object.live) {
    if (sibling.expires == 0) return 0;
    last = std::max(last, sibling.expires);
  }
  return object.rest.empty() ? last : 0;
}

/// A key that has only idempotency records would cost every scan a lookup, like a tombstone. One
/// with a residual context keeps its row, which earlier releases count on when they add a value.
bool has_name(const Object& object) {
  return !object.rest.empty() || !std::ranges::all_of(object.live, &Sibling::removed);
}

std::string names_prefix(std::string_view bucket, std::uint64_t generation) {
  std::string row;
  put_sized(row, bucket);
  put_varint(row, generation);
  return row;
}

std::string name_row(std::string_view data_key) {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key) return {};
  return names_prefix(key->bucket, key->generation).append(key->key);
}

std::string encode_name(const NameEntry& entry) {
  std::string value;
  put_big64(value, entry.token);
  if (entry.expires != 0) put_varint(value, entry.expires);
  return value;
}

void put_linked_row(engine::Batch& batch, std::string_view row, std::string_view entry,
                    std::string_view links) {
  if (links.empty()) return batch.put(names_table, row, entry);
  std::string value(entry);
  if (value.size() == sizeof(ring::Token)) put_varint(value, 0);  // the expiry
  put_sized(value, links);
  batch.put(names_table, row, value);
}

Result<NameEntry> decode_name(std::string_view value, std::string_view* links) {
  Reader reader(value);
  NameEntry entry;
  entry.token = reader.big64();
  if (!reader.rest().empty()) entry.expires = reader.varint();
  if (!reader.rest().empty()) {
    const std::string_view suffix = reader.sized();
    if (links != nullptr) *links = suffix;
  }
  if (!reader.finished())
    return Error{ErrorCode::corruption, "table names: a row lacks the location of its key"};
  return entry;
}

void put_name(engine::Batch& batch, std::string_view data_key, const Object& before,
              const Object& after) {
  if (!has_name(after)) {
    // Earlier releases gave every key a row.
    if (!before.empty()) remove_name(batch, data_key);
    return;
  }
  // A name whose time was over may be gone already: it comes with each new time.
  const std::uint64_t expires = name_expiry(after);
  if (!has_name(before) || name_expiry(before) != expires) put_row(batch, data_key, expires);
}

void remove_name(engine::Batch& batch, std::string_view data_key) {
  if (const std::string row = name_row(data_key); !row.empty()) batch.remove(names_table, row);
}

}  // namespace ouro::kv
