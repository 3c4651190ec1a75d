// What a client needs to verify a node and to authenticate to it.
#pragma once

#include <functional>
#include <string>

namespace ouro::client {

/// The files are PEM, and are used for https endpoints only.
struct Credentials {
  std::string ca_file{};    ///< The only CAs to trust. Empty: the system's.
  std::string cert_file{};  ///< A client certificate, followed by its chain. May be empty.
  std::string key_file{};   ///< Its private key. Empty: the key is in `cert_file`.
  std::string token{};      ///< Sent as a bearer token to the client's own endpoints. May be empty.
  /// If set, Client sends what this returns instead of `token`. It is called for each request, on
  /// any thread.
  std::function<std::string()> current_token{};
};

}  // namespace ouro::client
