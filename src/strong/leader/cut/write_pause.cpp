#include "strong/leader/cut/write_pause.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {

bool WritePause::covers(const ReadSet& reads) const {
  if (!range_) return false;
  const KeyRange& paused = *range_;
  const auto writes_key = [&paused](const NamedKey& named) {
    return named.exclusive && paused.contains(named.key);
  };
  const auto writes_range = [&paused](const NamedRange& named) {
    return named.exclusive &&
           (paused.contains(named.range.start) || named.range.contains(paused.start));
  };
  return std::ranges::any_of(reads.keys, writes_key) ||
         std::ranges::any_of(reads.ranges, writes_range);
}

void WritePause::admit(bool covered, Instant deadline, Admitted done) {
  if (covered) return deferred_.push_back({deadline, std::move(done)});
  retain(pauses_);
  done(std::optional<Pass>(pauses_));
}

void WritePause::release(Pass pass) {
  if (--passes_.at(pass) > 0) return;
  passes_.erase(pass);
  if (drained_) notify_if_drained();
}

void WritePause::begin(KeyRange range, Continuation drained) {
  check(!range_);
  ++pauses_;
  range_ = std::move(range);
  drained_ = std::move(drained);
  notify_if_drained();
}

void WritePause::end() {
  range_.reset();
  drained_ = Continuation();
  for (Deferred& write : deferred_) {
    retain(pauses_);
    effects_.defer([pass = std::optional<Pass>(pauses_), done = std::move(write.done)]() mutable {
      done(pass);
    });
  }
  deferred_.clear();
}

void WritePause::tick(Instant now) {
  deferred_.remove_if([this, now](Deferred& write) {
    if (write.deadline > now) return false;
    effects_.defer([done = std::move(write.done)]() mutable { done(std::nullopt); });
    return true;
  });
}

void WritePause::notify_if_drained() {
  effects_.defer([this] {
    const bool has_earlier_writes = !passes_.empty() && passes_.begin()->first < pauses_;
    if (drained_ && !has_earlier_writes) std::exchange(drained_, Continuation())();
  });
}

}  // namespace ouro::strong
