// A library for LD_PRELOAD that applies a SlowClock to the clocks and timers that a node uses.
#include "bench/serve/slow_clock.hpp"

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>

namespace {

using ouro::bench::SlowClock;

constexpr std::int64_t second = 1'000'000'000;

const SlowClock* map_setting() {
  const char* const path = std::getenv(ouro::bench::slow_clock_variable);
  const int file = path != nullptr ? ::open(path, O_RDONLY | O_CLOEXEC) : -1;
  void* const memory = ::mmap(nullptr, sizeof(SlowClock), PROT_READ, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) std::abort();
  ::close(file);
  return static_cast<const SlowClock*>(memory);
}

const SlowClock& setting() {
  static const SlowClock* const mapped = map_setting();
  return *mapped;
}

/// The time `time` of `clock`, with its distance from the origin changed by `scale`.
template <class Scale>
timespec scaled(clockid_t clock, const timespec& time, Scale scale) {
  const std::int64_t factor = setting().factor.load();
  if (factor == 0 || (clock != CLOCK_REALTIME && clock != CLOCK_MONOTONIC)) return time;
  const std::int64_t origin =
      clock == CLOCK_REALTIME ? setting().real_origin : setting().monotonic_origin;
  const std::int64_t since = time.tv_sec * second + time.tv_nsec - origin;
  const std::int64_t result = origin + (since > 0 ? scale(since, factor) : since);
  return {result / second, result % second};
}

template <class Function>
Function* original(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): those of libc are reserved.
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static auto* const real = original<int(clockid_t, timespec*)>("clock_gettime");
  const int result = real(clock, time);
  *time = scaled(clock, *time, [](std::int64_t since, std::int64_t by) { return since / by; });
  return result;
}

// Asio sets relative times only, or an absolute one that has passed.
extern "C" int timerfd_settime(int timer, int flags, const itimerspec* wanted,
                               itimerspec* before) noexcept {
  static auto* const real =
      original<int(int, int, const itimerspec*, itimerspec*)>("timerfd_settime");
  const std::int64_t factor = setting().factor.load();
  if (factor == 0 || flags != 0) return real(timer, flags, wanted, before);
  const std::int64_t time = (wanted->it_value.tv_sec * second + wanted->it_value.tv_nsec) * factor;
  const itimerspec slowed{wanted->it_interval, {time / second, time % second}};
  return real(timer, flags, &slowed, before);
}

extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t clock, const timespec* until) {
  static auto* const real =
      original<int(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*)>(
          "pthread_cond_clockwait");
  const timespec later =
      scaled(clock, *until, [](std::int64_t since, std::int64_t by) { return since * by; });
  return real(condition, mutex, clock, &later);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
