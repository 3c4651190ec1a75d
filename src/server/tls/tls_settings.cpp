#include "server/tls/tls_settings.hpp"

#include "cluster/state/rules.hpp"
#include "net/tls/certificate_authority.hpp"
#include "server/tls/security_directory.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>
#include <vector>

namespace ouro::server {
namespace {

template <std::string Config::*Member>
constexpr Setting tls_text(Setting setting) {
  setting.set = [](Config& config, const std::string& text) { config.*Member = text; };
  setting.show = [](const Config& config) { return config.*Member; };
  return setting;
}

constexpr std::string_view tls_modes = "auto off optional required";

constexpr std::array tls_table{
    tls_text<&Config::security_dir>(
        {.name = "security_dir",
         .value = "DIR",
         .help = "Directory written by ouro security node. It turns on TLS, authentication and "
                 "encryption at rest; the individual settings override it."}),
    tls_text<&Config::http_tls>(
        {.name = "http_tls",
         .words = tls_modes,
         .help = "TLS for clients. optional also accepts plain HTTP; auto means required if "
                 "tls_cert_file is set."}),
    tls_text<&Config::peer_tls>(
        {.name = "peer_tls",
         .words = tls_modes,
         .help = "Mutual TLS between nodes. optional also works with nodes that have none; auto "
                 "means required if peer_ca_file is set."}),
    tls_text<&Config::tls_cert_file>(
        {.name = "tls_cert_file",
         .value = "FILE",
         .help = "The node's PEM certificate, followed by its intermediates."}),
    tls_text<&Config::tls_key_file>(
        {.name = "tls_key_file", .value = "FILE", .help = "The PEM private key of tls_cert_file."}),
    tls_text<&Config::client_ca_file>(
        {.name = "client_ca_file",
         .value = "FILE",
         .help = "CAs whose client certificates identify users. If empty, none is requested."}),
    tls_text<&Config::peer_ca_file>(
        {.name = "peer_ca_file", .value = "FILE", .help = "CAs that issue node certificates."}),
    tls_text<&Config::peer_san>(
        {.name = "peer_san",
         .value = "PATTERN",
         .help = "Comma-separated patterns, one of which a DNS or URI name of every node "
                 "certificate must match. If empty, the CA must issue node certificates only."}),
    tls_text<&Config::peer_cert_file>(
        {.name = "peer_cert_file",
         .value = "FILE",
         .help = "The certificate to present to other nodes. If empty, tls_cert_file."}),
    tls_text<&Config::peer_key_file>({.name = "peer_key_file",
                                      .value = "FILE",
                                      .help = "The PEM private key of peer_cert_file."}),
};

TlsMode tls_mode_of(const std::string& word, bool configured) {
  if (word == "optional") return TlsMode::optional;
  return word == "required" || (word == "auto" && configured) ? TlsMode::required : TlsMode::off;
}

void fill_from_security_dir(Config& config, const std::function<bool(const std::string&)>& exists) {
  const auto path = [&config](std::string_view file) {
    return config.security_dir + "/" + std::string(file);
  };
  const auto fill = [](std::string& setting, std::string value) {
    if (setting.empty()) setting = std::move(value);
  };
  fill(config.tls_cert_file, path(security_files::node_certificate));
  fill(config.tls_key_file, path(security_files::node_key));
  fill(config.client_ca_file, path(security_files::ca_certificate));
  if (config.peer_ca_file.empty()) fill(config.peer_san, std::string(net::node_san_pattern));
  fill(config.peer_ca_file, path(security_files::ca_certificate));
  if (config.encryption_key_command.empty() && exists(path(security_files::master_key)))
    fill(config.encryption_key_file, path(security_files::master_key));
  for (const auto file : {security_files::admin_token, security_files::admin_token_digest})
    if (exists(path(file))) fill(config.admin_token_file, path(file));
  if (!config.origins.contains("auth")) config.auth = "required";
}

// A setting that would have no effect is an error, because its author believes in it.
std::string tls_settings_problem(const Config& config) {
  if (config.tls_cert_file.empty() != config.tls_key_file.empty())
    return "tls_cert_file and tls_key_file must be set together";
  if (config.peer_cert_file.empty() != config.peer_key_file.empty())
    return "peer_cert_file and peer_key_file must be set together";
  if (config.tls_cert_file.empty() && http_tls_mode(config) != TlsMode::off)
    return "http_tls = " + config.http_tls + " needs tls_cert_file, or security_dir";
  if (config.tls_cert_file.empty() && !config.client_ca_file.empty())
    return "client_ca_file needs tls_cert_file";
  if (config.peer_ca_file.empty() && (peer_tls_mode(config) != TlsMode::off ||
                                      !config.peer_cert_file.empty() || !config.peer_san.empty()))
    return "TLS between nodes needs peer_ca_file, or security_dir";
  if (peer_tls_mode(config) != TlsMode::off && config.tls_cert_file.empty() &&
      config.peer_cert_file.empty())
    return "TLS between nodes needs tls_cert_file or peer_cert_file";
  return {};
}

}  // namespace

TlsMode http_tls_mode(const Config& config) {
  return tls_mode_of(config.http_tls, !config.tls_cert_file.empty());
}

TlsMode peer_tls_mode(const Config& config) {
  return tls_mode_of(config.peer_tls, !config.peer_ca_file.empty());
}

std::span<const Setting> tls_settings() { return tls_table; }

Status settle_security(Config& config, const std::function<bool(const std::string&)>& file_exists) {
  if (!config.security_dir.empty()) fill_from_security_dir(config, file_exists);
  std::string problem = tls_settings_problem(config);
  if (problem.empty()) return {};
  return Error{ErrorCode::invalid_argument, std::move(problem)};
}

Status check_exposure(const Config& config, const std::string& host) {
  if (config.insecure || cluster::is_loopback(host)) return {};
  std::vector<std::string_view> missing;
  const auto need = [&missing](bool present, std::string_view what) {
    if (!present) missing.push_back(what);
  };
  need(http_tls_mode(config) == TlsMode::required, "TLS for clients (http_tls)");
  need(peer_tls_mode(config) == TlsMode::required, "TLS between nodes (peer_tls)");
  need(config.auth == "required", "authentication (auth)");
  if (missing.empty()) return {};
  return Error{
      ErrorCode::denied,
      fmt::format("refused to listen on {}: this node does not require {}, so other machines could "
                  "read and change all data. Pass --security-dir (see ouro security --help), "
                  "listen on 127.0.0.1, or add --insecure on a trusted network",
                  host, fmt::join(missing, ", "))};
}

}  // namespace ouro::server
