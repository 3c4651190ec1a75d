#include "api/http/negotiation.hpp"

#include "api/http/text.hpp"

#include <algorithm>

namespace ouro::api {
namespace {

/// Parses a qvalue. Lenient: ".2" is common in the wild, and anything malformed counts as 1.
unsigned parse_quality(std::string_view text) {
  if (text.starts_with("0."))
    text.remove_prefix(2);
  else if (text.starts_with('.'))
    text.remove_prefix(1);
  else
    return text == "0" ? 0 : quality_max;
  unsigned quality = 0;
  unsigned unit = quality_max;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') return quality_max;
    unit /= 10;
    quality += unit * static_cast<unsigned>(digit - '0');
  }
  return quality;
}

unsigned quality_in(std::string_view parameters) {
  while (!parameters.empty()) {
    std::string_view parameter = next_item(parameters, ';');
    if (same_ignoring_case(next_item(parameter, '='), "q"))
      return parse_quality(trimmed(parameter));
  }
  return quality_max;
}

}  // namespace

std::string joined_field(const HttpHead& head, std::string_view name) {
  std::string list;
  for (const auto& [field, value] : head.fields)
    if (same_ignoring_case(field, name)) list.append(list.empty() ? "" : ",").append(value);
  return list;
}

std::optional<unsigned> listed_quality(std::string_view list, std::string_view name) {
  std::optional<unsigned> best;
  while (!list.empty()) {
    std::string_view member = next_item(list);
    if (same_ignoring_case(next_item(member, ';'), name))
      best = std::max(best.value_or(0), quality_in(member));
  }
  return best;
}

unsigned media_quality(std::string_view accept, std::string_view type) {
  if (trimmed(accept).empty()) return quality_max;
  if (const auto exact = listed_quality(accept, type)) return *exact;
  const std::string family = std::string(type.substr(0, type.find('/'))) + "/*";
  if (const auto range = listed_quality(accept, family)) return *range;
  return listed_quality(accept, "*/*").value_or(0);
}

bool asks_for_media(std::string_view accept, std::string_view type, std::string_view standard) {
  const unsigned quality = listed_quality(accept, type).value_or(0);
  return quality > 0 && quality >= media_quality(accept, standard);
}

std::optional<std::string> media_range_warning(std::string_view content_type) {
  if (!next_item(content_type, ';').contains('*')) return std::nullopt;
  return "the content type is a media range: send the value's own type, such as "
         "application/octet-stream, and check that the client sent the body unchanged";
}

unsigned coding_quality(std::string_view accept_encoding, std::string_view coding) {
  const unsigned others = listed_quality(accept_encoding, "*").value_or(0);
  const unsigned identity = listed_quality(accept_encoding, "identity").value_or(others);
  std::optional<unsigned> named = listed_quality(accept_encoding, coding);
  if (!named && coding == "gzip") named = listed_quality(accept_encoding, "x-gzip");
  // A tie with identity goes to a coding only if the client named that coding.
  if (named) return *named >= identity ? *named : 0;
  return others > identity ? others : 0;
}

}  // namespace ouro::api
