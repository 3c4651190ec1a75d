// usage: public_api NODE SECURITY_DIR EMPTY_DIR
//
// The node has the watched buckets `cpp` and `cpp-strong`, and SECURITY_DIR has clients/admin.crt.
#include "tests/compat/public_api/program.hpp"

#include <ouro/client.hpp>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <exception>
#include <memory>
#include <string>
#include <string_view>

namespace public_api {
namespace {

using namespace std::chrono_literals;

void use_certificate(const std::string& node, const std::string& security) {
  const sdk::ClientOptions options{.nodes = node,
                                   .token = "",
                                   .ca_file = security + "/ca.crt",
                                   .cert_file = security + "/clients/admin.crt",
                                   .key_file = security + "/clients/admin.key",
                                   .discover = true,
                                   .timeout = 120s,
                                   .attempt_timeout = 30s};
  const sdk::Client client = sdk::Client::open(options).value();
  use_eventual_buckets(client);
  use_strong_buckets(client);
  expect(client.nodes().at(0) == "https://" + node);
}

void use_token(const std::string& node, const std::string& security) {
  static_assert(sdk::LogLevel::debug < sdk::LogLevel::info &&
                sdk::LogLevel::info < sdk::LogLevel::warning);
  const auto logged = std::make_shared<std::atomic<int>>(0);
  const sdk::Logger log = [logged](sdk::LogLevel, std::string_view) { ++*logged; };
  const sdk::ClientOptions options{.nodes = node,
                                   .ca_file = security + "/ca.crt",
                                   .attempt_timeout = 30s,
                                   .token_file = security + "/admin.token",
                                   .log = log,
                                   .region = "default",
                                   .max_connections = 2,
                                   .routing = true};
  use_queries(sdk::Client::open(options).value().with_timeout(120s));
  expect(*logged > 0);
  use_warnings(options);
}

}  // namespace
}  // namespace public_api

int main(int argc, char** argv) try {
  public_api::expect(argc == 4);
  public_api::use_engine(argv[3]);
  public_api::use_files_and_lanes(std::string(argv[3]) + "/files");
  public_api::use_certificate(argv[1], argv[2]);
  public_api::use_token(argv[1], argv[2]);
  public_api::use_low_level_clients(argv[1], argv[2]);
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "failed: %s\n", error.what());
  return 1;
}
