#include "net/os/process_resources.hpp"

#include "base/hash.hpp"

#include <dirent.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <fstream>

namespace ouro::net {
namespace {

// Of the program's static data, which is made when it starts.
const WallTime started =
    static_cast<WallTime>(std::chrono::duration_cast<std::chrono::microseconds>(
                              std::chrono::system_clock::now().time_since_epoch())
                              .count());

double seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

std::uint64_t entries_of(const char* directory) {
  DIR* const listing = ::opendir(directory);
  if (listing == nullptr) return 0;
  std::uint64_t count = 0;
  while (::readdir(listing) != nullptr) ++count;
  ::closedir(listing);
  return count > 3 ? count - 3 : 0;  // ".", ".." and the listing's own descriptor
}

// Listing 10,000 descriptors takes milliseconds. Since Linux 6.2 the directory's size is their
// number; before, it is 0.
std::uint64_t open_descriptors() {
  constexpr const char* directory = "/proc/self/fd";
  struct stat status {};
  if (::stat(directory, &status) == 0 && status.st_size > 0)
    return static_cast<std::uint64_t>(status.st_size);
  return entries_of(directory);
}

}  // namespace

std::uint64_t monotonic_clock_id() {
  std::string boot, offsets;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
  std::getline(std::ifstream("/proc/self/timens_offsets"), offsets, '\0');
  return boot.empty() ? 0 : hash64(offsets, hash64(boot));
}

Resources process_resources(const std::string& directory) {
  Resources found;
  found.started = started;
  std::uint64_t addressed = 0, resident = 0;
  std::ifstream("/proc/self/statm") >> addressed >> resident;
  const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  found.addressed = addressed * page;
  found.resident = resident * page;
  found.threads = entries_of("/proc/self/task") + 1;  // no descriptor among these
  found.open_files = open_descriptors();

  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0)
    found.cpu_seconds = seconds(usage.ru_utime) + seconds(usage.ru_stime);
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0) found.open_files_max = files.rlim_cur;

  struct statvfs disk {};
  if (::statvfs(directory.c_str(), &disk) == 0) {
    found.disk_free = std::uint64_t{disk.f_bavail} * disk.f_frsize;
    // As in the percentage of df, blocks that are reserved for root count as neither used nor free.
    const std::uint64_t used = disk.f_blocks - std::min(disk.f_blocks, disk.f_bfree);
    found.disk_total = used * disk.f_frsize + found.disk_free;
  }
  return found;
}

}  // namespace ouro::net
