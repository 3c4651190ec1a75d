// How workloads reach a cluster. The simulator and real processes each implement it.
#pragma once

#include "runtime/clock.hpp"
#include "runtime/task.hpp"
#include "tests/consistency/history.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ouro::consistency {

struct RestRequest {
  RestRequest(std::string request_method, std::string request_target, std::string request_body = "")
      : method(std::move(request_method)),
        target(std::move(request_target)),
        body(std::move(request_body)) {}

  std::string method;
  std::string target;
  std::string body;
  std::vector<std::pair<std::string, std::string>> fields;
  Duration timeout = std::chrono::seconds(5);  ///< When the client stops waiting.
};

struct RestResponse {
  unsigned status = 0;    ///< 0: there was no response.
  bool delivered = true;  ///< False: no node received the request.
  std::string body{};
  std::string etag{};      ///< Without quotes.
  std::string expires{};   ///< Ouro-Expires.
  std::string warnings{};  ///< All Ouro-Warning fields.

  // Set by RestClient. `applied` stands for every response below 500.
  Outcome outcome = Outcome::unknown;
  Interval interval{};
};

/// Used from one executor.
class Transport {
 public:
  virtual ~Transport() = default;

  /// Sends to the node with the number `node` modulo the number of nodes.
  virtual Task<RestResponse> send(std::uint64_t node, RestRequest request) = 0;
  virtual Task<void> delay(Duration time) = 0;
  /// True monotonic time, whatever the clocks of the nodes say.
  virtual Duration elapsed() const = 0;
};

}  // namespace ouro::consistency
