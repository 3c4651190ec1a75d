#include "client/sdk/target.hpp"

#include "runtime/url.hpp"

#include <algorithm>
#include <utility>

namespace ouro::sdk {

std::string bucket_path(std::string_view route, std::string_view bucket) {
  const bool dots = bucket == "." || bucket == "..";
  return "/v1/" + std::string(route) + (dots ? "/~" : "/") + percent_encode(bucket, false);
}

std::string key_path(std::string_view route, std::string_view bucket, std::string_view key) {
  return bucket_path(route, bucket) + "/?key=" + percent_encode(key, false);
}

void add_parameter(std::string& target, std::string_view parameter, std::string_view value) {
  if (value.empty()) return;
  target += !target.contains('?') ? '?' : '&';
  target.append(parameter).append("=").append(percent_encode(value, false));
}

Route route_of(std::string_view method, std::string_view target, std::string_view body_key) {
  using Kind = Route::Kind;
  const auto next_segment = [&target] {
    if (!target.starts_with('/')) return std::string_view();
    const std::size_t end = std::min(target.find_first_of("/?", 1), target.size());
    return std::exchange(target, target.substr(end)).substr(1, end - 1);
  };
  next_segment();  // the version
  const std::string_view resource = next_segment();
  std::string bucket(next_segment());
  constexpr std::string_view key_query = "/?key=";
  if (resource == "kv" && target.starts_with(key_query)) {
    target.remove_prefix(key_query.size());
    auto key = percent_decode(target.substr(0, target.find('&')));
    if (key)
      return {method == "GET" ? Kind::read : Kind::write, std::move(bucket), *std::move(key)};
  }
  if (resource == "txn" || resource == "leases" || resource == "locks")
    return {Kind::write, std::move(bucket), std::string(body_key)};
  if (resource == "kv" || resource == "batch" || resource == "query" || resource == "update")
    return {Kind::spread};
  if (resource == "watch") return {Kind::pinned};
  return {method == "GET" ? Kind::none : Kind::change};
}

}  // namespace ouro::sdk
