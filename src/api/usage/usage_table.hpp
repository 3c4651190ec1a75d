// The usage of a node's users or buckets, in bounded memory. Pure.
#pragma once

#include "api/usage/account.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace ouro::api {

using UsageCounts = std::map<std::string, Usage<std::uint64_t>, std::less<>>;
using UsageRates = std::map<std::string, Usage<double>, std::less<>>;

/// Adds all but the `count` busiest to other_accounts.
void keep_busiest(UsageRates& rates, std::size_t count);

class UsageTable {
 public:
  static constexpr std::size_t series_max = 20;
  static constexpr std::size_t rates_max = 1000;
  static constexpr Duration period = std::chrono::seconds(2);

  /// Call it several times in a period, even without counts.
  void add(Instant now, const UsageCounts& counts);

  /// Of the last complete period.
  const UsageRates& rates() const { return rates_; }
  /// The counters of the busiest names and of other_accounts. None of them ever decreases. A name
  /// counts from zero when it becomes one of the busiest, and disappears when it is displaced.
  const UsageCounts& series() const { return series_; }

 private:
  void choose_series();

  Instant began_{};
  UsageRates current_;  // counts since began_
  UsageRates rates_;
  UsageCounts series_;
  std::map<std::string, double> scores_;  // recent work of the named series
};

}  // namespace ouro::api
