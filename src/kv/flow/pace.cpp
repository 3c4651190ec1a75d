#include "kv/flow/pace.hpp"

#include <algorithm>
#include <cmath>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration window_time = 250ms;
constexpr Duration listening_time = 200ms;
constexpr Duration calming_time = 50ms;  // what was begun before is done by then
constexpr Duration round_time = 5s;      // from one listening to the next
// Of which the slowest in a hundred are told: fewer say nothing of them, more are old.
constexpr std::size_t quiet_least = 50, quiet_enough = 512, quiet_most = 4096;
constexpr Duration quiet_time = 60s;
constexpr std::size_t window_most = 4096;
// A decision takes so many requests, or what there are within so long.
constexpr std::size_t requests_needed = 200;
constexpr Duration decide_within = 1s;
// Of all that is answered. Below it whole requests are too few to go by.
constexpr std::size_t whole_share = 16;
// What no client notices, whatever it is in relation.
constexpr Duration unnoticed = 50us;

Duration time_for(std::size_t bytes, std::uint64_t rate) {
  return Duration(
      static_cast<Duration::rep>(static_cast<double>(bytes) * 1e9 / static_cast<double>(rate)));
}

// One in a hundred takes longer than the slowest in a hundred, which few have told: so some more.
constexpr double late_share = 0.0125;
// What the rate gains in a decision while as many are late as may be.
constexpr double growth = 1.0 / 16;

/// What one in a hundred takes or exceeds.
Duration slowest(std::vector<Duration> latencies) {
  const auto at = latencies.begin() + static_cast<std::ptrdiff_t>(latencies.size() * 99 / 100);
  std::ranges::nth_element(latencies, at);
  return *at;
}

}  // namespace

Pace::Pace(Limits limits)
    : limits_{std::min(limits.least, limits.most), limits.most}, rate_(limits_.least) {}

void Pace::set_wall(Instant now, WallTime wall) {
  const Duration in_round = std::chrono::microseconds(wall) % round_time;
  wall_ahead_ = (in_round + round_time - now.time_since_epoch() % round_time) % round_time;
}

void Pace::request(Instant now, Duration latency, Served what) {
  roll(now);
  ++asked_;
  idle_at_ = now + window_time;
  if (window_ == Window::listening && now - latency < window_begun_ + calming_time) return;
  std::vector<Duration>& window = requests_[static_cast<std::size_t>(what)].window;
  // Beyond the bound a later one takes the place of an earlier one.
  if (window.size() < window_most)
    window.push_back(latency);
  else
    window[asked_ % window_most] = latency;
}

/// After a window with background work.
void Pace::Requests::compare() {
  count += window.size();
  late += static_cast<std::size_t>(
      std::ranges::count_if(window, [this](Duration latency) { return latency > bar; }));
}

double Pace::Requests::excess() const {
  const double expected = static_cast<double>(count) * late_share;
  return (static_cast<double>(late) - expected) / std::sqrt(1 + expected);
}

/// The oldest so many.
void Pace::Requests::forget(std::size_t samples) {
  quiet.erase(quiet.begin(), quiet.begin() + static_cast<std::ptrdiff_t>(samples));
  quiet_since.erase(quiet_since.begin(),
                    quiet_since.begin() + static_cast<std::ptrdiff_t>(samples));
}

/// After a window without.
void Pace::Requests::learn(Instant now) {
  // When a flood of requests is over, what they took in it must be forgotten at once.
  const bool telling = window.size() >= quiet_least / 2 && !quiet.empty();
  if (telling && slowest(window) <= slowest(quiet) / 2) forget(quiet.size());
  quiet.insert(quiet.end(), window.begin(), window.end());
  quiet_since.resize(quiet.size(), now);
  const auto old = std::ranges::upper_bound(quiet_since, now - quiet_time) - quiet_since.begin();
  const std::size_t spare = quiet.size() - std::min(quiet.size(), quiet_enough);
  forget(std::max(std::min(static_cast<std::size_t>(old), spare),
                  quiet.size() - std::min(quiet.size(), quiet_most)));
  if (quiet.size() < quiet_least) return;
  const Duration usual = slowest(quiet);
  bar = usual + std::max(usual / 20, unnoticed);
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
  return turn;
}

Instant Pace::admit_scan(Instant now, std::size_t bytes, Instant latest) {
  if (now >= idle_at_) return now;
  return free_at_ > latest ? latest : std::min(admit(now, bytes), latest);
}

void Pace::roll(Instant now) {
  if (now < window_end_) return;
  judge(now);
  const Duration in_round = (now.time_since_epoch() + wall_ahead_) % round_time;
  // Where nobody is served there is nothing to listen to.
  const bool listen =
      window_ == Window::worked && asked_ > 0 && in_round < listening_time - calming_time;
  window_ = listen ? Window::listening : Window::free;
  window_begun_ = now;
  window_end_ = now + time_of_window(in_round);
  asked_ = 0;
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

void Pace::judge(Instant now) {
  if (window_ != Window::worked) {
    for (Requests& kind : requests_) kind.learn(now);
    return;
  }
  for (Requests& kind : requests_) kind.compare();
  worked_ += now - window_begun_;
  const std::span<const Requests> kinds = telling();
  const std::size_t count = kinds[0].count + kinds[1].count;
  if (count > 0 && count < requests_needed && worked_ < decide_within) return;
  // Steps that go with how many were late end where as many are as may be, and need not tell chance
  // from harm in every moment (stochastic approximation: Robbins and Monro 1951).
  double excess = -1;
  for (const Requests& kind : kinds)
    if (kind.count > 0) excess = std::max(excess, kind.excess());
  const double change = std::clamp(growth - excess / 4, -0.5, 0.125);
  // A rate that was hardly used tells nothing of a greater one (as RFC 7661 has it for TCP).
  const bool used = time_for(moved_, rate_) >= worked_ / 2;
  if (change < 0 || used)
    rate_ = std::clamp(static_cast<std::uint64_t>(static_cast<double>(rate_) * (1 + change)),
                       limits_.least, limits_.most);
  for (Requests& kind : requests_) kind.count = kind.late = 0;
  worked_ = Duration();
  moved_ = 0;
}

}  // namespace ouro::kv
