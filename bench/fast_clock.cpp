// A library for LD_PRELOAD by which bench/growth advances the clocks of its nodes.
//
// The wall clock and the monotonic clock move together, so a jump looks like a pause of the
// process.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr std::int64_t second = 1'000'000'000;

/// The file FAST_CLOCK_FILE, which growth_clock.py writes. In nanoseconds.
struct FastClock {
  std::atomic<std::int64_t> lead;
  std::atomic<std::int64_t> wait_max;  ///< Timers fire this often, so that they notice a jump.
};

const FastClock* map_setting() {
  const char* const path = std::getenv("FAST_CLOCK_FILE");
  const int file = path != nullptr ? ::open(path, O_RDONLY | O_CLOEXEC) : -1;
  void* const memory = ::mmap(nullptr, sizeof(FastClock), PROT_READ, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) std::abort();
  ::close(file);
  return static_cast<const FastClock*>(memory);
}

template <class Function>
Function* original(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

const FastClock& setting() {
  static const FastClock* const mapped = map_setting();
  return *mapped;
}

std::int64_t nanoseconds(const timespec& time) { return time.tv_sec * second + time.tv_nsec; }
timespec to_timespec(std::int64_t time) { return {time / second, time % second}; }

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): those of libc are reserved.
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static auto* const real = original<int(clockid_t, timespec*)>("clock_gettime");
  const int result = real(clock, time);
  if (clock == CLOCK_REALTIME || clock == CLOCK_MONOTONIC)
    *time = to_timespec(nanoseconds(*time) + setting().lead);
  return result;
}

// Asio sets relative times only, or an absolute one that has passed. It tolerates an early expiry.
extern "C" int timerfd_settime(int timer, int flags, const itimerspec* wanted,
                               itimerspec* before) noexcept {
  static auto* const real =
      original<int(int, int, const itimerspec*, itimerspec*)>("timerfd_settime");
  itimerspec sooner = *wanted;
  if (const std::int64_t wait = nanoseconds(wanted->it_value); flags == 0 && wait != 0)
    sooner.it_value = to_timespec(std::min(wait, setting().wait_max.load()));
  return real(timer, flags, &sooner, before);
}

extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t clock, const timespec* until) {
  static auto* const real =
      original<int(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*)>(
          "pthread_cond_clockwait");
  const timespec sooner =
      to_timespec(std::max<std::int64_t>(nanoseconds(*until) - setting().lead, 0));
  return real(condition, mutex, clock, &sooner);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
