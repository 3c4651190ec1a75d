#include "server/identity_config.hpp"

#include "base/text.hpp"
#include "client/endpoint.hpp"
#include "cluster/state/rules.hpp"
#include "net/http/http_client.hpp"
#include "net/os/secret_file.hpp"
#include "security/jose_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace ouro::server {
namespace {

constexpr std::chrono::seconds jwks_file_interval{1};
constexpr std::chrono::minutes jwks_url_interval{1};
constexpr std::chrono::seconds jwks_fetch_timeout{5};

template <auto Member>
constexpr Setting jwt_setting(Setting setting) {
  using Value = std::remove_cvref_t<decltype(std::declval<JwtConfig>().*Member)>;
  setting.live = true;
  setting.set = [](Config& config, const std::string& text) {
    if constexpr (std::is_same_v<Value, std::string>)
      config.jwt.*Member = text;
    else if constexpr (std::is_same_v<Value, bool>)
      config.jwt.*Member = text == "true";
    else
      config.jwt.*Member = parse_integer<Value>(text).value_or(0);
  };
  setting.show = [](const Config& config) { return fmt::format("{}", config.jwt.*Member); };
  return setting;
}

constexpr std::array identity_rows{
    Setting{.name = "certificate_users",
            .kind = Setting::Kind::list,
            .value = "RULE",
            .help = "Rules PATTERN=USER for the URI:, DNS: or CN: names of client certificates. If "
                    "empty, the common name is the user.",
            .live = true,
            .set = [](Config& config, const std::string& text) { config.certificate_users = text; },
            .show = [](const Config& config) { return config.certificate_users; }},
    jwt_setting<&JwtConfig::issuer>(
        {.name = "jwt_issuer",
         .value = "ISSUER",
         .help = "The iss claim of accepted JWTs. Further issuers have tables [issuers.NAME]."}),
    jwt_setting<&JwtConfig::audience>({.name = "jwt_audience",
                                       .value = "AUDIENCE",
                                       .help = "A value that a JWT's audience claim must have."}),
    jwt_setting<&JwtConfig::audience_claim>({.name = "jwt_audience_claim",
                                             .value = "CLAIM",
                                             .help = "The claim that must have jwt_audience."}),
    jwt_setting<&JwtConfig::jwks>({.name = "jwt_jwks",
                                   .value = "SOURCE",
                                   .help = "File or https URL of the issuer's key set (JWKS)."}),
    jwt_setting<&JwtConfig::jwks_ca_file>(
        {.name = "jwt_jwks_ca_file",
         .value = "FILE",
         .help = "CAs that verify the URL jwt_jwks. If empty, the system's CAs are used."}),
    jwt_setting<&JwtConfig::jwks_token_file>(
        {.name = "jwt_jwks_token_file",
         .value = "FILE",
         .help = "File with a bearer token for the URL jwt_jwks."}),
    jwt_setting<&JwtConfig::user_claim>(
        {.name = "jwt_user_claim", .value = "CLAIM", .help = "The claim that jwt_users maps."}),
    jwt_setting<&JwtConfig::users>({.name = "jwt_users",
                                    .kind = Setting::Kind::list,
                                    .value = "RULE",
                                    .help = "Rules PATTERN=USER that give a JWT its user."}),
    jwt_setting<&JwtConfig::escape_users>(
        {.name = "jwt_escape_users",
         .kind = Setting::Kind::truth,
         .help = "Escape characters that a user name cannot have, such as + as _2B, instead of "
                 "rejecting the JWT."}),
    jwt_setting<&JwtConfig::role_claim>(
        {.name = "jwt_role_claim", .value = "CLAIM", .help = "The claim that jwt_roles maps."}),
    jwt_setting<&JwtConfig::split_role_claim>(
        {.name = "jwt_split_role_claim",
         .kind = Setting::Kind::truth,
         .help = "Split a string in the role claim at its spaces, as for scope."}),
    jwt_setting<&JwtConfig::roles>({.name = "jwt_roles",
                                    .kind = Setting::Kind::list,
                                    .value = "RULE",
                                    .help = "Rules PATTERN=ROLE that give a JWT more roles."}),
    jwt_setting<&JwtConfig::max_kib>({.name = "jwt_max_kib",
                                      .kind = Setting::Kind::number,
                                      .least = 1,
                                      .most = security::jwt_bytes_max >> 10,
                                      .help = "Size in KiB of the largest accepted JWT."}),
};

Error bad_identity_setting(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

Status parse_name_map(std::string_view setting, const std::string& text, security::NameMap& into,
                      bool escape = false) {
  Result<security::NameMap> rules = security::NameMap::parse(text, escape);
  if (!rules) return bad_identity_setting(std::string(setting) + ": " + rules.error().message);
  into = *std::move(rules);
  return {};
}

bool is_jwks_url(const std::string& location) { return location.contains("://"); }

/// Errors do not quote the URL, which may hold a password.
Result<net::HttpClientRequest> jwks_request(const JwtConfig& config) {
  const std::string& url = config.jwks;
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
  if (https) request.tls = net::HttpClientTls{config.jwks_ca_file};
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

Result<security::JwksSource> jwks_source(const JwtConfig& config) {
  const std::string& location = config.jwks;
  if (!is_jwks_url(location)) {
    if (!config.jwks_ca_file.empty() || !config.jwks_token_file.empty())
      return bad_identity_setting(
          "jwt_jwks_ca_file and jwt_jwks_token_file need a URL in jwt_jwks");
    return security::JwksSource{location, jwks_file_interval, [location] {
                                  return net::read_credential_file(location, "jwt_jwks");
                                }};
  }
  const Result<net::HttpClientRequest> request = jwks_request(config);
  if (!request) return request.error();
  return security::JwksSource{location, jwks_url_interval,
                              [location, request = *request, token = config.jwks_token_file] {
                                return fetch_jwks(request, location, token);
                              },
                              true};
}

/// The settings of `jwt` that differ from their defaults, with their values.
std::vector<std::pair<const Setting*, std::string>> given_values(const JwtConfig& jwt) {
  const Config standard;
  Config config;
  config.jwt = jwt;
  std::vector<std::pair<const Setting*, std::string>> values;
  for (const Setting& setting : issuer_settings())
    if (std::string text = setting.show(config); text != setting.show(standard))
      values.emplace_back(&setting, std::move(text));
  return values;
}

Status add_issuer(const std::string& name, const JwtConfig& config,
                  std::vector<security::IssuerSettings>& issuers) {
  if (config.issuer.empty()) {
    const auto given = given_values(config);
    return bad_identity_setting(
        fmt::format("{} needs jwt_issuer", given.empty() ? "the table" : given[0].first->name));
  }
  if (config.audience.empty() || config.jwks.empty() || config.users.empty())
    return bad_identity_setting("jwt_issuer needs jwt_audience, jwt_jwks and jwt_users");
  if (config.user_claim.empty() || config.role_claim.empty() || config.audience_claim.empty())
    return bad_identity_setting(
        "jwt_user_claim, jwt_role_claim and jwt_audience_claim must not be empty");
  for (const security::IssuerSettings& other : issuers)
    if (other.jwt.issuer == config.issuer && other.jwt.audience == config.audience &&
        other.jwt.audience_claim == config.audience_claim)
      return bad_identity_setting("another issuer has the same jwt_issuer and jwt_audience");
  if (issuers.size() == security::jwt_issuers_max)
    return bad_identity_setting(
        fmt::format("there are more than {} issuers", security::jwt_issuers_max));
  security::JwtSettings jwt{.issuer = config.issuer,
                            .audience = config.audience,
                            .user_claim = config.user_claim,
                            .role_claim = config.role_claim,
                            .audience_claim = config.audience_claim,
                            .split_role_claim = config.split_role_claim,
                            .token_bytes_max = config.max_kib << 10};
  Status read = parse_name_map("jwt_users", config.users, jwt.users, config.escape_users);
  if (read) read = parse_name_map("jwt_roles", config.roles, jwt.roles);
  if (!read) return read;
  Result<security::JwksSource> source = jwks_source(config);
  if (!source) return source.error();
  issuers.push_back({name, std::move(jwt), *std::move(source)});
  return {};
}

}  // namespace

std::span<const Setting> identity_table() { return identity_rows; }

std::span<const Setting> issuer_settings() { return identity_table().subspan(1); }

std::vector<IssuerValue> issuer_values(const Config& config) {
  std::vector<IssuerValue> values;
  for (const auto& [name, jwt] : config.issuers) {
    const std::string table = fmt::format("issuers.{}", name);
    for (const auto& [setting, text] : given_values(jwt))
      values.push_back({fmt::format("{}.{}", table, setting->name), table, setting, text});
  }
  return values;
}

Result<std::shared_ptr<const security::IdentitySettings>> identity_settings(const Config& config) {
  constexpr std::array<std::string_view, 3> name_types{"URI:", "DNS:", "CN:"};
  security::IdentitySettings settings;
  Status status =
      parse_name_map("certificate_users", config.certificate_users, settings.certificate_users);
  if (status && !settings.certificate_users.has_only(name_types))
    status = bad_identity_setting("certificate_users: each rule must begin with URI:, DNS: or CN:");
  if (status && config.jwt != JwtConfig()) status = add_issuer("", config.jwt, settings.issuers);
  if (!status) return status.error();
  for (const auto& [name, jwt] : config.issuers)
    if (const Status added = add_issuer(name, jwt, settings.issuers); !added)
      return bad_identity_setting(fmt::format("[issuers.{}]: {}", name, added.error().message));
  return std::make_shared<const security::IdentitySettings>(std::move(settings));
}

}  // namespace ouro::server
