// What a converted bucket knows of the writes that its predecessor applied.
#pragma once

#include <cstdint>

namespace ouro::cluster {

/// A conversion copies values without their idempotency records, so the retry of an earlier write
/// must be rejected (kv/model/fenced_retries.hpp). Times are microseconds since 1970.
struct RetryFence {
  std::uint64_t birth = 0;      ///< Session keys that were born until then are too old.
  bool lists_opaque = false;    ///< Some opaque keys are listed as too old.
  bool lists_sessions = false;  ///< So are some later session keys, of clients with a fast clock.

  /// When the list expires. A strong bucket keeps its receipts for as long.
  [[nodiscard]] std::uint64_t listed_until() const {
    return birth + std::uint64_t{3600} * 1'000'000;
  }
  bool operator==(const RetryFence&) const = default;
};

}  // namespace ouro::cluster
