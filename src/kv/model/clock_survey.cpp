#include "kv/model/clock_survey.hpp"

#include <algorithm>
#include <functional>

namespace ouro::kv {
namespace {

constexpr std::size_t probes_per_second = 16;
/// Two estimates of the same time can be this far apart, because each may be off by the tolerance.
constexpr ClockOffset estimate_jitter = 2 * clock_tolerance;

}  // namespace

void ClockSurvey::set_peers(const std::vector<NodeId>& peers) {
  std::erase_if(peers_, [&peers](const auto& peer) {
    return std::ranges::find(peers, peer.first) == peers.end();
  });
  for (const NodeId peer : peers) peers_.try_emplace(peer);
}

Duration ClockSurvey::probe_interval() const {
  return std::chrono::seconds(1 + static_cast<std::int64_t>(peers_.size() / probes_per_second));
}

Duration ClockSurvey::lifetime() const { return probe_interval() + 2 * round_trip_max; }

// The oldest reading in the window may be a lifetime younger than the window's start, and the
// newest may have been taken a round trip before it arrived. They still span clock_error_max.
Duration ClockSurvey::window() const { return clock_error_max + lifetime() + round_trip_max; }

void ClockSurvey::record(std::optional<History>& history, WallTime wall, Instant sent,
                         Instant now) const {
  // Two short errors with an unobserved gap between them would pass for one steady time.
  if (!history || now - history->newest.at > lifetime()) history = History{now};
  const ClockOffset low = clock_offset(wall, now);
  history->sent = sent;
  history->error = std::chrono::duration_cast<ClockOffset>(now - sent) / 2;
  history->newest = {now, low + history->error};
  std::deque<Reading>& lows = history->lows;
  while (!lows.empty() && lows.back().offset >= low) lows.pop_back();
  lows.push_back({now, low});
  while (now - lows.front().at > window()) lows.pop_front();
}

std::optional<ClockOffset> ClockSurvey::read_local(WallTime wall, Instant now) {
  const ClockOffset step = local_ ? clock_offset(wall, now) - local_->newest.offset : ClockOffset();
  record(local_, wall, now, now);
  if (std::chrono::abs(step) <= clock_tolerance) return std::nullopt;
  stepped_at_ = now;
  local_confirmed_ = false;
  return step;
}

void ClockSurvey::read_peer(NodeId peer, WallTime wall, Instant sent, Instant now) {
  // Stamps end in the year 2540. The bound also keeps sums of offsets from overflowing.
  constexpr WallTime wall_max = WallTime{1} << 54;
  const auto found = peers_.find(peer);
  if (found != peers_.end() && now - sent <= round_trip_max)
    record(found->second, std::min(wall, wall_max), sent, now);
}

bool ClockSurvey::is_current(const std::optional<History>& history, Instant now) const {
  return history && history->sent >= stepped_at_ && now - history->newest.at <= lifetime();
}

bool ClockSurvey::has_heard(NodeId peer, Instant now) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && is_current(found->second, now);
}

ClockSurvey::Bounds ClockSurvey::bounds(Instant now) const {
  std::vector<ClockOffset> clocks{ClockOffset()};
  for (const auto& [node, history] : peers_) {
    if (!is_current(history, now)) continue;
    const ClockOffset ahead = history->newest.offset - local_->newest.offset;
    // The local clock is the more precise one, so it stands for all that may be equal to it.
    const bool equal = std::chrono::abs(ahead) <= clock_tolerance + history->error;
    clocks.push_back(equal ? ClockOffset() : ahead);
  }
  std::ranges::sort(clocks);
  const std::size_t votes = std::min(majority(), clocks.size());
  return {votes == majority(), clocks[clocks.size() - votes], clocks[votes - 1]};
}

std::optional<ClockOffset> ClockSurvey::steady_offset(Instant now) const {
  const auto is_observed = [&](const std::optional<History>& history) {
    return history && now - history->newest.at <= lifetime() &&
           history->newest.at - history->since >= window();
  };
  if (!is_observed(local_)) return std::nullopt;
  const ClockOffset local = local_->lows.front().offset;
  std::vector<ClockOffset> lows{local};
  for (const auto& [node, history] : peers_)
    if (is_observed(history)) lows.push_back(history->lows.front().offset);
  if (lows.size() < majority()) return std::nullopt;
  std::ranges::sort(lows, std::greater());
  return std::min(local, lows[majority() - 1]);
}

void ClockSurvey::track_agreement(ClockOffset agreed, Instant now) {
  const bool continues = agreement_ && now - agreement_->at <= lifetime() &&
                         std::chrono::abs(agreed - agreement_->offset) <= estimate_jitter;
  if (!continues) agreement_since_ = now;
  agreement_ = Reading{now, agreed};
  if (now - agreement_since_ >= window()) reference_ = agreement_;
}

TimeEstimate ClockSurvey::estimate(Instant now) {
  const ClockOffset local = local_->newest.offset;
  const Bounds found = bounds(now);
  if (found.agreed()) track_agreement(local + found.high, now);
  TimeEstimate result{now, local, found.low, found.high, steady_offset(now)};
  if (found.agreed() && found.high == ClockOffset()) local_confirmed_ = true;
  if (!reference_) {
    // The majority has moved away from a clock that did not: either may be right.
    if (local_confirmed_) result.to_latest = std::max(found.high, ClockOffset());
    return result;
  }
  // The last steady time may still be the true one: on a node that hears no majority, and after a
  // majority was set back, until its new time is steady as well.
  const ClockOffset reference = reference_->offset - local;
  const bool superseded = found.majority_heard && now - reference_->at > window() + lifetime();
  if (!superseded && reference > found.high + estimate_jitter) result.to_latest = reference;
  if (!found.majority_heard && reference < found.low - estimate_jitter)
    result.to_earliest = reference;
  return result;
}

ClockComparison ClockSurvey::compare(Instant now) const {
  const Bounds found = bounds(now);
  ClockComparison result{found.majority_heard, found.agreed(), found.high - found.low};
  if (!found.majority_heard) return result;
  const auto skew = [&](const History& history) {
    const ClockOffset ahead = history.newest.offset - local_->newest.offset;
    return ahead - std::clamp(ahead, found.low - history.error, found.high + history.error);
  };
  result.skews[self_] = skew(*local_);
  for (const auto& [node, history] : peers_)
    if (is_current(history, now)) result.skews[node] = skew(*history);
  return result;
}

std::map<NodeId, Duration> ClockSurvey::peer_offsets(Instant now) const {
  // A Duration spans 292 years, and a wrong clock may be further off.
  constexpr auto offset_max = std::chrono::duration_cast<ClockOffset>(Duration::max());
  std::map<NodeId, Duration> offsets;
  for (const auto& [node, history] : peers_)
    if (is_current(history, now))
      offsets[node] =
          std::clamp(history->newest.offset - local_->newest.offset, -offset_max, offset_max);
  return offsets;
}

WallTime commit_time(const TimeSpan& time, ClockOffset reference) {
  if (reference == ClockSurvey::no_reference || time.steady == 0) return time.earliest;
  // The reference is not renewed while the clocks disagree, so the span bounds it.
  const ClockOffset ahead = std::max(ClockOffset(), reference - clock_offset(time.steady, time.at));
  return std::min(time.latest, time.steady + static_cast<WallTime>(ahead.count()));
}

}  // namespace ouro::kv
