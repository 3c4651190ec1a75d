// Random runs in which an operator's mistake hits a data directory, followed by the documented
// remedy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::node {

enum class DirectoryFault : std::uint8_t {
  wipe,     ///< Some nodes restart with empty disks and their old configuration.
  copy,     ///< A copy of a directory is started on another machine.
  removed,  ///< A node that was declared lost and removed restarts with its old disk.
};
constexpr std::size_t directory_fault_count = 3;

struct DirectoryFaultResult {
  DirectoryFault fault = DirectoryFault::wipe;
  std::vector<std::string> problems;  ///< Empty if the run passed.
  std::vector<std::string> steps;     ///< What was done, for reading a failure.
  std::size_t checked = 0;            ///< Reads that were compared with an acknowledged operation.
};

/// Founds a cluster of one to five nodes under crashes and partitions, and injects one fault while
/// a client writes and deletes. The run fails if a write that still had a copy is lost, a delete is
/// undone, a node serves that must not, or the remedy does not end in a healthy cluster. Everything
/// follows from the seed.
DirectoryFaultResult run_directory_fault(std::uint64_t seed);

}  // namespace ouro::node
