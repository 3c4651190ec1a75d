// What does this process use, and what is left of its machine?
#pragma once

#include "runtime/clock.hpp"

#include <cstdint>

namespace ouro {

/// Bytes, unless named otherwise. What the system does not tell is 0.
struct Resources {
  std::uint64_t resident = 0;  ///< Memory that the process holds.
  std::uint64_t addressed = 0;
  double cpu_seconds = 0;  ///< Since it started, of all its threads.
  std::uint64_t threads = 0;
  std::uint64_t open_files = 0;
  std::uint64_t open_files_max = 0;
  std::uint64_t disk_free = 0;   ///< That can still be written,
  std::uint64_t disk_total = 0;  ///< of so much on the disk.
  WallTime started = 0;

  /// Client connections that were rejected because of one limit.
  struct Rejections {
    std::uint64_t total = 0;
    bool recent = false;  ///< One of them was within the last minute.
  };
  Rejections rejected_for_files{};
  Rejections rejected_for_connections{};
  std::uint64_t open_files_reserved = 0;     ///< Descriptors that clients may not use.
  std::uint64_t memory_bound = 0;            ///< The planned maximum of `resident`.
  std::uint64_t request_bodies = 0;          ///< Reserved for large request bodies.
  std::uint64_t request_bodies_waiting = 0;  ///< Number of requests that wait for that memory.
  std::uint64_t log_lines_dropped = 0;
};

}  // namespace ouro
