#include "api/keys/meta_headers.hpp"

#include "api/data/kv_fields.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

bool is_meta_header(const HttpFields::Field& field) {
  return field.first.starts_with("Ouro-Meta-");
}

/// Of the response's Ouro-Meta-* headers, as they are sent.
struct MetaHeaderExtent {
  std::size_t count = 0;
  std::size_t size = 0;
  std::size_t longest_line = 0;
};

MetaHeaderExtent meta_header_extent(const HttpResponse& response) {
  constexpr std::size_t separators = std::string_view(": \r\n").size();
  MetaHeaderExtent extent;
  for (const auto& field : response.fields) {
    if (!is_meta_header(field)) continue;
    const std::size_t line = field.first.size() + field.second.size() + separators;
    ++extent.count;
    extent.size += line;
    extent.longest_line = std::max(extent.longest_line, line);
  }
  return extent;
}

}  // namespace

void limit_meta_headers(HttpResponse& response, std::string_view prefer) {
  const MetaHeaderExtent extent = meta_header_extent(response);
  if (extent.count <= small_meta_headers_max && extent.size <= small_meta_headers_size_max) return;
  if (extent.size <= meta_headers_size_max && extent.longest_line <= meta_header_line_max &&
      !prefers(prefer, "small-headers"))
    return;
  HttpFields kept;
  for (const auto& field : response.fields)
    if (!is_meta_header(field)) kept.add(field.first, field.second);
  response.fields = std::move(kept);
  response.set("Ouro-Missing-Meta", std::to_string(extent.count));
}

}  // namespace ouro::api
