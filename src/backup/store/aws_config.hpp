// Finds the settings and credentials for S3 as the AWS tools do: in flags, then in environment
// variables, then in a profile of the shared files, and last at a container's credential endpoint.
// Never asks an instance metadata service.
#pragma once

#include "backup/store/aws_system.hpp"
#include "backup/store/credential_source.hpp"
#include "backup/store/s3_location.hpp"

#include <string>

namespace ouro::backup {

/// The command line's --s3-* options. Empty or zero: not given.
struct S3Flags {
  std::string endpoint{};
  std::string region{};
  std::string ca_file{};
  std::string credentials_file{};
  std::string profile{};
  std::string addressing{};
  std::string encryption{};
  std::string kms_key{};
  unsigned stall_timeout_seconds = 0;

  bool operator==(const S3Flags&) const = default;
};

struct AwsConfig {
  S3Settings settings;
  CredentialSource credentials;
};

/// Reads variables and files, but runs and sends nothing. Error invalid_argument.
Result<AwsConfig> resolve_aws_config(const S3Flags& flags, const AwsSystem& system);

}  // namespace ouro::backup
