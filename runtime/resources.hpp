// What does this process use, and what is left of its machine?
#pragma once

#include "runtime/clock.hpp"

#include <cstdint>
#include <string>
#include <vector>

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
  std::uint64_t heap_allocated = 0;
  std::uint64_t log_lines_dropped = 0;
  std::uint64_t syncs = 0;    ///< Number of file syncs since the start.
  std::uint64_t sync_us = 0;  ///< Their total time.

  /// A certificate file in use. Of several certificates in it, the one that expires first.
  struct Certificate {
    std::string use;              ///< "http", "peer", "client_ca" or "peer_ca".
    std::int64_t not_before = 0;  ///< Seconds since 1970.
    std::int64_t not_after = 0;
  };
  struct Tls {
    std::vector<Certificate> certificates;
    std::string reload_error;  ///< Why the files on disk are not in use; empty if they are.
    std::uint64_t http_handshakes_failed = 0;
    std::uint64_t peer_handshakes_failed = 0;
    std::uint64_t plain_http_connections = 0;  ///< Accepted while TLS is optional.
    std::uint64_t plain_peer_connections = 0;
  };
  Tls tls{};
};

}  // namespace ouro
