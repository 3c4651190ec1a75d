#include "net/peer/pending_calls.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <utility>

namespace ouro::net {
namespace {

constexpr unsigned place_bits = 16;
constexpr std::uint64_t place_mask = (std::uint64_t{1} << place_bits) - 1;

}  // namespace

std::uint64_t PendingCalls::add(Instant deadline, std::uint64_t position, Done done, bool parks) {
  check(!full(parks));
  if (free_.empty()) {
    check(calls_.size() <= place_mask);
    free_.push_back(calls_.size());
    calls_.emplace_back();
  }
  const std::size_t place = free_.back();
  free_.pop_back();
  Call& call = calls_[place];
  call.stream = ++uses_ << place_bits | place;
  call.deadline = deadline;
  call.position = position;
  call.done = std::move(done);
  call.parks = parks;
  ++size_;
  if (parks) ++parked_;
  earliest_ = std::min(earliest_, deadline);
  return call.stream;
}

void PendingCalls::set_idle_timeout(std::uint64_t stream, const IdleTimeout& timeout, Instant now) {
  Call& call = calls_.at(stream & place_mask);
  check(call.done && call.stream == stream && !call.idle);
  call.idle = timeout;
  ++with_idle_timeout_;
  call.deadline = now + timeout.interval();
  earliest_ = std::min(earliest_, call.deadline);
}

PendingCalls::Done PendingCalls::take(std::uint64_t stream) {
  const std::size_t place = stream & place_mask;
  if (place >= calls_.size() || !calls_[place].done || calls_[place].stream != stream) return {};
  return release(place);
}

std::vector<PendingCalls::Done> PendingCalls::take_expired(Instant now,
                                                           const ConnectionProgress& progress) {
  std::vector<Done> expired;
  if (now < earliest_) return expired;
  earliest_ = Instant::max();
  for (std::size_t place = 0; place < calls_.size(); ++place) {
    Call& call = calls_[place];
    if (!call.done) continue;
    if (call.deadline <= now && call.idle && !call.idle->expired(progress))
      call.deadline = now + call.idle->interval();
    if (call.deadline <= now)
      expired.push_back(release(place));
    else
      earliest_ = std::min(earliest_, call.deadline);
  }
  return expired;
}

std::vector<PendingCalls::Done> PendingCalls::take_with_deadline() {
  std::vector<Done> taken;
  for (std::size_t place = 0; place < calls_.size(); ++place)
    if (calls_[place].done && !calls_[place].idle) taken.push_back(release(place));
  return taken;
}

std::vector<PendingCalls::Lost> PendingCalls::take_all(std::uint64_t written_end) {
  std::vector<Lost> lost;
  for (std::size_t place = 0; place < calls_.size(); ++place) {
    if (!calls_[place].done) continue;
    const bool perhaps_written = calls_[place].position < written_end;
    lost.push_back(Lost{release(place), perhaps_written});
  }
  earliest_ = Instant::max();
  return lost;
}

PendingCalls::Done PendingCalls::release(std::size_t place) {
  --size_;
  if (calls_[place].parks) --parked_;
  if (calls_[place].idle) --with_idle_timeout_;
  calls_[place].idle.reset();
  free_.push_back(place);
  return std::exchange(calls_[place].done, Done());
}

}  // namespace ouro::net
