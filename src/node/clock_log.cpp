#include "node/clock_log.hpp"

#include "base/log_value.hpp"

#include <fmt/format.h>

#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

/// A skew is logged from this size on, and ends within the tolerance, so that it does not flap.
constexpr kv::ClockOffset logged_skew = 2 * kv::clock_tolerance;

/// A shorter disagreement only means that some replies have yet to arrive.
constexpr Duration logged_split = std::chrono::seconds(3);

std::string signed_seconds(kv::ClockOffset offset) {
  return fmt::format("{:+.1f}", std::chrono::duration<double>(offset).count());
}

}  // namespace

ClockLog::ClockLog(Sink sink, NameOf name_of)
    : sink_(std::move(sink)), name_of_(std::move(name_of)) {}

void ClockLog::stepped(kv::ClockOffset step, Instant now) {
  stepped_at_ = now;
  sink_(true,
        "msg=\"clock step: this node's wall clock jumped; nothing is dropped by the new time "
        "until it has been steady for two minutes\" seconds=" +
            signed_seconds(step));
}

void ClockLog::compared(const kv::ClockComparison& clocks, Instant now) {
  if (stepped_at_ && now - *stepped_at_ >= kv::clock_error_max) {
    stepped_at_.reset();
    sink_(false,
          "msg=\"clock step ended: this node's wall clock has been steady for two minutes\"");
  }
  log_skews(clocks);
  log_majority(clocks, now);
}

void ClockLog::log_skews(const kv::ClockComparison& clocks) {
  for (const auto& [node, skew] : clocks.skews) {
    const kv::ClockOffset size = std::chrono::abs(skew);
    if (size > logged_skew && skewed_.insert(node).second)
      sink_(true, fmt::format("msg=\"clock skew: a node's clock differs from the majority's time, "
                              "which is used instead; check its time synchronization\" node={} "
                              "seconds={}",
                              log_value(name_of_(node)), signed_seconds(skew)));
    if (clocks.agreed && size < kv::clock_tolerance && skewed_.erase(node) > 0)
      sink_(false, "msg=\"clock skew ended\" node=" + log_value(name_of_(node)));
  }
}

void ClockLog::log_majority(const kv::ClockComparison& clocks, Instant now) {
  if (clocks.majority_heard && clocks.spread > logged_skew)
    split_since_ = split_since_.value_or(now);
  else
    split_since_.reset();
  if (split_since_ && now - *split_since_ >= logged_split && !std::exchange(split_logged_, true))
    sink_(true,
          "msg=\"clock skew: the members' clocks disagree and no majority decides; values may "
          "outlive their TTL; check time synchronization on all nodes\" seconds=" +
              signed_seconds(clocks.spread));
  if (clocks.agreed && std::exchange(split_logged_, false))
    sink_(false, "msg=\"clock skew ended: a majority of the clocks agrees again\"");

  if (clocks.majority_heard) {
    minority_since_.reset();
    if (std::exchange(minority_logged_, false))
      sink_(false, "msg=\"a majority of the members' clocks can be read again\"");
    return;
  }
  if (!minority_since_) minority_since_ = now;
  if (now - *minority_since_ >= kv::clock_error_max && !std::exchange(minority_logged_, true))
    sink_(true,
          "msg=\"cannot read a majority of the members' clocks: expired values are hidden but "
          "keep their disk space; start or remove the members that are down\"");
}

}  // namespace ouro::node
