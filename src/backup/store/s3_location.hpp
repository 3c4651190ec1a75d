// Where an S3 destination is, and the credentials for it. Pure code.
#pragma once

#include "backup/store/sigv4.hpp"
#include "base/result.hpp"

#include <string>
#include <string_view>

namespace ouro::backup {

struct S3Location {
  net::HttpClientRequest origin{};  ///< Host, port and TLS of every request.
  std::string region{};
  std::string bucket_path{};  ///< "/bucket", or empty if the host names the bucket.
  std::string prefix{};       ///< Empty, or ends with a slash.
};

struct S3Settings {
  std::string endpoint{};  ///< "http[s]://HOST[:PORT]". Empty: Amazon S3 in `region`.
  std::string region = "us-east-1";
  std::string ca_file{};
};

/// Parses "s3://bucket/prefix". A configured endpoint is addressed in path style.
/// Error invalid_argument.
Result<S3Location> parse_s3_location(std::string_view url, const S3Settings& settings);

/// Reads one profile of an AWS credentials file. Error invalid_argument never quotes the file.
Result<S3Credentials> parse_s3_credentials(std::string_view file, const std::string& profile);

}  // namespace ouro::backup
