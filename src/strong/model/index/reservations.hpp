// The candidates that updates by query are about to change. Pure.
#pragma once

#include "strong/index_requests.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>

namespace ouro::strong {

constexpr Duration reservation_lifetime = std::chrono::seconds(1);
/// Beyond it, candidates are granted without being remembered.
constexpr std::size_t reservations_max = 16'384;

/// In a leader's memory. It only keeps updates apart, as SKIP LOCKED does in SQL: their compares
/// decide, so losing it is harmless.
class Reservations {
 public:
  Reserved reserve(const Reserve& request, Instant now) {
    for (const std::uint64_t candidate : request.released) expiries_.erase(candidate);
    Reserved granted;
    for (std::uint32_t place = 0;
         place < request.candidates.size() && granted.places.size() < request.count; ++place) {
      const std::uint64_t candidate = request.candidates[place];
      if (expiries_.contains(candidate)) continue;
      if (expiries_.size() < reservations_max) expiries_[candidate] = now + reservation_lifetime;
      granted.places.push_back(place);
    }
    return granted;
  }

  void expire(Instant now) {
    std::erase_if(expiries_, [now](const auto& each) { return each.second <= now; });
  }

 private:
  std::map<std::uint64_t, Instant> expiries_;
};

}  // namespace ouro::strong
