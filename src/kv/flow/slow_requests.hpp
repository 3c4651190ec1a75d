// Which requests took longest?
#pragma once

#include "kv/flow/statistics.hpp"
#include "kv/journey.hpp"
#include "kv/request.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace ouro::kv {

/// One request, or one page of a stream, for /v1/slow and the log. It holds no values.
/// api/openapi.yaml describes the fields.
struct SlowRequest {
  WallTime at = 0;  ///< When it was answered.
  Operation operation = Operation::get;
  KeyName name;
  Duration time{};
  Ended ended = Ended::ok;
  unsigned status = 0;
  std::string method{}, route{}, action{}, index{};
  std::vector<std::string> fields{};
  std::uint64_t examined = 0, operations = 0, request_bytes = 0, response_bytes = 0;
  std::string address{}, user{}, user_agent{}, request_id{}, trace{};
  Journey stages{};

  /// Calls `visit(name, value)` for the optional fields that are set and reveal no stored data.
  void for_each_detail(const auto& visit) const {
    const auto if_set = [&visit]<class Value>(const char* label, const Value& value) {
      if (value != Value()) visit(label, value);
    };
    if_set("action", action);
    if_set("index", index);
    if_set("examined", examined);
    if (operations > 1) visit("operations", operations);
    if_set("request_bytes", request_bytes);
    if_set("response_bytes", response_bytes);
    if_set("address", address);
    if_set("user", user);
    if_set("user_agent", user_agent);
    if_set("trace", trace);
  }
};

/// Keeps the slowest of each of the last minutes: so there is always something to see, and a bad
/// minute is not pushed out by a worse one. For use on one loop.
class SlowRequests {
 public:
  static constexpr std::size_t per_minute = 32;
  static constexpr std::size_t minutes = 10;

  /// Whether a request that took so long is to be noted; costs one comparison.
  bool wants(Duration time) const { return time > bar_; }
  void note(SlowRequest request);
  /// To be called every minute.
  void next_minute();
  /// The newest minute first, and in it the slowest.
  std::vector<SlowRequest> list() const;

 private:
  std::deque<std::vector<SlowRequest>> minutes_{1};  // the present one first; each a heap
  Duration bar_{};
};

}  // namespace ouro::kv
