#include "server/access_config.hpp"

#include "net/os/secret_file.hpp"
#include "security/token.hpp"
#include "server/log.hpp"
#include "server/settings.hpp"

#include <chrono>
#include <string>
#include <utility>

namespace ouro::server {

Status load_admin_token(Config& config) {
  if (config.admin_token_file.empty() || config.auth == "off") return {};
  Result<std::string> text = net::read_secret_file(config.admin_token_file, "admin token file");
  if (!text) return text.error();
  constexpr std::string_view blanks = " \t\r\n";
  text->erase(text->find_last_not_of(blanks) + 1);
  text->erase(0, text->find_first_not_of(blanks));
  if (const Status valid = security::check_admin_token(*text); !valid)
    return Error{valid.error().code,
                 "admin_token_file " + config.admin_token_file + ": " + valid.error().message};
  config.admin_token = *std::move(text);
  return {};
}

security::AccessSettings access_settings(const Config& config) {
  security::AccessSettings settings;
  for (const auto mode : {security::AuthMode::permissive, security::AuthMode::required})
    if (config.auth == security::mode_name(mode)) settings.mode = mode;
  settings.admin_token = config.admin_token;
  if (is_given(config, "auth_max_staleness_seconds"))
    settings.max_staleness = std::chrono::seconds(config.auth_max_staleness_seconds);
  settings.audit_directory = config.audit_dir;
  if (config.audit_output == "stdout") settings.audit_stream = print_audit_records;
  settings.audit_bytes_max = std::uint64_t{config.audit_max_mib} << 20;
  settings.audit_buckets = config.audit_buckets;
  settings.audit_key_names = config.audit_key_names;
  return settings;
}

}  // namespace ouro::server
