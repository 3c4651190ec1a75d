// Faults of one simulated disk, for the random runs.
#pragma once

#include "base/random.hpp"
#include "tests/node/disk_probe.hpp"

#include <cstdint>
#include <string_view>

namespace ouro::node {

enum class DiskFault : std::uint8_t {
  full,
  no_descriptors,
  sporadic_no_space,  ///< Also hits syncs, as on a thinly provisioned volume.
  io_errors,          ///< The node needs a restart afterwards.
};
constexpr std::uint64_t disk_fault_count = 4;
std::string_view name(DiskFault fault);

/// The fault lasts until clear_disk_faults().
void inject_disk_fault(const DiskProbe& probe, DiskFault fault, Random& random);
void clear_disk_faults(const DiskProbe& probe);
/// Flips a byte in a table or value file of the data database. False if there was none.
bool corrupt_data_file(const DiskProbe& probe, Random& random, bool in_footer = false);

}  // namespace ouro::node
