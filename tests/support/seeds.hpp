// Chooses the seeds of a random test, and reports its failures and the checks that it skips.
//
//   OURO_SIM_SEED=N     runs that seed alone, and prints what happened in it
//   OURO_SIM_COUNT=M    runs M seeds, from N or from 1
//   OURO_SIM_LENGTH=L   without a count: `long` (the default), `short` as in CI, or `smoke`, which
//                       is a tenth of `short`, for sanitizers
#pragma once

#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro {

/// The value of a numeric environment variable.
inline std::optional<std::uint64_t> test_setting(const char* variable) {
  const char* const text = std::getenv(variable);
  if (text == nullptr) return std::nullopt;
  return std::strtoull(text, nullptr, 10);
}

/// A range of seeds: `for (const std::uint64_t seed : seeds)`. It ends early after five failed
/// ones.
class Seeds {
 public:
  explicit Seeds(std::uint64_t count) : Seeds(count, count) {}
  Seeds(std::uint64_t long_count, std::uint64_t short_count) {
    const char* const text = std::getenv("OURO_SIM_LENGTH");
    const std::string_view length = text != nullptr ? text : "long";
    if (length != "long" && length != "short" && length != "smoke")
      FAIL("OURO_SIM_LENGTH must be long, short or smoke");
    const std::optional<std::uint64_t> seed = test_setting("OURO_SIM_SEED");
    const std::uint64_t usual = length == "long"    ? long_count
                                : length == "short" ? short_count
                                                    : std::max<std::uint64_t>(1, short_count / 10);
    first_ = seed.value_or(1);
    count_ = test_setting("OURO_SIM_COUNT").value_or(seed ? 1 : usual);
    replay_ = seed && count_ == 1;
  }

  struct End {};
  struct Iterator {
    const Seeds* seeds;
    std::uint64_t seed;

    std::uint64_t operator*() const { return seed; }
    void operator++() { ++seed; }
    bool operator==(End) const {
      return seed == seeds->first_ + seeds->count_ || seeds->failed_ == failures_max;
    }
  };
  [[nodiscard]] Iterator begin() const { return {this, first_}; }
  [[nodiscard]] End end() const { return {}; }

  [[nodiscard]] std::uint64_t first() const { return first_; }
  [[nodiscard]] std::uint64_t count() const { return count_; }
  /// Whether one named seed runs alone.
  [[nodiscard]] bool is_replay() const { return replay_; }

  /// Fails the test if the seed's run has violations. A replay also prints `story`.
  void report(std::uint64_t seed, const std::vector<std::string>& violations,
              const std::vector<std::string>& story = {}) {
    if (replay_)
      for (const std::string& line : story) std::cout << line << "\n";
    std::string text;
    for (const std::string& line : violations) text.append(line).append("\n");
    INFO("replay with OURO_SIM_SEED=" << seed << ":\n" << text);
    CHECK(violations.empty());
    if (!violations.empty()) ++failed_;
  }

  /// Whether enough seeds ran, and passed, for a check of what they reached. If not, prints the
  /// check's name, which scripts/test shows.
  [[nodiscard]] bool suffice_for(std::string_view check, std::uint64_t needed) const {
    if (count_ >= needed && failed_ == 0) return true;
    skip(check, "needs " + std::to_string(needed) + " passing seeds");
    return false;
  }
  static void skip(std::string_view check, std::string_view reason) {
    std::cout << "skipped check: " << check << " (" << reason << ")\n";
  }

 private:
  static constexpr std::size_t failures_max = 5;

  std::uint64_t first_ = 1;
  std::uint64_t count_ = 1;
  bool replay_ = false;
  std::size_t failed_ = 0;
};

}  // namespace ouro
