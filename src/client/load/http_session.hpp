// A benchmark's requests to an Ouro node.
#pragma once

#include "client/load/session.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <string_view>

namespace ouro::client {

/// "user0000000042": keys of a benchmark sort as their numbers do.
std::string load_key(std::uint64_t number);

struct HttpSessionOptions {
  std::string host{};  ///< For the Host field.
  std::string bucket = "bench";
  std::string query{};  ///< Of each request for a key, such as "w=3"; may be empty.
  std::string value{};  ///< Of each write.
  std::string token{};  ///< Bearer token of each request; may be empty.
  /// If set, it replaces `token`. Each session calls it once a second.
  std::function<std::string()> current_token{};
  /// If set, it changes `value` before each write.
  std::function<void(std::string&)> renew_value{};
};

/// Reads and writes by /v1/kv. A read is answered well also if the key does not exist, or has
/// siblings: two connections may write it at the same moment through two nodes.
class HttpSession final : public Session {
 public:
  explicit HttpSession(HttpSessionOptions options);

  void ask(const Operation& operation, std::string& out) override;
  Taken take(std::string_view in, std::string& out) override;

 private:
  void use_token(const std::string& token);
  void follow_token();
  void get(std::string& out) const;
  void put(std::string& out);

  HttpSessionOptions options_;
  std::string common_head_;  // from the protocol version to the last field that all requests have
  std::chrono::steady_clock::time_point next_token_check_{};
  std::string key_;
  bool reads_ = false;        // one key, which may be missing
  bool writes_next_ = false;  // the operation is a read-modify-write whose read was asked
};

/// How far an HTTP/1.1 response goes that `in` begins with.
struct HttpExtent {
  std::size_t bytes = 0;  ///< 0: not all of it is there.
  unsigned status = 0;
  bool closes = false;
  bool broken = false;
};
HttpExtent http_extent(std::string_view in);

}  // namespace ouro::client
