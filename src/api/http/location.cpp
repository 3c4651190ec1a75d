#include "api/http/location.hpp"

#include <algorithm>
#include <cstddef>

namespace ouro::api {
namespace {

/// Accepts only a plain absolute path, so that the header cannot point a client to another host.
bool is_path_prefix(std::string_view text) {
  constexpr std::size_t size_max = 256;
  constexpr std::string_view punctuation = "/-._~%";
  return text.starts_with('/') && text.size() <= size_max && !text.contains("//") &&
         std::ranges::all_of(text, [punctuation](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  punctuation.contains(c);
         });
}

}  // namespace

std::string location_for(const HttpHead& head, std::string_view path) {
  std::string_view prefix = head.field("X-Forwarded-Prefix");
  if (is_path_prefix(prefix)) {
    if (prefix.ends_with('/')) prefix.remove_suffix(1);
    return std::string(prefix).append(path);
  }
  const bool proxied = !prefix.empty() || head.version_1_0;
  if (!proxied || !head.target.starts_with('/')) return std::string(path);
  const std::string_view requested = head.target.substr(0, head.target.find('?'));
  std::string relative;
  for (auto depth = std::ranges::count(requested, '/'); depth > 1; --depth) relative += "../";
  return relative.append(path.substr(1));
}

}  // namespace ouro::api
