#include "backup/store/sigv4.hpp"

#include "base/sha256.hpp"
#include "base/sigv4.hpp"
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
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", time.substr(0, 8), region);
  const std::string signature =
      sigv4_signature(sigv4_key(credentials.secret_key, scope),
                      {request.method, request.target, lines, names, payload, time, scope});
  request.fields.emplace_back(
      "Authorization",
      fmt::format("{} Credential={}/{},SignedHeaders={},Signature={}", sigv4_algorithm,
                  credentials.access_key, scope, names, signature));
}

}  // namespace ouro::backup
