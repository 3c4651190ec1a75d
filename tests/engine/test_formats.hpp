// A switch that makes the test fixtures write partitioned table files.
#pragma once

#include "tests/support/catch.hpp"

#include <cstddef>

namespace ouro::engine {

/// While an instance lives, each TestDb that opens and each new Tables writes partitioned files.
class PartitionedTestTables {
 public:
  /// The default is so small that the files of small_options() have several partitions.
  explicit PartitionedTestTables(std::size_t bytes = 30) { partition_bytes = bytes; }
  ~PartitionedTestTables() { partition_bytes = 0; }
  PartitionedTestTables(const PartitionedTestTables&) = delete;
  PartitionedTestTables& operator=(const PartitionedTestTables&) = delete;

  static inline std::size_t partition_bytes = 0;  ///< 0: unpartitioned.
};

/// Makes the calling test case, which has no sections of its own, run once for each format.
[[nodiscard]] inline PartitionedTestTables each_table_format() {
  bool partitioned = false;
  SECTION("unpartitioned") {}
  SECTION("partitioned") { partitioned = true; }
  return partitioned ? PartitionedTestTables() : PartitionedTestTables(0);
}

}  // namespace ouro::engine
