#include "kv/flow/value_throttle.hpp"

#include "base/check.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::kv {
namespace {

constexpr Duration wait_without_deadline = std::chrono::seconds(10);
constexpr Duration pressure_poll_interval = std::chrono::milliseconds(5);
constexpr std::size_t small_group = std::size_t{256} << 10;
constexpr unsigned pressure_pacing = 500;
constexpr unsigned pressure_rejecting = 1000;
/// Bytes per second halfway between those two.
constexpr double midway_rate = 12 << 20;
/// What a write adds to the memtables besides its value: its key, and rows in other tables.
constexpr std::size_t write_overhead = 256;

bool is_large(const WriteDemand& demand) {
  return demand.largest > ValueThrottle::small_value || demand.bytes > small_group;
}

bool is_few_small_writes(const WriteDemand& demand) {
  constexpr std::size_t few = 16;
  return demand.bytes <= ValueThrottle::small_value && demand.writes <= few;
}

bool is_paced(unsigned backlog) {
  return backlog > pressure_pacing && backlog < pressure_rejecting;
}

/// Queues `delay` behind `turn`, and returns when it ends. The queue never reaches beyond `latest`,
/// so overload leaves no debt.
Instant take_turn(std::atomic<Instant>& turn, Instant now, Duration delay, Instant latest) {
  Instant before = turn.load(), own;
  do own = std::min(std::max(before, now) + delay, latest);
  while (own > before && !turn.compare_exchange_weak(before, own));
  return own;
}

}  // namespace

Duration pacing_delay(unsigned permille, std::size_t bytes) {
  check(permille < pressure_rejecting);
  if (permille <= pressure_pacing) return {};
  const double rate = midway_rate * (pressure_rejecting - permille) / (permille - pressure_pacing);
  return std::chrono::duration_cast<Duration>(
      std::chrono::duration<double>(static_cast<double>(bytes) / rate));
}

// Only a backlog clears by waiting. A full disk or a failed flush is reported at once.
unsigned backlog_of(const engine::Pressure& pressure) {
  const bool clears = pressure.reason == "memtables" || pressure.reason == "level 0" ||
                      pressure.reason == "value garbage";
  return clears ? pressure.permille : 0;
}

void BatchPacer::observe(const engine::Pressure& pressure) {
  backlog_ = backlog_of(pressure);
  if (backlog_ <= pressure_pacing) resumes_ = Instant::min();
}

void BatchPacer::committed(Instant now, std::size_t bytes) {
  if (is_paced(backlog_))
    resumes_ = take_turn(*turn_, now, pacing_delay(backlog_, bytes), now + pause_max);
}

// A few small writes that the engine rejects are better off at another replica.
bool ValueThrottle::applies_to(const WriteDemand& demand) const {
  if (is_large(demand)) return true;
  const unsigned permille = backlog();
  return is_paced(permille) || (permille >= pressure_rejecting && !is_few_small_writes(demand));
}

Task<Semaphore::Permit> ValueThrottle::admit_write(Clock& clock, WriteDemand demand) const {
  const Instant start = clock.now();
  const Instant until =
      demand.deadline == Instant::max() ? start + wait_without_deadline : demand.deadline;
  if (const unsigned permille = backlog(); is_paced(permille)) {
    // The other half of the time is for the commit and for replication.
    const Instant halfway = start + (until - start) / 2;
    const Duration delay = pacing_delay(permille, demand.bytes + demand.writes * write_overhead);
    const Instant turn =
        take_turn(is_large(demand) ? large_turn_ : small_turn_, start, delay, halfway);
    co_await sleep_until(clock, turn);
  }
  if (is_few_small_writes(demand)) co_return Semaphore::Permit();

  Semaphore::Permit permit = co_await committing_.acquire(clock, demand.bytes, until);
  if (!permit.granted()) permit = committing_.consume(demand.bytes);  // attempted anyway
  while (clock.now() < until && backlog() >= pressure_rejecting)
    co_await sleep_until(clock, std::min(until, clock.now() + pressure_poll_interval));
  co_return permit;
}

}  // namespace ouro::kv
