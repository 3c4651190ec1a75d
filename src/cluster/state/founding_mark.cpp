#include "cluster/state/founding_mark.hpp"

#include "base/base64.hpp"
#include "base/coding.hpp"

namespace ouro::cluster {
namespace {

/// Every cursor without a mark begins with a shortest varint, which this is not.
constexpr std::string_view cursor_mark_magic{"\x80\x00", 2};
constexpr std::size_t cursor_mark_size = 8;

FoundingMark::Tag tag_of_cursor(std::string_view cursor) {
  if (cursor.size() <= cursor_mark_size) return std::nullopt;
  const Result<std::string> mark = decode_base64(cursor.substr(0, cursor_mark_size), Base64::url);
  if (!mark || !mark->starts_with(cursor_mark_magic) ||
      mark->size() != cursor_mark_magic.size() + sizeof(std::uint32_t))
    return std::nullopt;
  return load_fixed<std::uint32_t>(mark->data() + cursor_mark_magic.size());
}

}  // namespace

FoundingMark::FoundingMark(std::uint64_t founding_id, bool required) : founding_id_(founding_id) {
  if (founding_id == 0) return;
  own_ = static_cast<std::uint32_t>(founding_id ^ (founding_id >> 32));
  required_ = required;
}

std::string FoundingMark::mark_cursor(std::string_view cursor) const {
  const Tag tag = issued();
  if (!tag || cursor.empty()) return std::string(cursor);
  std::string mark(cursor_mark_magic);
  put_fixed(mark, *tag);
  return encode_base64(mark, Base64::url).append(cursor);
}

bool FoundingMark::accepts_cursor(std::string_view cursor) const {
  return cursor.empty() || accepts(tag_of_cursor(cursor));
}

std::string_view unmarked_cursor(std::string_view cursor) {
  return tag_of_cursor(cursor) ? cursor.substr(cursor_mark_size) : cursor;
}

}  // namespace ouro::cluster
