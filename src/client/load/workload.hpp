// What does a benchmark ask for, and of which keys?
//
// The core workloads A to F of YCSB (Cooper et al., "Benchmarking cloud serving systems with YCSB",
// SoCC 2010), as pure arithmetic over a seed.
#pragma once

#include "base/random.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace ouro::client {

enum class Action : std::uint8_t { read, update, insert, scan, modify };
constexpr std::size_t action_count = 5;
/// "read", "update", "insert", "scan", "modify" (a read, then a write of the same key).
std::string_view name(Action action);

struct Operation {
  Action action = Action::read;
  std::uint64_t key = 0;
  unsigned length = 0;  ///< Of a scan: how many keys.
};

/// How often a key is asked for.
enum class KeyChoice : std::uint8_t {
  uniform,
  zipfian,  ///< A few are hot: rank i has a weight of 1 / i^0.99, and is hashed to a key.
  latest,   ///< The same, by age: what was inserted last is the most popular.
};

/// Shares of the actions in per cent; together 100.
struct Mix {
  unsigned read = 100, update = 0, insert = 0, scan = 0, modify = 0;
  KeyChoice keys = KeyChoice::zipfian;
};

/// "a" to "f", or nothing: 50/50 read and update, 95/5, reads only, reads of the latest with 5
/// inserts, scans with 5 inserts, 50/50 read and read-modify-write. "w", not one of YCSB's, is
/// updates only.
std::optional<Mix> mix_named(std::string_view letter);

/// Ranks from 0 on, the lower the likelier (Gray et al., "Quickly generating billion-record
/// synthetic databases", SIGMOD 1994). Making one takes time in proportion to `count`.
class Zipfian {
 public:
  explicit Zipfian(std::uint64_t count);
  /// The ten billion ranks that YCSB hashes onto its keys, however many those are. Takes no time.
  static Zipfian of_ycsb();
  std::uint64_t next(Random& random);
  /// One rank more.
  void grow();

 private:
  void settle();

  std::uint64_t count_;
  double zeta_ = 0;  // the sum of all weights
  double eta_ = 0;
};

/// An endless sequence of operations on the keys 0 to `keys` - 1 and those it inserts.
class Workload {
 public:
  /// `keys` > 0.
  Workload(Mix mix, std::uint64_t keys, std::uint64_t seed);
  Operation next();

 private:
  Action next_action();
  std::uint64_t next_key();

  Mix mix_;
  std::uint64_t loaded_keys_;
  std::uint64_t keys_;
  SeededRandom random_;
  Zipfian zipfian_;
};

}  // namespace ouro::client
