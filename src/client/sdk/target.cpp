#include "client/sdk/target.hpp"

#include "runtime/url.hpp"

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
  target += target.find('?') == target.npos ? '?' : '&';
  target.append(parameter).append("=").append(percent_encode(value, false));
}

}  // namespace ouro::sdk
