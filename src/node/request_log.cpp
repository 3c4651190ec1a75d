#include "node/request_log.hpp"

#include <spdlog/spdlog.h>

#include <string>
#include <utility>

namespace ouro::node {

void RequestLog::note(const api::Trouble& trouble, Instant now) {
  if (now < next_) {
    ++left_out_;
    return;
  }
  next_ = now + interval;
  const std::uint64_t left_out = std::exchange(left_out_, 0);
  std::string more;
  if (!trouble.trace.empty()) more += fmt::format(" trace={}", trouble.trace);
  if (left_out > 0) more += fmt::format(" others={}", left_out);
  spdlog::warn("msg={:?} method={} route={} status={} ms={:.1f} request={}{}",
               trouble.status >= 500 ? "request failed" : "slow request", trouble.method,
               trouble.route, trouble.status,
               std::chrono::duration<double, std::milli>(trouble.taken).count(), trouble.request_id,
               more);
}

}  // namespace ouro::node
