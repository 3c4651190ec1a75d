// The XML documents of S3. Pure code.
#pragma once

#include "backup/store/object_store.hpp"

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
S3Error parse_s3_error(std::string_view xml);

}  // namespace ouro::backup
