// Reads and verifies the Signature Version 4 of a DynamoDB request. Pure code.
#pragma once

#include "api/http/problem.hpp"
#include "base/sha256.hpp"
#include "runtime/clock.hpp"
#include "runtime/http.hpp"

#include <optional>
#include <string_view>

namespace ouro::api {

/// Views of an Authorization header. A part that it lacks is empty.
struct AwsAuthorization {
  std::string_view key_id{};
  std::string_view scope{};
  std::string_view header_names{};
  std::string_view signature{};
};

/// All parts are empty if the header has another scheme.
AwsAuthorization parse_aws_authorization(std::string_view header);

/// Checks all that needs neither the secret nor the body: the scope, the set of signed headers, and
/// that the request's time is within 15 minutes of `now`. Problem: bad_signature (401).
std::optional<Problem> problem_with_signed_head(const HttpHead& head,
                                                const AwsAuthorization& authorization,
                                                WallTime now);

/// `key` is the sigv4_key() of the authorization's scope. Problem: bad_signature (401).
std::optional<Problem> problem_with_signature(const HttpRequest& request,
                                              const AwsAuthorization& authorization,
                                              const Sha256Digest& key);

}  // namespace ouro::api
