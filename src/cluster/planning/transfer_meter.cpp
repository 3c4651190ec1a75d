#include "cluster/planning/transfer_meter.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::cluster {
namespace {

/// Long enough to average over the throttle's oscillation and over compactions.
constexpr Duration meter_window = std::chrono::seconds(30);
/// On a narrow link chunks are rare, and the window grows to hold this many.
constexpr std::size_t meter_steps_min = 8;
/// A stall is a silence of `stall_time`, and of `stall_gaps` times the longest recent one.
constexpr Duration stall_time = std::chrono::seconds(10);
constexpr int stall_gaps = 2;

}  // namespace

void TransferMeter::sample(Instant now, const State& state, NodeId self,
                           const std::vector<Fetch>& fetches) {
  if (!state.change) {
    if (change_ != 0) *this = TransferMeter();
    sampled_ = now;
    return;
  }
  const Change& change = *state.change;
  if (change.id != change_) start(now, change);
  check(arcs_.size() == change.arcs.size());

  ArcFractions gained;
  bool got_bytes = false;
  for (const Fetch& fetch : fetches) {
    check(fetch.arc < arcs_.size());
    if (change.arcs[fetch.arc].covered.contains(self)) continue;
    got_bytes |= fetch.bytes > std::exchange(arcs_[fetch.arc].bytes, fetch.bytes);
    // A retry reports 0 until it knows where it resumes.
    if (fetch.fraction > 0) advance(fetch.arc, std::min(fetch.fraction, 1.0), gained);
  }
  // Small arcs come and go between two samples.
  for (ring::Arc arc = 0; arc < arcs_.size(); ++arc)
    if (change.arcs[arc].covered.contains(self)) advance(arc, 1, gained);

  const Duration passed = now - std::exchange(sampled_, now);
  const bool progressed = got_bytes || !gained.empty();
  if (progressed || !fetches.empty()) since_step_ += passed;
  if (progressed) add_step(std::move(gained));
}

void TransferMeter::start(Instant now, const Change& change) {
  // A node that has seen the change begin has nothing of it from an earlier boot.
  const bool restarted = sampled_ == Instant{};
  *this = TransferMeter();
  change_ = change.id;
  sampled_ = stepped_ = now;
  for (const ArcMove& move : change.arcs)
    arcs_.push_back({.may_resume = restarted && move.session != 0});
}

void TransferMeter::advance(ring::Arc arc, double fraction, ArcFractions& gained) {
  Position& position = arcs_[arc];
  const double gain = fraction - std::exchange(position.fraction, fraction);
  const bool may_resume = std::exchange(position.may_resume, false);
  if (gain > 0) gained[arc] = may_resume ? 0 : gain;
}

void TransferMeter::add_step(ArcFractions gained) {
  stepped_ = sampled_;
  steps_took_ += since_step_;
  steps_.push_back({std::exchange(since_step_, {}), std::move(gained)});
  while (steps_.size() > meter_steps_min && steps_took_ > meter_window) {
    steps_took_ -= steps_.front().took;
    steps_.pop_front();
  }
}

ReceiverProgress TransferMeter::progress() const {
  ReceiverProgress progress{.change = change_, .window = steps_took_ + since_step_};
  for (ring::Arc arc = 0; arc < arcs_.size(); ++arc)
    if (arcs_[arc].fraction > 0) progress.received[arc] = arcs_[arc].fraction;
  Duration stall_timeout = stall_time;
  for (const Step& step : steps_) {
    stall_timeout = std::max(stall_timeout, stall_gaps * step.took);
    for (const auto& [arc, gain] : step.gained)
      progress.gained[arc] = std::min(progress.gained[arc] + gain, 1.0);
  }
  if (since_step_ >= stall_timeout)
    progress.status = ReceiverStatus::stalled;
  else if (sampled_ - stepped_ >= stall_timeout)
    progress.status = ReceiverStatus::waiting;
  return progress;
}

}  // namespace ouro::cluster
