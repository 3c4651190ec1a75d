#include "runtime/idle_timeout.hpp"

#include <algorithm>

namespace ouro {

bool IdleTimeout::expired(const ConnectionProgress& progress) {
  const std::uint64_t delivered = std::min(progress.delivered, request_end_);
  since_delivered_ = delivered > delivered_ ? 0 : since_delivered_ + 1;
  since_received_ = progress.received > received_ ? 0 : since_received_ + 1;
  delivered_ = std::max(delivered_, delivered);
  received_ = std::max(received_, progress.received);

  if (since_delivered_ < samples_per_timeout) return false;
  if (since_delivered_ == samples_per_timeout) fence_ = progress.last_request;
  return since_received_ >= samples_per_timeout || progress.last_response > fence_;
}

}  // namespace ouro
