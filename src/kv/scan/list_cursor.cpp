#include "kv/scan/list_cursor.hpp"

#include "base/coding.hpp"
#include "kv/scan/cursor_seal.hpp"

#include <utility>

namespace ouro::kv {
namespace {

constexpr std::uint64_t lists = 0x6c697374;

/// A cursor of one list must not go on with another, which would leave out keys.
std::uint32_t name_of(const List& request) {
  std::string bytes(1, request.reverse ? 1 : 0);
  for (const std::string* part : {&request.bucket, &request.prefix, &request.start, &request.end})
    put_sized(bytes, *part);
  if (request.set) put_sized(bytes, *request.set);
  return cursor_hash(bytes, lists);
}

}  // namespace

std::string encode_cursor(const ListCursor& cursor, const List& request) {
  std::string bytes(1, cursor_version);
  bytes.push_back(cursor.by_key ? 1 : 0);
  put_fixed(bytes, name_of(request));
  put_varint(bytes, cursor.generation);
  put_sized(bytes, cursor.position);
  return seal_cursor(std::move(bytes), lists);
}

Result<ListCursor> decode_cursor(std::string_view token, const List& request) {
  const Result<std::string> content = open_cursor(token, lists);
  if (!content) return content.error();
  Reader reader(*content);
  ListCursor cursor;
  cursor.by_key = reader.fixed<char>() != 0;
  if (reader.fixed<std::uint32_t>() != name_of(request))
    return Error{ErrorCode::invalid_argument,
                 "the cursor belongs to another scan: keep bucket, prefix, start, end and reverse "
                 "unchanged, or start without a cursor"};
  cursor.generation = reader.varint();
  cursor.position = reader.sized();
  const bool is_place = cursor.by_key || cursor.position.size() >= sizeof(ring::Token);
  if (!reader.finished() || !is_place) return damaged_cursor();
  return cursor;
}

}  // namespace ouro::kv
