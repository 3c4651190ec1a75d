// The settings of TLS, and when a node needs --insecure.
#include "server/tls/tls_settings.hpp"

#include "server/serve.hpp"
#include "tests/support/catch.hpp"

namespace ouro::server::tls_settings_test {
namespace {

Result<Config> settled(decltype(ServeCommand::settings) flags, bool files_exist = true) {
  ServeCommand command;
  command.settings = std::move(flags);
  return settle_config(
      command, std::nullopt, [](const std::string&) { return std::string(); },
      [files_exist](const std::string&) { return files_exist; });
}

TEST_CASE("security_dir fills the settings that were not given") {
  const Result<Config> config = settled({{"security_dir", "/s"}, {"client_ca_file", "/users.crt"}});
  REQUIRE(config.has_value());
  CHECK(config->tls_key_file == "/s/node.key");
  CHECK(config->client_ca_file == "/users.crt");
  CHECK(config->peer_san == "ouro://node/*");
  CHECK(config->encryption_key_file == "/s/master.key");
  CHECK(config->admin_token_file == "/s/admin.token");
  CHECK(settled({{"security_dir", "/s"}}, false)->admin_token_file.empty());
  CHECK(settled({{"security_dir", "/s"}, {"peer_ca_file", "/nodes.crt"}})->peer_san.empty());
  CHECK(settled({{"security_dir", "/s"}, {"encryption_key_command", "kms"}})
            ->encryption_key_file.empty());
}

TEST_CASE("a reachable address needs --insecure unless TLS and authentication are required") {
  for (const std::string http : {"off", "optional", "required"})
    for (const std::string peer : {"off", "optional", "auto"})
      for (const std::string auth : {"off", "permissive", "required"}) {
        CAPTURE(http, peer, auth);
        decltype(ServeCommand::settings) flags{
            {"security_dir", "/s"}, {"http_tls", http}, {"peer_tls", peer}, {"auth", auth}};
        CHECK(settled(flags).has_value());
        flags["bind"] = "10.0.0.1";
        CHECK(settled(flags).has_value() ==
              (http == "required" && peer == "auto" && auth == "required"));
        flags["insecure"] = "true";
        CHECK(settled(flags).has_value());
      }
}

TEST_CASE("a TLS setting that lacks its companions is an error") {
  for (const char* file : {"tls_cert_file", "tls_key_file", "client_ca_file", "peer_ca_file",
                           "peer_san", "peer_cert_file", "peer_key_file"}) {
    CAPTURE(file);
    CHECK_FALSE(settled({{file, "x"}}).has_value());
  }
  CHECK_FALSE(settled({{"http_tls", "required"}}).has_value());
  CHECK_FALSE(settled({{"peer_tls", "optional"}}).has_value());
  const Result<Config> https = settled({{"tls_cert_file", "c"}, {"tls_key_file", "k"}});
  REQUIRE(https.has_value());
  CHECK(http_tls_mode(*https) == TlsMode::required);
  CHECK(peer_tls_mode(*https) == TlsMode::off);
}

}  // namespace
}  // namespace ouro::server::tls_settings_test
