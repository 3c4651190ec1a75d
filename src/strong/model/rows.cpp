#include "strong/model/rows.hpp"

#include "base/coding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {

std::string row_key(RowKind kind, std::string_view rest) {
  std::string key;
  key.reserve(1 + rest.size());
  key.push_back(static_cast<char>(kind));
  key.append(rest);
  return key;
}

std::string row_key(RowKind kind, std::uint64_t number, std::string_view rest) {
  std::string key(1, static_cast<char>(kind));
  put_big64(key, number);
  key.append(rest);
  return key;
}

engine::Range rows_of(RowKind kind) {
  return {row_key(kind), std::string(1, static_cast<char>(static_cast<char>(kind) + 1))};
}

engine::Range rows_of(const KeyRange& range) {
  return {row_key(RowKind::key, range.start),
          range.end.empty() ? rows_of(RowKind::key).end : row_key(RowKind::key, range.end)};
}

KeyRange keys_of(const TxnRange& range) {
  KeyRange keys{std::max(range.prefix, range.start), range.prefix};
  while (!keys.end.empty() && keys.end.back() == '\xff') keys.end.pop_back();
  if (!keys.end.empty())
    keys.end.back() = static_cast<char>(static_cast<unsigned char>(keys.end.back()) + 1);
  if (!range.end.empty() && (keys.end.empty() || range.end < keys.end)) keys.end = range.end;
  return keys;
}

bool ReadSet::wants_value_in_range(std::string_view key) const {
  return std::ranges::any_of(ranges, [key](const NamedRange& named) {
    return named.detail == RangeDetail::values && named.range.contains(key);
  });
}

bool ReadSet::is_enumerated(std::string_view key) const {
  return std::ranges::any_of(ranges, [key](const NamedRange& named) {
    return named.detail != RangeDetail::existence && named.range.contains(key);
  });
}

std::vector<std::string> Part::written_keys() const {
  std::vector<std::string> keys;
  keys.reserve(writes.size());
  for (const KeyWrite& write : writes) keys.push_back(write.key);
  return keys;
}

bool EndedLeases::contains(Revision lease) const {
  return lease != 0 && (lease < before || std::ranges::binary_search(ids, lease));
}

std::optional<NumberedKey> split_row_key(std::string_view key) {
  if (key.size() < 9) return std::nullopt;
  return NumberedKey{load_big64(key.data() + 1), key.substr(9)};
}

Failure storage_failure(const Error& error) {
  return {FailureCode::storage, "the shard's leader cannot read its data: " + to_string(error)};
}

Error corrupt_row(std::string_view key) {
  return {ErrorCode::corruption,
          "a row of kind '" + std::string(key.substr(0, 1)) + "' cannot be decoded"};
}

Value value_of(KeyRow row, ShardTime now) {
  std::uint64_t ttl_ms = 0;
  if (row.expires != 0) ttl_ms = row.expires > now ? row.expires - now : 1;
  return {row.etag,
          std::move(row.value),
          std::move(row.content_type),
          std::move(row.meta),
          row.modified,
          ttl_ms,
          row.lease,
          row.partial_size};
}

}  // namespace ouro::strong
