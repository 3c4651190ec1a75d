// Where an S3 destination is, and how its requests are addressed. Pure code.
#pragma once

#include "base/result.hpp"
#include "net/http/http_client.hpp"

#include <chrono>
#include <string>
#include <string_view>

namespace ouro::backup {

struct S3Settings {
  std::string endpoint{};  ///< "http[s]://HOST[:PORT][/PATH]". Empty: Amazon S3 in `region`.
  std::string region = "us-east-1";
  std::string ca_file{};
  /// "path", "virtual" or "auto", which is virtual-hosted for Amazon S3 and path style otherwise.
  std::string addressing = "auto";
  std::string encryption{};  ///< The value of x-amz-server-side-encryption, if any.
  std::string kms_key{};
  std::chrono::seconds stall_timeout{15};
};

struct S3Location {
  net::HttpClientRequest origin{};  ///< Host, port and TLS of every request.
  std::string region{};
  /// The endpoint's path, then "/bucket" unless the host names the bucket. Not encoded.
  std::string bucket_path{};
  bool virtual_hosted = false;
  std::string prefix{};  ///< Empty, or ends with a slash.
};

/// Parses "s3://bucket/prefix". Error invalid_argument never quotes a URL.
Result<S3Location> parse_s3_location(std::string_view url, const S3Settings& settings);

struct ServiceEndpoint {
  net::HttpClientRequest origin{};
  std::string path{};  ///< Empty, or starts but does not end with a slash. Not encoded.
};

/// Parses the URL of a service. `service` names it in the error, which is invalid_argument.
Result<ServiceEndpoint> parse_service_endpoint(std::string_view url, const std::string& ca_file,
                                               std::string_view service);

/// The DNS suffix of Amazon's services in a region.
std::string amazon_domain(std::string_view region);

bool is_region_name(std::string_view text);

}  // namespace ouro::backup
