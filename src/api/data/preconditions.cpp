#include "api/data/preconditions.hpp"

#include "api/http/text.hpp"
#include "runtime/header_text.hpp"

#include <algorithm>
#include <charconv>

namespace ouro::api {
namespace {

constexpr WallTime second = 1'000'000;

/// Was it modified after the date of a field? Nothing if that is no date: the condition is void.
std::optional<bool> modified_since(std::string_view field, WallTime modified) {
  const std::optional<WallTime> date = parse_http_date(field);
  if (!date) return std::nullopt;
  return modified / second * second > *date;
}

/// A position in a value: larger ones than there are come to the same.
std::optional<std::size_t> position(std::string_view digits) {
  std::size_t value = 0;
  const char* const last = digits.data() + digits.size();
  const auto [end, error] = std::from_chars(digits.data(), last, value);
  if (digits.empty() || end != last) return std::nullopt;
  return error == std::errc() ? value : std::string_view::npos;
}

}  // namespace

Precondition judge(const KvFields& fields, std::string_view etag, WallTime modified, WallTime now) {
  if (fields.if_match.data() != nullptr) {
    if (!names_etag(fields.if_match, etag)) return Precondition::failed;
  } else if (fields.if_unmodified_since.data() != nullptr) {
    if (modified_since(fields.if_unmodified_since, modified) == true) return Precondition::failed;
  }
  if (fields.if_none_match.data() != nullptr) {
    if (names_etag(fields.if_none_match, etag)) return Precondition::not_modified;
  } else if (fields.if_modified_since.data() != nullptr) {
    const bool in_future = now != 0 && parse_http_date(fields.if_modified_since) > now;
    if (!in_future && modified_since(fields.if_modified_since, modified) == false)
      return Precondition::not_modified;
  }
  return Precondition::serve;
}

std::optional<ByteRange> wanted_range(const KvFields& fields, std::string_view etag,
                                      std::size_t size) {
  constexpr std::string_view unit = "bytes=";
  if (!fields.range.starts_with(unit)) return std::nullopt;
  // A date in If-Range is too coarse to tell two versions of one second apart. A weak ETag may
  // be that of a compressed response, whose offsets are not those of the value.
  const bool same =
      fields.if_range.data() == nullptr ||
      (!etag.empty() && !fields.if_range.starts_with("W/") && bare_etag(fields.if_range) == etag);
  const std::string_view range = trimmed(fields.range.substr(unit.size()));
  const std::size_t dash = range.find('-');
  if (!same || dash == range.npos || range.find(',') != range.npos) return std::nullopt;

  const auto first = position(range.substr(0, dash));
  const auto last = position(range.substr(dash + 1));
  if (dash == 0) {  // the last so many bytes
    if (!last) return std::nullopt;
    const std::size_t count = std::min(*last, size);
    return ByteRange{size - count, count};
  }
  const bool open = dash + 1 == range.size();
  if (!first || (!open && (!last || *last < *first))) return std::nullopt;
  if (*first >= size) return ByteRange{};
  const std::size_t end = open ? size : std::min(*last, size - 1) + 1;
  return ByteRange{*first, end - *first};
}

}  // namespace ouro::api
