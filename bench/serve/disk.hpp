// The disk and the page cache under a server's directory.
#pragma once

#include <string>
#include <thread>

namespace ouro::bench {

struct DiskTraffic {
  double read_kib = 0;
  double written_kib = 0;
};

/// Of the whole block device that holds `directory`, since boot; zero if there is none. A process's
/// own count is far too high where the page cache has large folios.
DiskTraffic disk_traffic(const std::string& directory);

/// The space that the files under `directory` occupy.
double allocated_bytes(const std::string& directory);

/// Drops the files under `directory` from the page cache, now and then ten times a second until
/// the thread is destroyed. It spares files that were written in the last second, as a full cache
/// would spare a log. Mapped pages cannot be dropped.
std::jthread keep_uncached(const std::string& directory);

}  // namespace ouro::bench
