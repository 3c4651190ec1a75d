#include "client/sdk/write_session.hpp"

#include <algorithm>
#include <format>
#include <utility>

namespace ouro::sdk {
namespace {

std::string session_key(const Session& session) {
  return std::format("o1.{:016x}.{}", session.id, session.birth);
}

}  // namespace

Session SessionPool::acquire(std::uint64_t wall, std::uint64_t unused) {
  // Births must rise, and nodes reject one that is a second ahead.
  constexpr std::uint64_t lead_max = 100'000;
  const auto now = static_cast<std::uint64_t>(
      std::max<std::int64_t>(1, static_cast<std::int64_t>(wall) + offset_));
  while (!idle_.empty()) {
    const Session last = idle_.back();
    idle_.pop_back();
    if (last.birth < now + lead_max) return {last.id, std::max(now, last.birth + 1)};
  }
  return {unused, now};
}

void SessionPool::release(const Session& session) {
  if (idle_.size() < idle_max) idle_.push_back(session);
}

// The estimate moves only as far as it must, so a slow response does not disturb it.
void SessionPool::observe(std::uint64_t time, std::uint64_t sent, std::uint64_t received) {
  offset_ = std::min(offset_, static_cast<std::int64_t>(time - sent));
  offset_ = std::max(offset_, static_cast<std::int64_t>(time - received));
}

WriteAttempts::WriteAttempts(const Session& session)
    : session_(session), key_(session_key(session)) {}

WriteAttempts::WriteAttempts(std::string key)
    : key_(std::move(key)), sent_(true), indeterminate_(true) {}

// The key stays after a definite failure too, because a proxy may have sent the attempt twice.
void WriteAttempts::fail(bool indeterminate) {
  sent_ = true;
  indeterminate_ = indeterminate_ || indeterminate;
}

bool WriteAttempts::renew(std::uint64_t birth, std::uint64_t unused) {
  if (indeterminate_ || birth == 0 || birth > session_birth_max) return false;
  *this = WriteAttempts(Session{unused, birth});
  return true;
}

std::optional<Session> WriteAttempts::reusable() const {
  return indeterminate_ ? std::nullopt : std::optional(session_);
}

}  // namespace ouro::sdk
