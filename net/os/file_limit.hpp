// The limit on open files, and the part of it that client connections may not use.
#pragma once

#include <cstdint>

namespace ouro::net {

/// The current soft RLIMIT_NOFILE. Not cached, so a change with prlimit(1) applies at once.
std::uint64_t open_files_limit();

/// Raises the soft limit to the hard limit, but not above 2^20, and returns the limit in effect.
std::uint64_t raise_open_files_limit();

/// How many of `limit` descriptors are kept for storage and peers: a quarter, and at least 128 if
/// that leaves half to clients.
std::uint64_t reserved_descriptors(std::uint64_t limit);

enum class DescriptorRange : std::uint8_t {
  client,    ///< Below the reserve.
  overflow,  ///< The first eighth of the reserve: usable for a moment, to send one response.
  reserved,
};

/// Classifies a descriptor that accept() just returned. The kernel hands out the lowest free
/// number, so the number tells how many are in use by all threads, without counting them.
DescriptorRange descriptor_range(int descriptor, std::uint64_t limit);

}  // namespace ouro::net
