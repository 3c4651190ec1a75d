#include "base/sigv4.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <cstddef>
#include <initializer_list>

namespace ouro {
namespace {

std::string joined_lines(std::initializer_list<std::string_view> lines) {
  std::size_t size = lines.size();
  for (const std::string_view line : lines) size += line.size();
  std::string text;
  text.reserve(size);
  for (const std::string_view line : lines) text.append(line).push_back('\n');
  text.pop_back();
  return text;
}

}  // namespace

Sha256Digest sigv4_key(std::string_view secret, std::string_view scope) {
  std::size_t slash = scope.find('/');
  Sha256Digest key = hmac_sha256("AWS4" + std::string(secret), scope.substr(0, slash));
  while (slash != std::string_view::npos) {
    scope.remove_prefix(slash + 1);
    slash = scope.find('/');
    key = hmac_sha256(view_of(key), scope.substr(0, slash));
  }
  return key;
}

std::string sigv4_signature(const Sha256Digest& key, const Sigv4Request& request) {
  const std::string_view target = request.target;
  const std::size_t mark = std::min(target.find('?'), target.size());
  const std::string canonical = joined_lines(
      {request.method, target.substr(0, mark), target.substr(std::min(mark + 1, target.size())),
       request.header_lines, request.header_names, request.body_sha256});
  const std::string text = joined_lines(
      {sigv4_algorithm, request.time, request.scope, to_hex(view_of(sha256(canonical)))});
  return to_hex(view_of(hmac_sha256(view_of(key), text)));
}

}  // namespace ouro
