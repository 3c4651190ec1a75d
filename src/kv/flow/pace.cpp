#include "kv/flow/pace.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration window_time = 250ms;
constexpr Duration listening_time = 200ms;
constexpr Duration calming_time = 50ms;        // what was begun before is done by then
constexpr Duration round_time = 5s;            // from one listening to the next
constexpr std::size_t baseline_samples = 100;  // fewer have no p99
constexpr std::size_t window_most = 4096;
// A decision takes so many requests, or what there are within so long.
constexpr std::size_t requests_needed = 200;
constexpr Duration decide_within = 1s;
// Of all that is answered. Below it whole requests are too few to go by.
constexpr std::size_t whole_share = 16;
// What no client notices, whatever it is in relation.
constexpr Duration unnoticed = 50us;
// A node coordinates up to half of the writes that it stores. Those are not replicated to it, but
// it misses them too while it is down.
constexpr double missed_per_replicated = 2;

Duration time_for(std::size_t bytes, std::uint64_t rate) {
  return Duration(
      static_cast<Duration::rep>(static_cast<double>(bytes) * 1e9 / static_cast<double>(rate)));
}

/// What one in a hundred takes or exceeds.
Duration slowest(std::vector<Duration>& latencies) {
  const auto at = latencies.begin() + static_cast<std::ptrdiff_t>(latencies.size() * 99 / 100);
  std::ranges::nth_element(latencies, at);
  return *at;
}

}  // namespace

void Pace::limit(Limits limits) {
  if (limits.priority == BackgroundPriority::recovery || limits.least > limits.most)
    limits.least = limits.most;
  // Work that was charged at a lower limit must not delay what follows.
  if (limits.most > limits_.most) free_at_ = Instant();
  limits_ = limits;
  rate_ = std::clamp(rate_, limits_.least, limits_.most);
}

void Pace::set_wall(Instant now, WallTime wall) {
  const Duration in_round = std::chrono::microseconds(wall) % round_time;
  wall_ahead_ = (in_round + round_time - now.time_since_epoch() % round_time) % round_time;
}

void Pace::request(Instant now, Duration latency, Served what) {
  roll(now);
  ++asked_;
  if (window_ == Window::listening && now - latency < window_begun_ + calming_time) return;
  std::vector<Duration>& window = requests_[static_cast<std::size_t>(what)].window;
  // Beyond the bound a later one takes the place of an earlier one.
  if (window.size() < window_most)
    window.push_back(latency);
  else
    window[asked_ % window_most] = latency;
}

/// After a window with background work.
void Pace::Requests::compare(BackgroundPriority priority) {
  count += window.size();
  if (baseline == Duration()) return;
  const Duration margin = priority == BackgroundPriority::latency ? baseline / 5 : baseline;
  const Duration bar = baseline + std::max(margin, unnoticed);
  late += static_cast<std::size_t>(
      std::ranges::count_if(window, [bar](Duration latency) { return latency > bar; }));
}

/// After a window without.
void Pace::Requests::learn() {
  quiet.insert(quiet.end(), window.begin(), window.end());
  if (quiet.size() < baseline_samples) return;
  baseline = slowest(quiet);
  quiet.clear();
}

Instant Pace::admit(Instant now, std::size_t bytes) {
  roll(now);
  Instant turn = std::max(free_at_, now);
  if (window_ == Window::listening)
    turn = std::max(turn, window_end_);
  else
    window_ = Window::worked;
  free_at_ = turn + time_for(bytes, rate_);
  moved_ += bytes;
  admitted_ += bytes;
  return turn;
}

Instant Pace::turn_of(Instant now, std::uint64_t position) {
  roll(now);
  const Instant turn = std::max(now, free_at_ - time_for(admitted_ - position, rate_));
  if (window_ == Window::listening) return std::max(turn, window_end_);
  window_ = Window::worked;
  return turn;
}

void Pace::roll(Instant now) {
  if (now < window_end_) return;
  const double rate_before = static_cast<double>(rate_);
  judge(now);
  rate_ = std::clamp(std::max(rate_, catch_up_rate(now)), limits_.least, limits_.most);
  // The bytes that are not paid off yet take their time at the new rate.
  if (free_at_ > now)
    free_at_ = now + std::chrono::duration_cast<Duration>((free_at_ - now) * rate_before /
                                                          static_cast<double>(rate_));
  const Duration in_round = (now.time_since_epoch() + wall_ahead_) % round_time;
  // Where nobody is served there is nothing to listen to.
  const bool listen =
      window_ == Window::worked && asked_ > 0 && in_round < listening_time - calming_time;
  window_ = listen ? Window::listening : Window::free;
  window_begun_ = now;
  window_end_ = now + time_of_window(in_round);
  asked_ = replicated_ = 0;
  for (Requests& kind : requests_) kind.window.clear();
}

/// The last one before all listen is longer rather than too short to tell anything.
Duration Pace::time_of_window(Duration in_round) const {
  if (window_ == Window::listening) return listening_time - in_round;
  const Duration left = round_time - in_round;
  return left < 2 * window_time ? left : window_time;
}

/// The kinds to go by: each more would find something late by chance.
std::span<const Pace::Requests> Pace::telling() const {
  const std::span<const Requests> all(requests_), whole = all.first(2), parts = all.last(2);
  const std::size_t wholes = whole[0].count + whole[1].count;
  return wholes * whole_share >= wholes + parts[0].count + parts[1].count ? whole : parts;
}

/// The rate at which a replica makes up for a second of downtime in a second, if clients wrote then
/// as they did in the window that ends now.
std::uint64_t Pace::catch_up_rate(Instant now) const {
  if (limits_.priority == BackgroundPriority::latency) return 0;
  const std::chrono::duration<double> time = std::max(now - window_begun_, calming_time);
  return static_cast<std::uint64_t>(missed_per_replicated * static_cast<double>(replicated_) /
                                    time.count());
}

void Pace::judge(Instant now) {
  if (window_ != Window::worked) {
    for (Requests& kind : requests_) kind.learn();
    return;
  }
  for (Requests& kind : requests_) kind.compare(limits_.priority);
  worked_ += now - window_begun_;
  const std::span<const Requests> kinds = telling();
  const std::size_t count = kinds[0].count + kinds[1].count;
  if (count > 0 && count < requests_needed && worked_ < decide_within) return;
  // One more than one in a hundred may be late by chance.
  const bool harmful = std::ranges::any_of(
      kinds, [](const Requests& kind) { return kind.late > 1 + kind.count / 100; });
  // A rate that was hardly used tells nothing of a greater one (as RFC 7661 has it for TCP).
  const bool used = time_for(moved_, rate_) >= worked_ / 2 || free_at_ > now + window_time;
  if (harmful)
    rate_ -= rate_ / 4;
  else if (used)
    rate_ += rate_ / 8;
  for (Requests& kind : requests_) kind.count = kind.late = 0;
  worked_ = Duration();
  moved_ = 0;
}

}  // namespace ouro::kv
