// The computation of AWS Signature Version 4, for signing requests and for verifying them.
#pragma once

#include "base/sha256.hpp"

#include <string>
#include <string_view>

namespace ouro {

inline constexpr std::string_view sigv4_algorithm = "AWS4-HMAC-SHA256";

/// What a signature covers, in canonical form.
struct Sigv4Request {
  std::string_view method{};
  std::string_view target{};        ///< The path, and the query after '?'.
  std::string_view header_lines{};  ///< "name:value\n" for each signed header, sorted by name.
  std::string_view header_names{};  ///< Joined by ';'.
  std::string_view body_sha256{};   ///< Hexadecimal.
  std::string_view time{};          ///< "20150830T123600Z"
  std::string_view scope{};         ///< "20150830/us-east-1/s3/aws4_request"
};

/// The key that signs all requests of one scope.
Sha256Digest sigv4_key(std::string_view secret, std::string_view scope);

/// 64 hexadecimal digits.
std::string sigv4_signature(const Sha256Digest& key, const Sigv4Request& request);

}  // namespace ouro
