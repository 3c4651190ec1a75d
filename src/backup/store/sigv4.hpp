// AWS Signature Version 4 for S3. Pure code.
#pragma once

#include "net/http/http_client.hpp"
#include "runtime/clock.hpp"

#include <map>
#include <string>

namespace ouro::backup {

struct S3Credentials {
  std::string access_key{};
  std::string secret_key{};
  std::string session_token{};  ///< May be empty.
  WallTime expires = 0;         ///< Zero: not known.

  bool operator==(const S3Credentials&) const = default;
};

/// A request target in canonical form, so that what is signed is what is sent. The arguments are
/// not encoded.
std::string canonical_target(const std::string& path,
                             const std::map<std::string, std::string>& query);

/// Adds the x-amz-* and Authorization fields, signing Host and all other fields. The request's
/// target must come from canonical_target(), and its field names must be lower case.
void sign_request(net::HttpClientRequest& request, const S3Credentials& credentials,
                  const std::string& region, WallTime now);

}  // namespace ouro::backup
