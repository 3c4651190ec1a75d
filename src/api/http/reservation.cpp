#include "api/http/reservation.hpp"

#include "base/check.hpp"
#include "base/hash.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/semaphore.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace ouro::api {
namespace {

/// A value exists as it was read, as JSON, and again while that text grows.
constexpr std::size_t read_copies = 3;
/// The least reservation is this much for each item, up to an eighth of the most that can be read.
constexpr std::size_t reserved_item_min = std::size_t{32} << 10;
/// A batch that reserves more can be the cause of its own stall.
constexpr std::size_t light_batch_max = std::size_t{8} << 20;
/// Stalled reads must soon let the requests for healthy shards pass.
constexpr std::size_t credits_per_completion = 2, credits_per_stall = 4;
/// Beyond it, idle sources are forgotten.
constexpr std::size_t read_sources_max = 4096;
constexpr Duration reservation_poll_interval = std::chrono::milliseconds(2);

}  // namespace

struct Reservation::Source {
  /// Credits follow the concurrency, so a trickle of requests saves none for a burst.
  void earn(std::size_t more) {
    const std::size_t limit = 2 * (running + queue.used() + queue.waiting());
    credits = std::max(credits, std::min(credits + more, limit));
  }

  /// The largest size, which falls by an eighth with each request.
  std::optional<std::size_t> recent;
  std::size_t credits = 0;  // requests that may reserve by `recent` alone
  Instant last_grant{};
  std::size_t running = 0;
  bool is_batch = false;
  LoopSemaphore queue{1, 4096};
};

struct ReadBudget {
  std::size_t capacity;
  Unsent unsent;
  Clock& clock;
  // Requests that are expected to be small wait neither for large ones nor for clients.
  std::size_t small_pool = 0, large_pool = 0;
  std::map<std::uint64_t, std::shared_ptr<Reservation::Source>> sources{};
  std::list<Reservation*> unexpired{};  // the oldest first

  std::shared_ptr<Reservation::Source> source_of(const ReadDemand& demand) {
    const std::uint64_t key = hash64(demand.source, static_cast<std::uint64_t>(demand.kind));
    if (const auto known = sources.find(key); known != sources.end()) return known->second;
    if (sources.size() >= read_sources_max)
      std::erase_if(sources, [](const auto& each) { return each.second.use_count() == 1; });
    return sources[key] = std::make_shared<Reservation::Source>();
  }

  void expire(Instant now) {
    for (; !unexpired.empty() && unexpired.front()->expires_ <= now; unexpired.pop_front()) {
      Reservation& oldest = *unexpired.front();
      oldest.expired_ = true;
      if (oldest.held_ == 0 && !(oldest.source_->is_batch && oldest.estimate_ > light_batch_max))
        oldest.source_->earn(credits_per_stall);
      oldest.resize(read_copies * oldest.held_);
      oldest.estimate_ = std::clamp(oldest.reserved_, oldest.least_, oldest.estimate_);
    }
  }
};

std::shared_ptr<ReadBudget> make_read_budget(std::size_t capacity, Unsent unsent, Clock& clock) {
  return std::make_shared<ReadBudget>(ReadBudget{capacity, std::move(unsent), clock});
}

void report_read_size(ReadBudget& budget, const ReadDemand& demand, std::size_t bytes) {
  const auto source = budget.source_of(demand);
  source->recent = std::max(source->recent.value_or(0), bytes);
}

Reservation::Reservation(const std::shared_ptr<ReadBudget>& budget, const ReadDemand& demand) {
  const std::size_t bytes = std::min(demand.items * demand.item_bytes, demand.total_bytes);
  if (bytes <= Unsent::small) return;
  budget_ = budget;
  source_ = budget_->source_of(demand);
  source_->is_batch = demand.kind == ReadDemand::Kind::batch;
  is_value_ = demand.kind == ReadDemand::Kind::value;
  most_ = is_value_ ? bytes : read_copies * bytes;
  opening_ = bytes;  // all values of a batch can be in flight before the first shows their size
  least_ = std::min(bytes / 8, demand.items * reserved_item_min);
  refusable_ = demand.refusable;
  granted_ = source_->queue.used() == 0 && try_grant(false);
}

Reservation::~Reservation() {
  if (!budget_ || !granted_) return;
  resize(0);
  if (!expired_) budget_->unexpired.erase(position_);
  if (held_ > 0) source_->earn(credits_per_completion);
  --source_->running;
  if (held_ > 0) source_->recent = std::max(held_, source_->recent.value_or(0) / 8 * 7);
}

Task<void> Reservation::wait(Instant deadline) {
  check(!granted_);
  Clock& clock = budget_->clock;
  const Instant until = deadline - (deadline - clock.now()) / 5;
  const LoopSemaphore::Permit first = co_await source_->queue.acquire(clock, 1, until);
  while (first.granted() && clock.now() < until) {
    granted_ = try_grant(false);
    if (granted_) co_return;
    co_await sleep_until(clock, clock.now() + reservation_poll_interval);
  }
  granted_ = try_grant(refusable_);  // its response may be small after all
}

// As with Unsent, the last reservation may exceed the capacity, so small ones cannot starve it.
bool Reservation::try_grant(bool ignores_unsent) {
  const Instant now = budget_->clock.now();
  budget_->expire(now);
  const std::optional<std::size_t> recent = source_->recent;
  if (source_->running == 0 && now > source_->last_grant + lifetime) source_->credits = 0;
  const bool has_credit = source_->credits > 0;
  estimate_ =
      recent || has_credit ? std::clamp(read_copies * recent.value_or(0), least_, most_) : most_;
  is_large_ = estimate_ > least_;
  // The values of expired batches may still arrive, so these count against their own source.
  if (source_->is_batch && is_large_ && recent && source_->running * estimate_ >= budget_->capacity)
    return false;
  if (!has_credit) estimate_ = std::max(estimate_, opening_);
  const bool needs_unsent = !ignores_unsent && !is_value_ && recent.value_or(0) > Unsent::small &&
                            (is_large_ || !refusable_);
  const std::size_t used = pool() + (needs_unsent ? budget_->unsent.size() : 0);
  // A busy source must not keep out the only request of another, or its steady small ones.
  const bool has_headroom = (source_->running == 0 || (has_credit && !is_large_)) &&
                            !(needs_unsent && budget_->unsent.full());
  if (used >= budget_->capacity * (has_headroom ? 2 : 1)) return false;
  resize(estimate_);
  ++source_->running;
  if (has_credit) --source_->credits;
  source_->last_grant = now;
  expires_ = now + lifetime;
  position_ = budget_->unexpired.insert(budget_->unexpired.end(), this);
  return true;
}

void Reservation::hold(std::size_t bytes) {
  check(granted_);
  if (!budget_) return;
  held_ = std::max(held_, bytes);
  if (held_ > 0) source_->recent = std::max(source_->recent.value_or(0), held_);
  resize(std::max(reserved_, read_copies * held_));
}

bool Reservation::overdrawn() const {
  return reserved_ > estimate_ && pool() - reserved_ >= budget_->capacity;
}

void Reservation::resize(std::size_t bytes) {
  pool() = pool() - reserved_ + bytes;
  reserved_ = bytes;
}

std::size_t& Reservation::pool() const {
  return is_large_ ? budget_->large_pool : budget_->small_pool;
}

}  // namespace ouro::api
