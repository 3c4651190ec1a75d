// The XML documents of S3 and of the Security Token Service (STS). Pure code.
#pragma once

#include "backup/store/object_store.hpp"
#include "backup/store/sigv4.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace ouro::backup {

/// A response of ListObjectsV2, with the objects' full keys as names. Error corruption for anything
/// else, because a listing that only looks empty or complete would make prune delete live chunks.
Result<ObjectListing> parse_s3_listing(std::string_view xml);

struct S3Error {
  std::string code{};  ///< Empty if the body is no error document.
  std::string message{};
  std::string region{};  ///< The bucket's, if the request was signed for another.
};
/// An error document of S3 or STS. Servers may quote a request, so `secret` is masked in the
/// result.
S3Error parse_s3_error(std::string_view xml, std::string_view secret = {});

/// A response of AssumeRoleWithWebIdentity. Nothing if it is incomplete.
std::optional<S3Credentials> parse_sts_credentials(std::string_view xml);

/// "2026-12-25T23:33:30.000Z", in seconds. The fraction is optional, and the "Z" may be an offset
/// or absent. 0 for other text.
WallTime parse_aws_time(const std::string& text);

}  // namespace ouro::backup
