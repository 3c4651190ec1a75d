#include "strong/model/key_head.hpp"

#include "base/fields.hpp"
#include "strong/model/encoding.hpp"
#include "strong/row_heads.hpp"

#include <string>

namespace ouro::strong {
namespace {

/// A padded varint, with which no row begins.
constexpr std::string_view key_head_mark("\x81\x00", 2);

bool holds_key_row(std::string_view key) {
  if (key.empty()) return false;
  const auto kind = static_cast<RowKind>(key.front());
  return kind == RowKind::key || kind == RowKind::new_value || kind == RowKind::old_value;
}

/// Decodes the members up to the length of the value, and takes all remaining bytes as the value.
std::optional<KeyRow> decode_row_prefix(const SharedBytes& bytes) {
  FieldDecoder<> decoder(bytes);
  KeyRow row;
  decoder(row.etag, row.modified, row.expires, row.lease, row.content_type, row.meta,
          row.partial_size);
  const std::size_t left = decoder.bytes().rest().size();
  if (!decoder.ok() || row.etag == 0 || left > row.partial_size) return std::nullopt;
  row.value = bytes.part(bytes.size() - left);
  return row;
}

}  // namespace

std::optional<engine::ValueSplit> split_key_row(std::string_view key, std::string_view row) {
  if (!holds_key_row(key)) return std::nullopt;
  const std::optional<KeyRow> decoded = decode_row_prefix(SharedBytes(nullptr, row));
  if (!decoded || decoded->value.size() != decoded->partial_size) return std::nullopt;
  return engine::ValueSplit{std::string(key_head_mark), row.size() - decoded->value.size()};
}

std::optional<KeyRow> decode_key_row(const SharedBytes& bytes) {
  if (!bytes.view().starts_with(key_head_mark)) return from_bytes<KeyRow>(bytes);
  return decode_row_prefix(bytes.part(key_head_mark.size()));
}

bool is_row_head(std::string_view key, std::string_view bytes) {
  return holds_key_row(key) && bytes.starts_with(key_head_mark);
}

bool matches_head(std::string_view row, std::string_view head) {
  return row.starts_with(head.substr(key_head_mark.size()));
}

std::size_t whole_row_size(std::string_view key, std::string_view bytes) {
  if (!is_row_head(key, bytes)) return bytes.size();
  const std::optional<KeyRow> row = decode_key_row(SharedBytes(nullptr, bytes));
  return row ? bytes.size() - key_head_mark.size() + row->partial_size : bytes.size();
}

}  // namespace ouro::strong
