#include "client/sdk/session_source.hpp"

#include "base/text.hpp"
#include "net/os/system_random.hpp"

#include <chrono>
#include <optional>

namespace ouro::sdk {
namespace {

template <class Rep, class Period>
std::uint64_t in_microseconds(std::chrono::duration<Rep, Period> time) {
  return static_cast<std::uint64_t>(std::chrono::floor<std::chrono::microseconds>(time).count());
}

std::uint64_t wall_microseconds() {
  return in_microseconds(std::chrono::system_clock::now().time_since_epoch());
}

std::uint64_t new_session_id() { return net::SystemRandom().next(); }

}  // namespace

Session SessionSource::acquire() {
  const std::uint64_t unused = new_session_id();
  const std::lock_guard guard(mutex_);
  if (!owner_.is_current()) {
    owner_ = OwningProcess();
    pool_ = SessionPool();
  }
  return pool_.acquire(wall_microseconds(), unused);
}

void SessionSource::release(const Session& session) {
  const std::lock_guard guard(mutex_);
  pool_.release(session);
}

void SessionSource::reset() {
  const std::lock_guard guard(mutex_);
  pool_ = SessionPool();
}

void SessionSource::observe(std::string_view time, TimePoint sent) {
  const std::optional<std::uint64_t> parsed = parse_integer<std::uint64_t>(time);
  if (!parsed || *parsed > session_birth_max) return;
  const std::uint64_t received = wall_microseconds();
  const std::uint64_t taken = in_microseconds(std::chrono::steady_clock::now() - sent);
  const std::lock_guard guard(mutex_);
  pool_.observe(*parsed, received - taken, received);
}

bool fail_or_renew(WriteAttempts& write, const FailedAttempt& failed) {
  write.fail(failed.failure.outcome_unknown());
  return failed.birth != 0 && write.renew(failed.birth, new_session_id());
}

}  // namespace ouro::sdk
