#include "net/os/file_limit.hpp"

#include <sys/resource.h>

#include <algorithm>

namespace ouro::net {

std::uint64_t open_files_limit() {
  rlimit files{};
  return ::getrlimit(RLIMIT_NOFILE, &files) == 0 ? files.rlim_cur : RLIM_INFINITY;
}

std::uint64_t raise_open_files_limit() {
  constexpr rlim_t useful_max = rlim_t{1} << 20;
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = std::max(files.rlim_cur, std::min(files.rlim_max, useful_max));
    static_cast<void>(::setrlimit(RLIMIT_NOFILE, &files));  // on failure the old limit is returned
  }
  return open_files_limit();
}

std::uint64_t reserved_descriptors(std::uint64_t limit) {
  constexpr std::uint64_t reserve_min = 128;
  return std::max(limit / 4, std::min(reserve_min, limit / 2));
}

DescriptorRange descriptor_range(int descriptor, std::uint64_t limit) {
  const auto number = static_cast<std::uint64_t>(descriptor);
  const std::uint64_t reserve = reserved_descriptors(limit);
  if (number < limit - reserve) return DescriptorRange::client;
  return number < limit - reserve + reserve / 8 ? DescriptorRange::overflow
                                                : DescriptorRange::reserved;
}

}  // namespace ouro::net
