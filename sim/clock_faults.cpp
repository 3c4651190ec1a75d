#include "sim/clock_faults.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <numeric>

namespace ouro::sim {

using namespace std::chrono_literals;

ClockFaults::ClockFaults(Scheduler& scheduler, std::vector<WallClock*> clocks, std::uint64_t seed)
    : scheduler_(scheduler),
      clocks_(std::move(clocks)),
      random_(seed),
      life_(scheduler.new_life()) {
  after(draw(0s, 20s), &ClockFaults::begin_error);
}

ClockFaults::~ClockFaults() {
  if (!scheduler_.is_dead(life_)) scheduler_.kill(life_);
}

void ClockFaults::heal() {
  if (scheduler_.is_dead(life_)) return;
  scheduler_.kill(life_);
  set_right();
}

Duration ClockFaults::draw(Duration least, Duration most) {
  return least + Duration(random_.below(static_cast<std::uint64_t>((most - least).count()) + 1));
}

Duration ClockFaults::draw_step() {
  constexpr std::array<Duration, 6> scales{2s, 1min, 1h, 24h, 365 * 24h, 3650 * 24h};
  const std::size_t scale = random_.below(scales.size() - 1);
  const Duration size = draw(scales[scale], scales[scale + 1]);
  return random_.one_in(3) ? -size : size;
}

void ClockFaults::after(Duration time, void (ClockFaults::*action)()) {
  scheduler_.add(life_, scheduler_.now() + time,
                 Scheduler::Handler([this, action] { (this->*action)(); }));
}

void ClockFaults::begin_error() {
  const std::size_t count = random_.one_in(3) ? clocks_.size() : 1 + random_.below(clocks_.size());
  const bool same_step = random_.one_in(2);
  std::vector<std::size_t> order(clocks_.size());
  std::iota(order.begin(), order.end(), 0);
  Duration step = draw_step();
  std::string what = "clock step";
  for (std::size_t i = 0; i < count; ++i) {
    std::swap(order[i], order[i + random_.below(order.size() - i)]);
    clocks_[order[i]]->jump(step);
    steps_.emplace_back(clocks_[order[i]], step);
    what += " " + std::to_string(order[i] + 1) + ":" + std::to_string(step / 1s) + "s";
    if (!same_step) step = draw_step();
  }
  note(what);
  const Duration longest = 2 * count < clocks_.size() ? Duration(4min) : Duration(119s);
  after(draw(100ms, random_.one_in(3) ? longest : Duration(10s)), &ClockFaults::end_error);
}

void ClockFaults::end_error() {
  set_right();
  // Errors that follow each other faster than nodes can look count as one.
  after(draw(10s, 40s), &ClockFaults::begin_error);
}

void ClockFaults::set_right() {
  if (!steps_.empty()) note("clocks set right");
  for (const auto& [clock, step] : std::exchange(steps_, {})) clock->jump(-step);
}

void ClockFaults::note(const std::string& what) {
  log_.push_back(std::to_string(scheduler_.now().time_since_epoch() / 1ms) + " ms " + what);
}

}  // namespace ouro::sim
