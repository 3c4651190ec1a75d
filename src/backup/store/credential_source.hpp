// The sources of S3 credentials: fixed keys, a profile's keys, a process, a web identity token, and
// a container's credential endpoint.
#pragma once

#include "backup/store/aws_profile.hpp"
#include "backup/store/aws_system.hpp"
#include "backup/store/s3_location.hpp"
#include "backup/store/sigv4.hpp"

#include <functional>
#include <optional>
#include <string>

namespace ouro::backup {

/// A source refers to the AwsSystem that it was made with, which must outlive it.
struct CredentialSource {
  /// Gets the current credentials. Errors never contain a secret: invalid_argument for a mistake in
  /// the configuration, denied if credentials were not issued, or a failure to reach their issuer.
  std::function<Result<S3Credentials>()> load{};
  bool renewable = true;  ///< Whether a later load() can return other credentials.
};

/// The keys in a profile, if it has both.
std::optional<S3Credentials> keys_of(const AwsSection& profile);

CredentialSource fixed_credentials(const S3Credentials& credentials);

struct ProfileInFile {
  std::string path;
  std::string kind;  ///< As for read_aws_section().
  std::string name;
};
CredentialSource file_credentials(const AwsSystem& system, const ProfileInFile& profile);

/// Runs a `credential_process` and reads version 1 of its JSON output.
CredentialSource process_credentials(const AwsSystem& system, const std::string& command);

struct WebIdentity {
  std::string token_file{};  ///< Read for each request, because its token is rotated.
  std::string role{};
  std::string session_name{};
  ServiceEndpoint sts{};
};
/// Calls AssumeRoleWithWebIdentity, with the token in the body. Follows no redirect.
CredentialSource web_identity_credentials(const AwsSystem& system, const WebIdentity& identity);

/// The values of the variables AWS_CONTAINER_*. Of each pair, the first takes precedence.
struct ContainerSettings {
  std::string relative_uri{};
  std::string full_uri{};
  std::string token_file{};  ///< Read for each request, because its token is rotated.
  std::string token{};
  std::string ca_file{};
};
/// The request for credentials, without its token. Plain HTTP is allowed only to this machine and
/// to the agents of ECS and EKS. Pure. Error invalid_argument does not quote the URI.
Result<net::HttpClientRequest> container_request(const ContainerSettings& settings);
/// The container credential provider of the AWS SDKs. Follows no redirect. Errors as above.
Result<CredentialSource> container_credentials(const AwsSystem& system,
                                               const ContainerSettings& settings);

}  // namespace ouro::backup
