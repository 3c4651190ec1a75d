// A switch that makes the test fixtures write partitioned table files, and value files.
#pragma once

#include "engine/options.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>

namespace ouro::engine {

/// While an instance lives, each TestDb that opens and each new Tables writes partitioned files.
class PartitionedTestTables {
 public:
  /// The default is so small that the files of small_options() have several partitions.
  explicit PartitionedTestTables(std::size_t bytes = 30, std::size_t threshold = 0,
                                 bool with_dictionaries = true) {
    dictionaries = with_dictionaries;
    partition_bytes = bytes;
    value_threshold = threshold;
  }
  ~PartitionedTestTables() { partition_bytes = value_threshold = 0; }
  PartitionedTestTables(const PartitionedTestTables&) = delete;
  PartitionedTestTables& operator=(const PartitionedTestTables&) = delete;

  static inline std::size_t partition_bytes = 0;  ///< 0: unpartitioned.
  static inline std::size_t value_threshold = 0;  ///< Of each TestDb; 0: no value files.
  static inline bool dictionaries = true;         ///< In those value files.
};

/// Makes the calling test case, which has no sections of its own, run once for each format.
[[nodiscard]] inline PartitionedTestTables each_table_format() {
  bool partitioned = false;
  SECTION("unpartitioned") {}
  SECTION("partitioned") { partitioned = true; }
  return partitioned ? PartitionedTestTables() : PartitionedTestTables(0);
}

/// A TableSpec::split whose head is the first eight bytes.
inline std::optional<ValueSplit> split_after_eight(std::string_view /*key*/,
                                                   std::string_view value) {
  return ValueSplit{{}, std::min<std::size_t>(value.size(), 8)};
}

/// As each_table_format(), and once more with all but the smallest values in value files.
[[nodiscard]] inline PartitionedTestTables each_db_format() {
  std::size_t bytes = 30, threshold = 0;
  SECTION("unpartitioned") { bytes = 0; }
  SECTION("partitioned") {}
  SECTION("with value files") { threshold = 12; }
  return PartitionedTestTables(bytes, threshold);
}

}  // namespace ouro::engine
