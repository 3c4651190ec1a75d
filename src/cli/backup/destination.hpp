// Opens the destination that the arguments of `ouro backup` name.
#pragma once

#include "backup/store/object_store.hpp"

#include <memory>
#include <string>

namespace ouro::cli {

/// Empty S3 settings fall back to the usual AWS_* variables.
struct DestinationArguments {
  std::string destination;  ///< A directory, or s3://bucket/prefix.
  std::string s3_endpoint;
  std::string s3_region;
  std::string s3_ca_file;
  std::string s3_credentials_file;
};

/// Credentials come from a file or the environment, and never from an instance metadata service.
/// Touches nothing at the destination. Error invalid_argument.
Result<std::unique_ptr<backup::ObjectStore>> open_destination(
    const DestinationArguments& arguments);

}  // namespace ouro::cli
