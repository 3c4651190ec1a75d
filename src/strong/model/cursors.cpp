#include "strong/model/cursors.hpp"

#include "base/base64.hpp"
#include "base/hash.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::strong {

std::uint64_t list_scope(const List& list) {
  const std::uint64_t mode = (list.snapshot ? 2 : 1) + (list.reverse ? 2 : 0);
  return hash64(list.end, hash64(list.start, hash64(list.prefix, mode)));
}

std::uint64_t watch_scope(std::string_view prefix) { return hash64(prefix); }

std::string format_cursor(const Cursor& cursor, const cluster::FoundingMark& mark) {
  return mark.mark_cursor(encode_base64(to_bytes(cursor), Base64::url));
}

Outcome<Cursor> parse_cursor(std::string_view text, const Cursor& fresh, const KeyLayout& layout,
                             std::string_view prefix, const cluster::FoundingMark& mark) {
  Failure invalid{FailureCode::invalid_argument,
                  "the cursor is malformed or belongs to a request with other parameters"};
  Result<std::string> bytes = decode_base64(cluster::unmarked_cursor(text), Base64::url);
  if (!bytes) return invalid;
  std::optional<Cursor> cursor = from_bytes<Cursor>(SharedBytes(std::move(*bytes)));
  if (!cursor || cursor->version != fresh.version || cursor->scope != fresh.scope) return invalid;
  if (!mark.accepts_cursor(text))
    return Failure{FailureCode::cursor_too_old,
                   std::string(cluster::foreign_cursor_text) + "; start again"};
  if (cursor->first_era != fresh.first_era)
    return Failure{FailureCode::cursor_too_old,
                   "the cursor belongs to another bucket, or to one that was dropped; start again"};
  const std::size_t shards = layout.with(cursor->splits).shards_of(prefix).size();
  for (const std::size_t size : {cursor->pins.size(), cursor->positions.size()})
    if (size != 0 && size != shards) return invalid;
  return std::move(*cursor);
}

Failure events_gone() {
  return {FailureCode::cursor_too_old,
          "the changes after this cursor are no longer kept; list the bucket and watch again"};
}

KeyRange range_of(const List& list) { return keys_of(TxnRange{list.prefix, list.start, list.end}); }

KeyRange remaining_range(const List& list, const Cursor& cursor) {
  KeyRange range = range_of(list);
  if (!list.reverse)
    range.start = std::max(range.start, cursor.next);
  else if (!cursor.next.empty() && (range.end.empty() || cursor.next < range.end))
    range.end = cursor.next;
  return range;
}

}  // namespace ouro::strong
