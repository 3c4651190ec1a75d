// Reaches the cluster and the fault proxy that cpp_client_test.py names in the environment.
#pragma once

#include "net/http/http_client.hpp"

#include <ouro/client.hpp>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <stdexcept>
#include <string>

namespace ouro::sdk::sdk_fixture {

inline std::string setting(const std::string& variable) {
  const char* const value = std::getenv(("SDK_" + variable).c_str());
  if (value == nullptr) throw std::runtime_error("run this through cpp_client_test.py");
  return value;
}

/// A request to the proxy, past the client under test.
inline std::string raw(const std::string& method, const std::string& target,
                       const std::string& body = "") {
  net::HttpClientRequest request;
  request.method = method;
  request.port = static_cast<std::uint16_t>(std::stoi(setting("PROXY_PORT")));
  request.target = target;
  request.fields = {{"Authorization", "Bearer " + setting("TOKEN")}};
  request.body = body;
  request.timeout = std::chrono::seconds(120);
  const Result<net::HttpClientResponse> response = net::fetch(request);
  if (!response || response->status >= 300) throw std::runtime_error(target + " failed");
  return response->body;
}

inline void script(const std::string& actions, const std::string& only = "") {
  raw("POST", "/control/script", actions + "\n" + only);
}

inline std::string seen() { return raw("POST", "/control/seen"); }

inline ClientOptions direct_options() {
  return {.nodes = setting("SEED"), .token = setting("TOKEN"), .ca_file = setting("CA")};
}

inline Bucket direct(const std::string& bucket) {
  return Client::open(direct_options()).value().bucket(bucket);
}

inline Bucket proxied(const std::string& bucket,
                      std::chrono::milliseconds timeout = std::chrono::seconds(30),
                      bool discover = false) {
  ClientOptions options = direct_options();
  options.nodes = "http://127.0.0.1:" + setting("PROXY_PORT");
  options.timeout = timeout;
  options.discover = discover;
  options.routing = false;  // which would bypass the proxy
  script("pass*");
  return Client::open(options).value().bucket(bucket);
}

/// "ok", "not applied: CODE" or "outcome unknown: CODE"
template <class T>
std::string verdict(const Outcome<T>& outcome) {
  if (outcome) return "ok";
  return (outcome.error().outcome_unknown() ? "outcome unknown: " : "not applied: ") +
         outcome.error().code;
}

}  // namespace ouro::sdk::sdk_fixture
