#include "net/http/body_budget.hpp"

#include <map>
#include <mutex>
#include <utility>

namespace ouro::net {

struct BodyBudget::State {
  explicit State(std::size_t capacity) : total(capacity) {}

  const Semaphore total;
  std::mutex mutex;
  std::map<WorkClass, Semaphore> tenants;  // each new one clears out those without a body
};

bool BodyBudget::Reservation::advance() {
  if (state_ && (!is_tenant(tenant_) || of_tenant_.granted())) {
    const WorkScope scope(tenant_);
    of_total_ = std::exchange(state_, nullptr)->total.enqueue(bytes_, std::move(on_progress_));
  }
  return of_total_.granted();
}

void BodyBudget::Reservation::shrink(std::size_t bytes) {
  of_tenant_.shrink(bytes);
  of_total_.shrink(bytes);
}

BodyBudget::BodyBudget(std::size_t capacity) : state_(std::make_shared<State>(capacity)) {}

BodyBudget::Reservation BodyBudget::reserve(std::size_t bytes, WorkClass tenant,
                                            std::function<void()> on_progress) const {
  Reservation reservation;
  reservation.state_ = state_;
  reservation.bytes_ = bytes;
  reservation.tenant_ = tenant;
  reservation.on_progress_ = std::move(on_progress);
  if (!is_tenant(tenant)) return reservation;
  const std::lock_guard lock(state_->mutex);
  auto share = state_->tenants.find(tenant);
  if (share == state_->tenants.end()) {
    std::erase_if(state_->tenants, [](const auto& each) { return each.second.used() == 0; });
    share = state_->tenants.emplace(tenant, Semaphore(capacity() - capacity() / 8)).first;
  }
  reservation.of_tenant_ = share->second.enqueue(bytes, reservation.on_progress_);
  return reservation;
}

std::size_t BodyBudget::capacity() const { return state_->total.capacity(); }
std::size_t BodyBudget::used() const { return state_->total.used(); }

std::size_t BodyBudget::waiting() const {
  std::size_t count = state_->total.waiting();
  const std::lock_guard lock(state_->mutex);
  for (const auto& [tenant, share] : state_->tenants) count += share.waiting();
  return count;
}

}  // namespace ouro::net
