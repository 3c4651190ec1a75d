// What an error response of S3 means, and what can remedy it. Pure code.
#pragma once

#include "base/result.hpp"
#include "net/http/http_client.hpp"

#include <string>
#include <string_view>

namespace ouro::backup {

struct S3Failure {
  Error error;
  /// The bucket's region, if the request was rejected for being signed for another.
  std::string region{};
  bool stale_credentials = false;  ///< Renewed credentials may be accepted.
};

/// `request` was signed for `region`. Its session token is never part of the result.
S3Failure diagnose_s3_failure(const net::HttpClientRequest& request, std::string_view region,
                              const net::HttpClientResponse& response);

}  // namespace ouro::backup
