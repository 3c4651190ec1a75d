// What the command line asks for.
#pragma once

#include "bench/engine/workload.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::bench {

struct Settings {
  std::uint64_t keys = 1'000'000;
  std::uint64_t seed_shape_keys = 0;  ///< 0: as many as `keys`.
  std::uint64_t cache_bytes = 0;      ///< 0: enough for the set, see cache_for().
  unsigned rounds = 5;
  std::uint64_t seed = 1;
  /// No further round is begun when it would probably not end within this time, and what can be
  /// left out is when the time is over.
  double seconds_max = 1e9;
  Effort effort;
  /// The databases of the first round serve them all: for sets that take minutes to load.
  bool load_once = false;
  bool quick = false;
  bool json = false;
  bool markdown = false;
  std::vector<std::string> only;     ///< Workloads; empty: all that belong to the run.
  std::vector<std::string> engines;  ///< Empty: all.
  std::string directory;             ///< Empty: a fresh one, removed afterwards.
  std::vector<std::string> records;  ///< The lines of --records.
  bool dictionaries = true;
  bool callgrind = false;
  /// The other side of --callgrind: a run of one operation ("get" or "put") of one engine.
  std::string callgrind_operation;

  bool wants(std::string_view workload) const;
  bool wants_engine(std::string_view engine) const;
  std::uint64_t cache_for(const Shape& shape) const;
};

/// The pairs of most workloads, and those of the seed's benchmark.
inline Shape small_shape(const Settings& settings) { return {.keys = settings.keys}; }
inline Shape seed_shape(const Settings& settings) {
  return {settings.seed_shape_keys, 500, 500, true};
}

inline Shape cold_shape(const Settings& settings) { return {.keys = 10 * settings.keys}; }

/// With the default number of keys, a memtable has its usual 64 MiB.
constexpr std::size_t large_fill_memtables = 140;
inline Shape large_shape(const Settings& settings) {
  return {large_fill_memtables * (1 + settings.keys / 977), 16, 64 << 10, false, false};
}

Shape record_shape(const Settings& settings);

/// What --only takes.
const std::vector<std::string>& workload_names();

/// Prints help or what is wrong and ends the process when there is nothing to run.
Settings parse_arguments(int count, char** arguments);

}  // namespace ouro::bench
