#include "server/identity_config.hpp"

#include "client/endpoint.hpp"
#include "cluster/state/rules.hpp"
#include "net/http/http_client.hpp"
#include "net/os/secret_file.hpp"
#include "security/jose_json.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::server {
namespace {

constexpr std::chrono::seconds jwks_file_interval{1};
constexpr std::chrono::minutes jwks_url_interval{1};
constexpr std::chrono::seconds jwks_fetch_timeout{5};

template <std::string Config::*Member>
constexpr Setting identity_text(Setting setting) {
  setting.live = true;
  setting.set = [](Config& config, const std::string& text) { config.*Member = text; };
  setting.show = [](const Config& config) { return config.*Member; };
  return setting;
}

constexpr std::array identity_rows{
    identity_text<&Config::certificate_users>(
        {.name = "certificate_users",
         .kind = Setting::Kind::list,
         .value = "RULE",
         .help = "Rules PATTERN=USER for the URI:, DNS: or CN: names of client certificates. If "
                 "empty, the common name is the user."}),
    identity_text<&Config::jwt_issuer>(
        {.name = "jwt_issuer",
         .value = "ISSUER",
         .help = "The iss claim of accepted JWTs. If empty, none is accepted."}),
    identity_text<&Config::jwt_audience>({.name = "jwt_audience",
                                          .value = "AUDIENCE",
                                          .help = "A value that a JWT's aud claim must have."}),
    identity_text<&Config::jwt_jwks>({.name = "jwt_jwks",
                                      .value = "SOURCE",
                                      .help = "File or https URL of the issuer's key set (JWKS)."}),
    identity_text<&Config::jwt_jwks_ca_file>(
        {.name = "jwt_jwks_ca_file",
         .value = "FILE",
         .help = "CAs that verify the URL jwt_jwks. If empty, the system's CAs are used."}),
    identity_text<&Config::jwt_jwks_token_file>(
        {.name = "jwt_jwks_token_file",
         .value = "FILE",
         .help = "File with a bearer token for the URL jwt_jwks."}),
    identity_text<&Config::jwt_user_claim>(
        {.name = "jwt_user_claim", .value = "CLAIM", .help = "The claim that jwt_users maps."}),
    identity_text<&Config::jwt_users>({.name = "jwt_users",
                                       .kind = Setting::Kind::list,
                                       .value = "RULE",
                                       .help = "Rules PATTERN=USER that give a JWT its user."}),
    identity_text<&Config::jwt_role_claim>(
        {.name = "jwt_role_claim", .value = "CLAIM", .help = "The claim that jwt_roles maps."}),
    identity_text<&Config::jwt_roles>({.name = "jwt_roles",
                                       .kind = Setting::Kind::list,
                                       .value = "RULE",
                                       .help = "Rules PATTERN=ROLE that give a JWT more roles."}),
};

Error bad_identity_setting(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

Status parse_name_map(std::string_view setting, const std::string& text, security::NameMap& into) {
  Result<security::NameMap> rules = security::NameMap::parse(text);
  if (!rules) return bad_identity_setting(std::string(setting) + ": " + rules.error().message);
  into = *std::move(rules);
  return {};
}

bool is_jwks_url(const std::string& location) { return location.find("://") != std::string::npos; }

/// Errors do not quote the URL, which may hold a password.
Result<net::HttpClientRequest> jwks_request(const Config& config) {
  const std::string& url = config.jwt_jwks;
  const bool https = url.starts_with("https://");
  const std::size_t path = std::min(url.find_first_of("/?#", url.find("://") + 3), url.size());
  const std::string origin = url.substr(0, path);
  const bool has_port = origin.rfind(':') > origin.find(':') && !origin.ends_with(']');
  const auto hosts = client::parse_endpoints(has_port ? origin : origin + (https ? ":443" : ":80"));
  if (!hosts || origin.find_first_of("@,") != std::string::npos ||
      url.find_first_of("# \t\r\n") != std::string::npos)
    return bad_identity_setting("jwt_jwks must be a file or a URL such as https://host/keys");
  if (!https && !cluster::is_loopback(hosts->front().host))
    return bad_identity_setting("jwt_jwks must use https, unless its host is this machine");
  net::HttpClientRequest request;
  request.host = hosts->front().host;
  request.port = hosts->front().port;
  request.target = (url[path] == '/' ? "" : "/") + url.substr(path);
  request.fields.emplace_back("Accept", "application/jwk-set+json, application/json");
  request.timeout = jwks_fetch_timeout;
  request.response_body_max = security::jwks_bytes_max;
  if (https) request.tls = net::HttpClientTls{config.jwt_jwks_ca_file};
  return request;
}

Result<std::string> fetch_jwks(net::HttpClientRequest request, const std::string& url,
                               const std::string& token_file) {
  if (!token_file.empty()) {
    const Result<std::string> token = net::read_secret_file(token_file, "jwt_jwks_token_file");
    if (!token) return token.error();
    request.fields.emplace_back("Authorization",
                                "Bearer " + token->substr(0, token->find_first_of("\r\n")));
  }
  Result<net::HttpClientResponse> response = net::fetch(request);
  if (!response) return Error{response.error().code, url + ": " + response.error().message};
  if (response->status == 200) return std::move(response->body);
  std::string why = url + " responded with status " + std::to_string(response->status);
  if (response->status / 100 == 3) why += ": redirects are not followed";
  if (response->status == 401 || response->status == 403) why += ": check jwt_jwks_token_file";
  return Error{ErrorCode::io, std::move(why)};
}

Result<security::JwksSource> jwks_source(const Config& config) {
  const std::string& location = config.jwt_jwks;
  if (!is_jwks_url(location)) {
    if (!config.jwt_jwks_ca_file.empty() || !config.jwt_jwks_token_file.empty())
      return bad_identity_setting(
          "jwt_jwks_ca_file and jwt_jwks_token_file need a URL in jwt_jwks");
    return security::JwksSource{location, jwks_file_interval, [location] {
                                  return net::read_credential_file(location, "jwt_jwks");
                                }};
  }
  const Result<net::HttpClientRequest> request = jwks_request(config);
  if (!request) return request.error();
  return security::JwksSource{location, jwks_url_interval,
                              [location, request = *request, token = config.jwt_jwks_token_file] {
                                return fetch_jwks(request, location, token);
                              }};
}

Status settle_jwt(const Config& config, security::IdentitySettings& settings) {
  if (config.jwt_issuer.empty()) {
    const Config standard;
    for (const Setting& setting : identity_rows)
      if (setting.name.starts_with("jwt_") && setting.show(config) != setting.show(standard))
        return bad_identity_setting(std::string(setting.name) + " needs jwt_issuer");
    return {};
  }
  if (config.jwt_audience.empty() || config.jwt_jwks.empty() || config.jwt_users.empty())
    return bad_identity_setting("jwt_issuer needs jwt_audience, jwt_jwks and jwt_users");
  if (config.jwt_user_claim.empty() || config.jwt_role_claim.empty())
    return bad_identity_setting("jwt_user_claim and jwt_role_claim must not be empty");
  security::JwtSettings& jwt = settings.jwt;
  jwt = {config.jwt_issuer, config.jwt_audience, config.jwt_user_claim, {}, config.jwt_role_claim};
  if (Status read = parse_name_map("jwt_users", config.jwt_users, jwt.users); !read) return read;
  if (Status read = parse_name_map("jwt_roles", config.jwt_roles, jwt.roles); !read) return read;
  Result<security::JwksSource> source = jwks_source(config);
  if (!source) return source.error();
  settings.jwks = *std::move(source);
  return {};
}

}  // namespace

std::span<const Setting> identity_table() { return identity_rows; }

Result<std::shared_ptr<const security::IdentitySettings>> identity_settings(const Config& config) {
  constexpr std::array<std::string_view, 3> name_types{"URI:", "DNS:", "CN:"};
  security::IdentitySettings settings;
  Status status =
      parse_name_map("certificate_users", config.certificate_users, settings.certificate_users);
  if (status && !settings.certificate_users.has_only(name_types))
    status = bad_identity_setting("certificate_users: each rule must begin with URI:, DNS: or CN:");
  if (status) status = settle_jwt(config, settings);
  if (!status) return status.error();
  return std::make_shared<const security::IdentitySettings>(std::move(settings));
}

}  // namespace ouro::server
