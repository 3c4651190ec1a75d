#include "api/usage/usage_table.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::api {

void keep_busiest(UsageRates& rates, std::size_t count) {
  if (rates.size() <= count) return;
  std::vector<std::pair<double, std::string>> ranked;
  for (const auto& [name, usage] : rates)
    if (name != other_accounts) ranked.emplace_back(-usage.work(), name);
  std::ranges::sort(ranked);
  for (std::size_t i = count; i < ranked.size(); ++i) {
    rates[other_accounts].add(rates.at(ranked[i].second));
    rates.erase(ranked[i].second);
  }
}

void UsageTable::add(Instant now, const UsageCounts& counts) {
  for (const auto& [name, usage] : counts) {
    current_[name].add(usage);
    if (scores_.size() < series_max && name != other_accounts) scores_.emplace(name, 0);
    series_[scores_.contains(name) ? name : other_accounts].add(usage);
  }
  if (current_.size() > 4 * rates_max) keep_busiest(current_, 2 * rates_max);
  if (began_ == Instant()) began_ = now;
  if (now - began_ < period) return;
  const double seconds = std::chrono::duration<double>(now - std::exchange(began_, now)).count();
  keep_busiest(current_, rates_max);
  rates_.clear();
  for (const auto& [name, usage] : current_) rates_[name].add(usage, 1 / seconds);
  current_.clear();
  choose_series();
}

// A score halves in about a minute, and a newcomer needs twice the lowest. Otherwise similar names
// would keep displacing each other.
void UsageTable::choose_series() {
  for (auto& [name, score] : scores_) {
    const auto rate = rates_.find(name);
    score = std::max(score * 0.977, rate != rates_.end() ? rate->second.work() : 0);
  }
  for (const auto& [name, rate] : rates_) {
    if (name == other_accounts || scores_.contains(name)) continue;
    const auto lowest =
        std::ranges::min_element(scores_, {}, [](const auto& each) { return each.second; });
    if (rate.work() <= 2 * lowest->second) continue;
    series_.erase(lowest->first);
    scores_.erase(lowest);
    scores_[name] = rate.work();
    series_[name] = {};
  }
}

}  // namespace ouro::api
