#include "backup/store/credential_source.hpp"

#include "backup/environment.hpp"
#include "backup/store/s3_xml.hpp"
#include "backup/store/trimming.hpp"
#include "base/text.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace ouro::backup {
namespace {

constexpr std::string_view ecs_agent = "169.254.170.2";
constexpr std::array<std::string_view, 3> container_agents{ecs_agent, "169.254.170.23",
                                                           "fd00:ec2::23"};

/// A process and a container endpoint differ in the name of the session token. `subject` begins the
/// message of an error.
Result<S3Credentials> credentials_in(const nlohmann::json& json, const char* token_field,
                                     const char* subject) {
  const auto malformed = [subject](const char* problem) {
    return Error{ErrorCode::invalid_argument, fmt::format("{} {}", subject, problem)};
  };
  if (!json.is_object()) return malformed("is not a JSON object");
  const auto text = [&json](const char* name) {
    const auto field = json.find(name);
    return field != json.end() && field->is_string() ? field->get<std::string>() : std::string();
  };
  S3Credentials credentials{text("AccessKeyId"), text("SecretAccessKey"), text(token_field),
                            parse_aws_time(text("Expiration"))};
  if (credentials.access_key.empty() || credentials.secret_key.empty())
    return malformed("needs AccessKeyId and SecretAccessKey");
  if (credentials.expires == 0 && !text("Expiration").empty())
    return malformed("has an Expiration that is not a time such as 2030-01-31T12:00:00Z");
  return credentials;
}

Result<S3Credentials> parse_process_credentials(const std::string& output) {
  const nlohmann::json json = nlohmann::json::parse(output, nullptr, false);
  if (const auto version = json.find("Version");
      json.is_object() && (version == json.end() || *version != 1))
    return Error{ErrorCode::invalid_argument,
                 R"(the output of credential_process needs "Version": 1)"};
  return credentials_in(json, "SessionToken", "the output of credential_process");
}

/// Not read as a secret: Kubernetes mounts these tokens with mode 0644.
Result<std::string> read_platform_token(const AwsSystem& system, const std::string& path,
                                        const char* what) {
  const Result<std::string> file = system.read_file(path, what);
  if (!file) return Error{ErrorCode::invalid_argument, file.error().message};
  const std::string_view token = without_outer(*file, " \t\r\n");
  if (token.empty())
    return Error{ErrorCode::invalid_argument, fmt::format("{} {} is empty", what, path)};
  return std::string(token);
}

/// Anything but four decimal numbers below 256 would be resolved as a name.
bool is_loopback_host(std::string_view host) {
  if (host == "localhost" || host == "::1") return true;
  if (!host.starts_with("127.") || std::ranges::count(host, '.') != 3) return false;
  for (std::size_t at = 0; at <= host.size();) {
    const std::size_t end = std::min(host.find('.', at), host.size());
    if (!parse_integer<std::uint8_t>(host.substr(at, end - at))) return false;
    at = end + 1;
  }
  return true;
}

bool is_transient_status(unsigned status) {
  return (status >= 500 && status != 501) || status == 429;
}

Result<S3Credentials> fetch_container_credentials(const AwsSystem& system,
                                                  const ContainerSettings& settings,
                                                  net::HttpClientRequest request) {
  Result<std::string> token = settings.token;
  if (!settings.token_file.empty())
    token = read_platform_token(system, settings.token_file, "container authorization token file");
  if (!token) return token.error();
  if (token->find_first_of("\r\n") != std::string::npos)
    return Error{ErrorCode::invalid_argument, "the container authorization token has a line break"};
  if (!token->empty()) request.fields.emplace_back("Authorization", *token);
  const auto failure = [&request](ErrorCode code, const std::string& why) {
    return Error{code, fmt::format("cannot get container credentials from {}: {}",
                                   net::host_field(request), why)};
  };
  const Result<net::HttpClientResponse> response = system.fetch(request);
  if (!response)
    return failure(is_transient(response.error()) ? response.error().code : ErrorCode::denied,
                   response.error().message);
  // The body of an error is not shown, because it may repeat the token.
  if (response->status != 200)
    return failure(is_transient_status(response->status) ? ErrorCode::busy : ErrorCode::denied,
                   fmt::format("status {}", response->status));
  Result<S3Credentials> credentials = credentials_in(
      nlohmann::json::parse(response->body, nullptr, false), "Token", "the response");
  if (!credentials) return failure(ErrorCode::denied, credentials.error().message);
  return credentials;
}

Error sts_failure(const net::HttpClientResponse& response, const WebIdentity& identity,
                  std::string_view token) {
  const S3Error error = parse_s3_error(response.body, token);
  const bool transient = is_transient_status(response.status) ||
                         error.code == "IDPCommunicationError" || error.code == "Throttling";
  std::string message = fmt::format("cannot assume role {} at {}: status {}", identity.role,
                                    net::host_field(identity.sts.origin), response.status);
  if (!error.code.empty()) message += fmt::format(" {}: {}", error.code, error.message);
  return {transient ? ErrorCode::busy : ErrorCode::denied, std::move(message)};
}

Result<S3Credentials> assume_role(const AwsSystem& system, const WebIdentity& identity) {
  const Result<std::string> token =
      read_platform_token(system, identity.token_file, "web identity token file");
  if (!token) return token.error();
  net::HttpClientRequest request = identity.sts.origin;
  request.method = "POST";
  request.target = canonical_target(identity.sts.path + "/", {});
  request.fields = {{"Content-Type", "application/x-www-form-urlencoded"}};
  request.body = fmt::format(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn={}&RoleSessionName={}"
      "&WebIdentityToken={}",
      percent_encode(identity.role, false), percent_encode(identity.session_name, false),
      percent_encode(*token, false));
  request.timeout = std::chrono::seconds(15);
  request.response_body_max = 1 << 20;
  const Result<net::HttpClientResponse> response = system.fetch(request);
  if (!response)
    return Error{is_transient(response.error()) ? response.error().code : ErrorCode::denied,
                 "cannot assume role " + identity.role + ": " + response.error().message};
  if (response->status != 200) return sts_failure(*response, identity, *token);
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

Result<net::HttpClientRequest> container_request(const ContainerSettings& settings) {
  const bool relative = !settings.relative_uri.empty();
  const auto wrong = [relative](const char* rule) {
    return Error{ErrorCode::invalid_argument, fmt::format("AWS_CONTAINER_CREDENTIALS_{}_URI {}",
                                                          relative ? "RELATIVE" : "FULL", rule)};
  };
  if (relative && !settings.relative_uri.starts_with('/')) return wrong("must begin with /");
  const std::string url =
      relative ? fmt::format("http://{}{}", ecs_agent, settings.relative_uri) : settings.full_uri;
  const std::size_t scheme = std::min(url.find("://"), url.size());
  const std::size_t path = std::min(url.find_first_of("/?", scheme + 3), url.size());
  const Result<ServiceEndpoint> endpoint =
      parse_service_endpoint(url.substr(0, path), settings.ca_file, "credential");
  if (!endpoint || url.find_first_of("# \t\r\n") != std::string::npos)
    return wrong("must give a URL such as http://127.0.0.1/credentials");
  net::HttpClientRequest request = endpoint->origin;
  if (!request.tls && !is_loopback_host(request.host) &&
      std::ranges::count(container_agents, request.host) == 0)
    return wrong("must use https, unless its host is this machine or the agent of ECS or EKS");
  request.target = (url[path] == '/' ? "" : "/") + url.substr(path);
  request.fields = {{"Accept", "application/json"}};
  request.timeout = std::chrono::seconds(5);
  request.response_body_max = 64 << 10;
  return request;
}

Result<CredentialSource> container_credentials(const AwsSystem& system,
                                               const ContainerSettings& settings) {
  const Result<net::HttpClientRequest> request = container_request(settings);
  if (!request) return request.error();
  return CredentialSource{[&system, settings, request = *request] {
    return fetch_container_credentials(system, settings, request);
  }};
}

}  // namespace ouro::backup
