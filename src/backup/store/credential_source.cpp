#include "backup/store/credential_source.hpp"

#include "backup/environment.hpp"
#include "backup/store/s3_xml.hpp"
#include "backup/store/trimming.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <chrono>
#include <utility>

namespace ouro::backup {
namespace {

Result<S3Credentials> parse_process_credentials(const std::string& output) {
  const auto malformed = [](const char* problem) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("the output of credential_process {}", problem)};
  };
  const nlohmann::json json = nlohmann::json::parse(output, nullptr, false);
  if (!json.is_object()) return malformed("is not a JSON object");
  if (const auto version = json.find("Version"); version == json.end() || *version != 1)
    return malformed(R"(needs "Version": 1)");
  const auto text = [&json](const char* name) {
    const auto field = json.find(name);
    return field != json.end() && field->is_string() ? field->get<std::string>() : std::string();
  };
  S3Credentials credentials{text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken"),
                            parse_aws_time(text("Expiration"))};
  if (credentials.access_key.empty() || credentials.secret_key.empty())
    return malformed("needs AccessKeyId and SecretAccessKey");
  if (credentials.expires == 0 && !text("Expiration").empty())
    return malformed("has an Expiration that is not a time such as 2030-01-31T12:00:00Z");
  return credentials;
}

Error sts_failure(const net::HttpClientResponse& response, const WebIdentity& identity,
                  std::string_view token) {
  const S3Error error = parse_s3_error(response.body, token);
  const bool transient = (response.status >= 500 && response.status != 501) ||
                         response.status == 429 || error.code == "IDPCommunicationError" ||
                         error.code == "Throttling";
  std::string message = fmt::format("cannot assume role {} at {}: status {}", identity.role,
                                    net::host_field(identity.sts.origin), response.status);
  if (!error.code.empty()) message += fmt::format(" {}: {}", error.code, error.message);
  return {transient ? ErrorCode::busy : ErrorCode::denied, std::move(message)};
}

Result<S3Credentials> assume_role(const AwsSystem& system, const WebIdentity& identity) {
  // Not read as a secret: Kubernetes mounts these tokens with mode 0644.
  const Result<std::string> file = system.read_file(identity.token_file, "web identity token file");
  if (!file) return Error{ErrorCode::invalid_argument, file.error().message};
  const std::string_view token = without_outer(*file, " \t\r\n");
  if (token.empty())
    return Error{ErrorCode::invalid_argument,
                 "web identity token file " + identity.token_file + " is empty"};
  net::HttpClientRequest request = identity.sts.origin;
  request.method = "POST";
  request.target = canonical_target(identity.sts.path + "/", {});
  request.fields = {{"Content-Type", "application/x-www-form-urlencoded"}};
  request.body = fmt::format(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn={}&RoleSessionName={}"
      "&WebIdentityToken={}",
      percent_encode(identity.role, false), percent_encode(identity.session_name, false),
      percent_encode(token, false));
  request.timeout = std::chrono::seconds(15);
  request.response_body_max = 1 << 20;
  const Result<net::HttpClientResponse> response = system.fetch(request);
  if (!response)
    return Error{is_transient(response.error()) ? response.error().code : ErrorCode::denied,
                 "cannot assume role " + identity.role + ": " + response.error().message};
  if (response->status != 200) return sts_failure(*response, identity, token);
  if (std::optional<S3Credentials> credentials = parse_sts_credentials(response->body))
    return *std::move(credentials);
  return Error{ErrorCode::denied,
               fmt::format("cannot assume role {}: the response of {} contains no credentials",
                           identity.role, net::host_field(request))};
}

Result<S3Credentials> read_profile_keys(const AwsSystem& system, const ProfileInFile& profile) {
  const Result<std::string> file = system.read_secret(profile.path, "S3 credentials file");
  if (!file) return Error{ErrorCode::invalid_argument, file.error().message};
  if (auto keys = keys_of(read_aws_section(*file, profile.kind, profile.name)))
    return *std::move(keys);
  return Error{ErrorCode::invalid_argument,
               fmt::format("profile {} in {} needs aws_access_key_id and aws_secret_access_key",
                           profile.name, profile.path)};
}

}  // namespace

std::optional<S3Credentials> keys_of(const AwsSection& profile) {
  S3Credentials keys{setting_of(profile, "aws_access_key_id"),
                     setting_of(profile, "aws_secret_access_key"),
                     setting_of(profile, "aws_session_token")};
  if (keys.access_key.empty() || keys.secret_key.empty()) return std::nullopt;
  return keys;
}

CredentialSource fixed_credentials(const S3Credentials& credentials) {
  return {[credentials]() -> Result<S3Credentials> { return credentials; }, false};
}

CredentialSource file_credentials(const AwsSystem& system, const ProfileInFile& profile) {
  return {[&system, profile] { return read_profile_keys(system, profile); }};
}

CredentialSource process_credentials(const AwsSystem& system, const std::string& command) {
  return {[&system, command]() -> Result<S3Credentials> {
    const Result<std::string> output = system.run(command);
    if (!output) return Error{ErrorCode::denied, output.error().message};
    return parse_process_credentials(*output);
  }};
}

CredentialSource web_identity_credentials(const AwsSystem& system, const WebIdentity& identity) {
  return {[&system, identity] { return assume_role(system, identity); }};
}

}  // namespace ouro::backup
