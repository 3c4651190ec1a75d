#include "base/byte_semaphore.hpp"

#include <algorithm>
#include <list>
#include <mutex>
#include <utility>

namespace ouro {

struct ByteSemaphore::Claim {
  std::size_t bytes = 0;
  bool granted = false;
  std::function<void()> on_granted;
  std::list<Claim*>::iterator position;  // valid while queued
};

struct ByteSemaphore::State {
  explicit State(std::size_t bytes) : capacity(bytes) {}

  bool try_grant(Claim& claim) {
    if (used + claim.bytes > capacity) return false;
    used += claim.bytes;
    claim.granted = true;
    return true;
  }

  void grant_queued() {
    while (!queue.empty() && try_grant(*queue.front())) {
      queue.front()->on_granted();
      queue.pop_front();
    }
  }

  const std::size_t capacity;
  std::mutex mutex;  // guards the members below and all claims
  std::size_t used = 0;
  std::list<Claim*> queue;
};

ByteSemaphore::Permit::Permit() = default;
ByteSemaphore::Permit::Permit(Permit&& other) noexcept = default;
ByteSemaphore::Permit::~Permit() { release(); }

ByteSemaphore::Permit& ByteSemaphore::Permit::operator=(Permit&& other) noexcept {
  if (this == &other) return *this;
  release();
  state_ = std::move(other.state_);
  claim_ = std::move(other.claim_);
  return *this;
}

bool ByteSemaphore::Permit::granted() const {
  if (!claim_) return false;
  const std::lock_guard lock(state_->mutex);
  return claim_->granted;
}

void ByteSemaphore::Permit::shrink(std::size_t bytes) {
  if (!claim_) return;
  const std::lock_guard lock(state_->mutex);
  if (!claim_->granted || bytes >= claim_->bytes) return;
  state_->used -= claim_->bytes - bytes;
  claim_->bytes = bytes;
  state_->grant_queued();
}

void ByteSemaphore::Permit::release() {
  if (!claim_) return;
  {
    const std::lock_guard lock(state_->mutex);
    if (claim_->granted)
      state_->used -= claim_->bytes;
    else
      state_->queue.erase(claim_->position);
    state_->grant_queued();
  }
  claim_.reset();
  state_.reset();
}

ByteSemaphore::ByteSemaphore(std::size_t capacity) : state_(std::make_shared<State>(capacity)) {}

ByteSemaphore::Permit ByteSemaphore::acquire(std::size_t bytes,
                                             std::function<void()> on_granted) const {
  auto claim = std::make_unique<Claim>();
  claim->bytes = std::min(bytes, state_->capacity);
  claim->on_granted = std::move(on_granted);
  {
    const std::lock_guard lock(state_->mutex);
    if (!state_->queue.empty() || !state_->try_grant(*claim))
      claim->position = state_->queue.insert(state_->queue.end(), claim.get());
  }
  Permit permit;
  permit.state_ = state_;
  permit.claim_ = std::move(claim);
  return permit;
}

std::size_t ByteSemaphore::capacity() const { return state_->capacity; }

std::size_t ByteSemaphore::used() const {
  const std::lock_guard lock(state_->mutex);
  return state_->used;
}

std::size_t ByteSemaphore::waiting() const {
  const std::lock_guard lock(state_->mutex);
  return state_->queue.size();
}

}  // namespace ouro
