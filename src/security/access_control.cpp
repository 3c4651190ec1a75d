#include "security/access_control.hpp"

#include <algorithm>
#include <utility>

namespace ouro::security {

AccessControl::AccessControl(Parts parts, AccessSettings settings)
    : audit(parts.files, parts.audit_lane, settings), parts_(parts) {
  configure(std::move(settings));
}

void AccessControl::configure(AccessSettings settings) {
  const auto shared = std::make_shared<const AccessSettings>(std::move(settings));
  settings_.publish(shared);
  audit.set_limit(shared->audit_bytes_max);
  audits_data_ = !shared->audit_buckets.empty();
  max_staleness_ = shared->max_staleness.value_or(Duration());
  has_bound_ = shared->max_staleness.has_value();
  mode_ = shared->mode;
}

std::string AccessControl::node_name() const {
  const std::shared_ptr<const cluster::State> now = state();
  const cluster::Member* const self = cluster::member(*now, parts_.self);
  return self != nullptr ? self->name : std::string();
}

Duration AccessControl::max_staleness() const {
  return uses_default_bound() && !outlives_region_ ? default_max_staleness : max_staleness_.load();
}

Freshness AccessControl::freshness(Instant now) const {
  if (!loaded()) return Freshness::loading;
  const Duration bound = max_staleness();
  const Instant since = has_bound_ ? confirmed_at() : std::max(confirmed_at(), recalled_at_.load());
  return bound != Duration() && since < now - bound ? Freshness::stale : Freshness::current;
}

void AccessControl::request_confirmation() {
  if (!requested_.exchange(true) && wake_) wake_();
}

void AccessControl::confirm(Instant as_of) {
  loaded_ = true;
  confirmed_at_ = as_of;
}

std::shared_ptr<RateLimiter> AccessControl::limiter_for(const std::string& user, RateUnit unit,
                                                        std::uint64_t per_second) {
  const std::lock_guard lock(limiters_mutex_);
  if (limiters_.size() >= 2 * cluster::AccessLimits::users) {
    const std::shared_ptr<const cluster::State> now = state();
    std::erase_if(limiters_,
                  [&](const auto& entry) { return !now->access.users.contains(entry.first); });
  }
  std::shared_ptr<RateLimiter>& limiter = limiters_[user][unit];
  if (limiter == nullptr || limiter->per_second() != per_second)
    limiter = std::make_shared<RateLimiter>(per_second);
  return limiter;
}

}  // namespace ouro::security
