#include "backup/store/sigv4.hpp"

#include "base/sha256.hpp"
#include "base/text.hpp"
#include "runtime/time_text.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace ouro::backup {

std::string canonical_target(const std::string& path,
                             const std::map<std::string, std::string>& query) {
  std::map<std::string, std::string> encoded;  // the order is that of the encoded names
  for (const auto& [name, value] : query)
    encoded.emplace(percent_encode(name, false), percent_encode(value, false));
  std::string target = percent_encode(path, true);
  char separator = '?';
  for (const auto& [name, value] : encoded)
    target += fmt::format("{}{}={}", std::exchange(separator, '&'), name, value);
  return target;
}

void sign_request(net::HttpClientRequest& request, const S3Credentials& credentials,
                  const std::string& region, WallTime now) {
  std::string time = rfc3339(now);
  time.replace(time.find('.'), time.npos, "Z");
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  const std::string payload = to_hex(view_of(sha256(request.body)));
  request.fields.emplace_back("x-amz-content-sha256", payload);
  request.fields.emplace_back("x-amz-date", time);
  if (!credentials.session_token.empty())
    request.fields.emplace_back("x-amz-security-token", credentials.session_token);

  std::map<std::string, std::string> fields(request.fields.begin(), request.fields.end());
  fields.emplace("host", net::host_field(request));
  std::string lines, names;
  for (const auto& [name, value] : fields) {
    lines += fmt::format("{}:{}\n", name, value);
    names.append(names.empty() ? "" : ";").append(name);
  }
  const std::string_view target = request.target;
  const std::size_t mark = std::min(target.find('?'), target.size());
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, target.substr(0, mark),
                  target.substr(std::min(mark + 1, target.size())), lines, names, payload);

  const std::string day = time.substr(0, 8);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", day, region);
  const std::string text =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, to_hex(view_of(sha256(canonical))));
  Sha256Digest key = hmac_sha256("AWS4" + credentials.secret_key, day);
  for (const std::string& part : {region, std::string("s3"), std::string("aws4_request"), text})
    key = hmac_sha256(view_of(key), part);
  request.fields.emplace_back(
      "Authorization",
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}",
                  credentials.access_key, scope, names, to_hex(view_of(key))));
}

}  // namespace ouro::backup
