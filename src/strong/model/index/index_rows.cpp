#include "strong/model/index/index_rows.hpp"

#include "base/hash.hpp"
#include "kv/model/storage_key.hpp"

#include <utility>

namespace ouro::strong {
namespace {

/// Sorts before every continuation of a position, so that the token after it cannot affect the
/// order.
constexpr std::string_view position_terminator("\0\0", 2);
constexpr std::size_t index_row_suffix_size = position_terminator.size() + 8;

std::string row_at_position(std::uint64_t index, std::string_view position) {
  constexpr std::size_t usual_escapes = 8;
  std::string row = row_key(RowKind::index, index);
  row.reserve(row.size() + position.size() + usual_escapes + index_row_suffix_size);
  for (const char byte : position) {
    row += byte;
    if (byte == '\0') row += '\xff';
  }
  return row;
}

}  // namespace

RowChange index_row(std::uint64_t index, std::string_view key, std::uint64_t token,
                    const IndexEntry& entry) {
  std::string row = row_at_position(index, entry.position);
  put_big64(row.append(position_terminator), token);
  std::string value;
  put_varint(value, key.size());
  value += entry.detail;
  return {std::move(row), SharedBytes(std::move(value))};
}

engine::Range index_rows_between(std::uint64_t index, std::string_view start,
                                 std::string_view end) {
  return {row_at_position(index, start), end.empty()
                                             ? kv::prefix_end(row_key(RowKind::index, index))
                                             : row_at_position(index, end)};
}

std::optional<ParsedIndexRow> parse_index_row(std::string_view row, std::string_view value) {
  if (row.size() <= index_row_prefix_size + index_row_suffix_size) return std::nullopt;
  row.remove_prefix(index_row_prefix_size);
  row.remove_suffix(index_row_suffix_size);
  ParsedIndexRow parsed;
  std::string& position = parsed.entry.position;
  position.reserve(row.size());
  for (std::size_t at = 0; at < row.size(); at += row[at] == '\0' ? 2 : 1) position += row[at];
  Reader reader(value);
  parsed.key_size = reader.varint_up_to(position.size());
  if (!reader.ok() || parsed.key_size == 0) return std::nullopt;
  parsed.entry.detail = reader.rest();
  return parsed;
}

std::string wildcard_claim(std::uint64_t index, std::string_view key) {
  std::string claim = row_key(RowKind::claim, index);
  claim.resize(claim_row_size - 8);
  put_big64(claim, hash64(key));
  return claim;
}

bool is_wildcard_claim(std::string_view claim) {
  return is_claim_row(claim) &&
         claim.find_first_not_of('\0', index_row_prefix_size) >= claim_row_size - 8;
}

bool is_wildcard_of(std::string_view wildcard, std::string_view owner) {
  return token_of_index_row(wildcard) == hash64(owner);
}

std::string note_row(std::string_view claim, Revision etag) {
  std::string note = row_key(RowKind::note, claim.substr(1));
  put_big64(note, etag);
  return note;
}

std::string claim_of_note(std::string_view note) {
  return row_key(RowKind::claim, note.substr(1, claim_row_size - 1));
}

}  // namespace ouro::strong
