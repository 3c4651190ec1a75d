#include "api/strong/conditions.hpp"

#include "api/http/text.hpp"
#include "runtime/header_text.hpp"

#include <optional>

namespace ouro::api {

strong::Revision revision_or_zero(std::string_view text) {
  return strong::parse_revision(bare_etag(text)).value_or(0);
}

strong::EtagList parse_etags(std::string_view list) {
  strong::EtagList parsed;
  while (!list.empty()) {
    const std::string_view item = next_item(list);
    parsed.any = parsed.any || item == "*";
    if (const strong::Revision etag = revision_or_zero(item); etag != 0)
      parsed.etags.push_back(etag);
  }
  return parsed;
}

Checked<strong::Fence> parse_fence(std::string_view text) {
  // NAME:TOKEN. A name may have colons, but no '='.
  if (const std::size_t colon = text.rfind(':'); colon != text.npos && !text.contains('='))
    if (const auto short_token = strong::parse_revision(text.substr(colon + 1)))
      return strong::Fence{std::string(text.substr(0, colon)), *short_token};
  std::optional<std::string_view> lock, token;
  bool well_formed = true;
  while (!text.empty() && well_formed) {
    std::string_view value = next_item(text, ';');
    const std::string_view name = next_item(value, '=');
    std::optional<std::string_view>& part = name == "lock" ? lock : token;
    well_formed = (name == "lock" || name == "token") && !part && !value.empty();
    part = trimmed(value);
  }
  if (!well_formed || !lock || !token)
    return Problem(400, "bad_fence", "If-Fence must have the form lock=NAME;token=TOKEN");
  return strong::Fence{std::string(*lock), revision_or_zero(*token)};
}

}  // namespace ouro::api
