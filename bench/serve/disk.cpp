#include "bench/serve/disk.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <stop_token>
#include <system_error>

namespace ouro::bench {
namespace {

/// The server deletes files meanwhile, so errors are expected. The next pass makes up for them.
void drop_cached_files(const std::string& directory) {
  const auto recent = std::chrono::file_clock::now() - std::chrono::seconds(1);
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry(directory, error), end;
       !error && entry != end; entry.increment(error)) {
    if (!entry->is_regular_file(error) || entry->last_write_time(error) > recent) continue;
    const int file = ::open(entry->path().c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) continue;
    ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    ::close(file);
  }
}

}  // namespace

DiskTraffic disk_traffic(const std::string& directory) {
  struct stat status {};
  if (::stat(directory.c_str(), &status) != 0) return {};
  std::ifstream file("/sys/dev/block/" + std::to_string(major(status.st_dev)) + ":" +
                     std::to_string(minor(status.st_dev)) + "/stat");
  constexpr std::size_t sectors_read = 2, sectors_written = 6;  // of 512 bytes
  std::array<double, sectors_written + 1> fields{};
  for (double& field : fields) file >> field;
  return {fields[sectors_read] / 2, fields[sectors_written] / 2};
}

double allocated_bytes(const std::string& directory) {
  double bytes = 0;
  std::error_code deleted;  // by the server, meanwhile
  for (std::filesystem::directory_iterator entry(directory, deleted), end; !deleted && entry != end;
       entry.increment(deleted)) {
    struct stat status {};
    if (::lstat(entry->path().c_str(), &status) != 0) continue;
    bytes += S_ISDIR(status.st_mode) ? allocated_bytes(entry->path())
                                     : 512 * static_cast<double>(status.st_blocks);
  }
  return bytes;
}

std::jthread keep_uncached(const std::string& directory) {
  drop_cached_files(directory);
  return std::jthread([directory](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      drop_cached_files(directory);
    }
  });
}

}  // namespace ouro::bench
