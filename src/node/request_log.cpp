#include "node/request_log.hpp"

#include "base/log_value.hpp"

#include <spdlog/spdlog.h>

#include <string>
#include <utility>

namespace ouro::node {

void RequestLog::note(const kv::SlowRequest& request, Instant now) {
  if (now < next_) {
    ++left_out_;
    return;
  }
  next_ = now + interval;
  const std::uint64_t left_out = std::exchange(left_out_, 0);
  using Milliseconds = std::chrono::duration<double, std::milli>;
  // Keys and tested fields are left out, because the log is not redacted for its readers.
  std::string more = " bucket=" + log_value(request.name.bucket);
  request.for_each_detail([&more](const char* name, const auto& value) {
    more += fmt::format(" {}={}", name, log_value(fmt::to_string(value)));
  });
  for (const auto& [name, stage] : kv::journey_stages)
    if (request.stages.*stage > Duration())
      more += fmt::format(" {}_ms={:.1f}", name, Milliseconds(request.stages.*stage).count());
  if (left_out > 0) more += fmt::format(" others={}", left_out);
  spdlog::warn("msg={:?} method={} route={} status={} ms={:.1f} request={}{}",
               request.status >= 500 ? "request failed" : "slow request", request.method,
               request.route, request.status, Milliseconds(request.time).count(),
               request.request_id, more);
}

}  // namespace ouro::node
