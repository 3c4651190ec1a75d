#include "kv/flow/fair_share.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

/// A timer that is later than this has waited behind other work.
constexpr Duration queue_delay = std::chrono::microseconds(400);
/// Pacing tightens above the first value of LoadReport::queued, and relaxes below the second.
constexpr double queued_high = 0.35, queued_low = 0.2;
/// In operations per second. A tenant that sends only a health check causes no pacing.
constexpr double active_work_rate = 5, heavy_work_rate = 2000;
/// A tenant becomes heavy at the first multiple of the lightest one's work, and stays so down to
/// the second.
constexpr double heavy_ratio = 4, still_heavy_ratio = 1.5;
/// In operations. For smaller requests, waiting for a slice would cost more than it saves.
constexpr double sliced_turn_min = 32;
/// Queues may have other causes, so a heavy tenant always keeps this much of its rate.
constexpr double paced_share_min = 0.25;
constexpr Duration share_probe_interval = std::chrono::seconds(15);
constexpr Duration share_probe_time = 3 * FairShare::window;

std::vector<Tenant*> heavy_tenants(const FairShare::Tenants& tenants, const LoadReport& cluster) {
  double lightest = std::numeric_limits<double>::infinity();
  for (const auto& [name, rate] : cluster.tenants)
    if (rate >= active_work_rate) lightest = std::min(lightest, rate);
  std::vector<Tenant*> heavy;
  for (const auto& [name, tenant] : tenants) {
    const auto total = cluster.tenants.find(name);
    if (total == cluster.tenants.end() || !tenant->is_active()) continue;
    const double threshold = tenant->is_heavy ? still_heavy_ratio * lightest
                                              : std::max(heavy_ratio * lightest, heavy_work_rate);
    if (total->second >= threshold) heavy.push_back(tenant);
  }
  return heavy;
}

}  // namespace

void LoadReport::add(const LoadReport& other) {
  for (const auto& [name, rate] : other.tenants) tenants[name] += rate;
  queued = std::max(queued, other.queued);
}

void LoadReport::trim(std::size_t count) {
  if (tenants.size() <= 2 * count) return;
  std::vector<std::pair<double, std::string>> ranked;
  for (const auto& [name, rate] : tenants)
    if (rate >= active_work_rate) ranked.emplace_back(rate, name);
  std::ranges::sort(ranked);
  tenants.clear();
  for (std::size_t i = 0; i < ranked.size(); ++i)
    if (i < count || i + count >= ranked.size()) tenants[ranked[i].second] = ranked[i].first;
}

bool LoadReport::has_heavy_tenant() const {
  // Its work may be spread over several nodes.
  return std::ranges::any_of(
      tenants, [](const auto& tenant) { return tenant.second >= heavy_work_rate / 4; });
}

bool Tenant::is_active() const { return turn_rate >= 0.1; }

void Tenant::set_light() {
  is_heavy = false;
  turn_size = 0;
  spacing = Duration();
}

Instant Tenant::reserve_turn(Instant now, Duration wait_max) {
  const Instant turn = std::max(next_turn, now);
  if (turn > now + wait_max) return now + wait_max;
  next_turn = turn + spacing;
  return turn;
}

void Tenant::end_window(Duration length) {
  const double seconds = std::chrono::duration<double>(length).count();
  const double weight =
      1 - std::exp2(-seconds / std::chrono::duration<double>(FairShare::window).count());
  turn_rate += weight * (static_cast<double>(turns) / seconds - turn_rate);
  work_rate += weight * (static_cast<double>(work) / operation_work / seconds - work_rate);
  turns = work = 0;
}

// A late sample also stands for those that the loop could not take meanwhile.
void FairShare::sample(Duration late) {
  constexpr double samples_averaged = 24;
  constexpr std::chrono::duration<double> time_averaged = std::chrono::milliseconds(600);
  if (late <= queue_delay)
    queued_ -= queued_ / samples_averaged;
  else
    queued_ = 1 - (1 - queued_) * (1 - 1 / samples_averaged) * std::exp(-late / time_averaged);
}

LoadReport FairShare::report(const Tenants& tenants) const {
  LoadReport load{.queued = queued_};
  for (const auto& [name, tenant] : tenants)
    if (tenant->is_active()) load.tenants[name] = tenant->work_rate;
  return load;
}

void FairShare::adjust(Instant now, const Tenants& tenants, const LoadReport& cluster) {
  const std::vector<Tenant*> heavy = heavy_tenants(tenants, cluster);
  for (const auto& [name, tenant] : tenants) tenant->set_light();
  std::vector<Tenant*> users;
  for (Tenant* const tenant : heavy) {
    tenant->is_heavy = true;
    if (const double size = tenant->work_rate / tenant->turn_rate; size >= sliced_turn_min)
      tenant->turn_size = std::min(static_cast<std::size_t>(size), slice_operations);
    if (tenant->is_user) users.push_back(tenant);
  }
  pace(now, users, cluster.queued);
}

void FairShare::pace(Instant now, const std::vector<Tenant*>& users, double queued) {
  // The rate of a load that has just begun is still rising, and would pass for its full rate.
  if (users.empty()) probe_at_ = now;
  double heaviest = 0;
  for (const Tenant* const tenant : users) heaviest = std::max(heaviest, tenant->work_rate);
  const bool congested = queued > queued_high;
  if (rate_ == 0) {
    if (!congested || heaviest == 0 || now < probe_at_ + share_probe_time) return;
    rate_ = full_rate_ = heaviest;
    probe_at_ = now + share_probe_interval;
  }
  if (congested) rate_ = std::max(rate_ * 0.7, full_rate_ * paced_share_min);
  if (queued < queued_low) rate_ *= 1.1;
  if (rate_ > full_rate_ || now >= probe_at_) {
    rate_ = 0;
    probe_at_ = now;
    return;
  }
  for (Tenant* const tenant : users) {
    tenant->turn_size = std::max<std::size_t>(tenant->turn_size, 1);
    const double seconds = std::min(1.0, tenant->work_rate / tenant->turn_rate / rate_);
    tenant->spacing = std::chrono::ceil<Duration>(std::chrono::duration<double>(seconds));
  }
}

}  // namespace ouro::kv
