// The memory that the shard leaders of one loop share. See docs/internals/flow-control.md.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

namespace ouro::strong {

/// For use on its loop only.
struct LeaderBudget {
  std::size_t capacity = 0;
  std::size_t used = 0;
  std::size_t leaders = 0;
};

/// One leader's part of a budget: its open calls, their values, and its unapplied writes.
class LeaderMemory {
 public:
  explicit LeaderMemory(std::shared_ptr<LeaderBudget> budget) : budget_(std::move(budget)) {
    ++budget_->leaders;
  }
  ~LeaderMemory() {
    release(used_);
    --budget_->leaders;
  }
  LeaderMemory(const LeaderMemory&) = delete;
  LeaderMemory& operator=(const LeaderMemory&) = delete;

  void charge(std::size_t bytes) {
    used_ += bytes;
    budget_->used += bytes;
  }
  void release(std::size_t bytes) {
    used_ -= bytes;
    budget_->used -= bytes;
  }
  /// A leader may always use an equal share, so that stalled shards do not stop the others.
  bool exhausted() const {
    return budget_->used > budget_->capacity && used_ > budget_->capacity / budget_->leaders;
  }

 private:
  std::shared_ptr<LeaderBudget> budget_;
  std::size_t used_ = 0;
};

}  // namespace ouro::strong
