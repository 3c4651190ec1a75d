#include "kv/model/archive_row.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "ring/token.hpp"

namespace ouro::kv {

std::uint16_t archive_position(ring::Token token) {
  return static_cast<std::uint16_t>(ring::arc_of(token, ring::arc_count_max));
}

std::uint64_t archive_id(std::string_view data_key, std::uint64_t request_key) {
  return hash64(data_key, request_key);
}

std::string encode_archive_key(const ArchiveRowKey& key) {
  std::string bytes(archive_prefix);
  put_big32(bytes, key.position);
  put_big32(bytes, key.time);
  put_big64(bytes, key.id);
  return bytes;
}

std::string encode_archive_value(const ArchiveRow& row) {
  std::string bytes;
  put_sized(bytes, row.bucket);
  put_varint(bytes, row.generation);
  return bytes + encode_archived(row.record);
}

Result<ArchiveRow> decode_archive_row(std::string_view key, std::string_view value) {
  const auto malformed = [] {
    return Error{ErrorCode::corruption, "a row of the archive of idempotency keys is malformed"};
  };
  if (!key.starts_with(archive_prefix)) return malformed();
  Reader name(key.substr(archive_prefix.size()));
  const std::uint32_t position = name.big32();
  ArchiveRow row{{static_cast<std::uint16_t>(position), name.big32(), name.big64()}};
  Reader body(value);
  row.bucket = body.sized();
  row.generation = body.varint();
  if (!name.finished() || !body.ok() || position >= ring::arc_count_max) return malformed();
  const Result<ArchivedRequest> record = decode_archived(body.rest());
  if (!record || record->time != row.key.time) return malformed();
  row.record = *record;
  return row;
}

}  // namespace ouro::kv
