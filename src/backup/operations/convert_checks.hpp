// Whether keys fit a converted bucket, and whether a copy of them is complete. Pure.
#pragma once

#include "backup/conversion_state.hpp"
#include "runtime/backup_records.hpp"
#include "runtime/clock.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace ouro::backup {

/// A reason why a bucket cannot be converted.
struct Obstacle {
  std::string code{};  ///< siblings, field_expiry, too_large, leases or disk.
  std::string problem{};
  std::string remedy{};
  std::uint64_t count = 0;
  std::vector<std::string> examples{};  ///< Keys, leases or nodes; at most obstacle_examples_max.
};
constexpr std::size_t obstacle_examples_max = 100;

/// What a bucket can hold of the keys of another. The default is everything.
struct KeyRules {
  bool from_documents = false;
  bool to_documents = false;
  bool to_counters = false;
  bool single_value = false;
  std::uint64_t value_max = std::numeric_limits<std::uint64_t>::max();
  bool from_typed = false;  ///< The source has documents or counters.
};
/// The arguments are JSON objects of properties. A bucket can always hold its own keys.
KeyRules key_rules(const std::string& from, const std::string& to);

/// Describes the records of a bucket, in any order and in constant memory.
class KeySurvey {
 public:
  KeySurvey(KeyRules rules, WallTime now) : rules_(rules), began_(now) {}

  void add(const BackupRecord& record);

  [[nodiscard]] std::uint64_t keys() const { return keys_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] std::vector<Obstacle> obstacles() const;
  /// Whether `copy`, which was read until `now`, has the same values. If some have expired in
  /// between, those with an expiry are only counted.
  [[nodiscard]] bool matches(const KeySurvey& copy, WallTime now) const;

 private:
  struct Digest {
    std::uint64_t count = 0, sum = 0;
    bool operator==(const Digest&) const = default;
  };

  KeyRules rules_;
  WallTime began_;
  std::uint64_t keys_ = 0, bytes_ = 0;
  Digest lasting_, expiring_;
  std::array<std::uint64_t, 65> lifetimes_{};  // by the bit width of the time left at `began_`
  Obstacle several_, large_;
};

/// Live leases, and the nodes that lack the space for more `copies` of a bucket of `bytes`.
std::vector<Obstacle> cluster_obstacles(const ConversionState& state, std::uint64_t bytes,
                                        unsigned copies);

}  // namespace ouro::backup
