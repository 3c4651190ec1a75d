// A library for LD_PRELOAD that delays file I/O as DiskModel says. The real calls still run.
//
// It does not see read(), mapped files or directories. disk_model.py controls it.
#include "bench/disk_model.hpp"

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <optional>
#include <thread>

namespace {

using ouro::bench::DiskAccess;
using ouro::bench::DiskControl;
using ouro::bench::DiskModel;
using ouro::bench::page_bytes;
using Steady = std::chrono::steady_clock;

DiskControl& map_control() {
  const char* const path = std::getenv("DISK_MODEL_FILE");
  const int file = path != nullptr ? ::open(path, O_RDWR | O_CLOEXEC) : -1;
  void* const memory =
      ::mmap(nullptr, sizeof(DiskControl), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) {
    std::perror("cannot map DISK_MODEL_FILE");
    std::abort();
  }
  ::close(file);
  return *static_cast<DiskControl*>(memory);
}

template <class Function>
Function* original(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

std::int64_t pages_for(off64_t bytes) { return (bytes + page_bytes - 1) / page_bytes; }

/// Nothing unless the range has bytes on a disk. A size of 0 extends to the end of the file.
std::optional<DiskAccess> access_to(int file, off64_t offset, off64_t size) {
  struct stat status {};
  if (file <= STDERR_FILENO || offset < 0 || size < 0 || ::fstat(file, &status) != 0 ||
      !S_ISREG(status.st_mode) || status.st_blocks == 0 || offset >= status.st_size)
    return std::nullopt;
  const off64_t end = size == 0 || size > status.st_size - offset ? status.st_size : offset + size;
  return DiskAccess{status.st_ino, pages_for(status.st_size), offset / page_bytes, pages_for(end),
                    0};
}

std::int64_t model(std::int64_t (DiskModel::*step)(const DiskAccess&),
                   std::optional<DiskAccess> access) {
  if (!access) return 0;
  static std::mutex mutex;
  static auto* const disk = new DiskModel(map_control());  // threads may use it during exit
  const std::lock_guard lock(mutex);
  access->now = Steady::now().time_since_epoch() / std::chrono::nanoseconds(1);
  return (disk->*step)(*access);
}

void block_until(std::int64_t time) {
  std::this_thread::sleep_until(Steady::time_point(std::chrono::nanoseconds(time)));
}

ssize_t wrote_at(int file, off64_t offset, ssize_t size) {
  if (size > 0) model(&DiskModel::write, access_to(file, offset, size));
  return size;
}

ssize_t wrote(int file, ssize_t size) {
  return size > 0 ? wrote_at(file, ::lseek64(file, 0, SEEK_CUR) - size, size) : size;
}

int sync_with(int (*real)(int), int file) {
  const std::int64_t done = model(&DiskModel::sync, access_to(file, 0, 0));
  if (real(file) != 0) return -1;
  block_until(done);
  return 0;
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): those of libc are reserved.
extern "C" ssize_t preadv64v2(int file, const iovec* parts, int count, off64_t offset, int flags) {
  static auto* const real = original<ssize_t(int, const iovec*, int, off64_t, int)>("preadv64v2");
  off64_t size = 0;
  for (int i = 0; i < count; ++i) size += static_cast<off64_t>(parts[i].iov_len);
  const std::optional<DiskAccess> access = access_to(file, offset, size);
  if (!access || size == 0) return real(file, parts, count, offset, flags);
  if ((flags & RWF_NOWAIT) != 0)
    size = model(&DiskModel::read_cached, access) * page_bytes - offset;
  else
    block_until(model(&DiskModel::read, access));
  if (size > 0) return std::min(size, real(file, parts, count, offset, flags & ~RWF_NOWAIT));
  errno = EAGAIN;
  return -1;
}

extern "C" ssize_t pread64(int file, void* into, size_t size, off64_t offset) {
  const iovec part{into, size};
  return preadv64v2(file, &part, 1, offset, 0);
}

extern "C" int posix_fadvise64(int file, off64_t offset, off64_t size, int advice) noexcept {
  static auto* const real = original<int(int, off64_t, off64_t, int)>("posix_fadvise64");
  if (advice == POSIX_FADV_WILLNEED)
    block_until(model(&DiskModel::advise, access_to(file, offset, size)));
  return real(file, offset, size, advice);
}

extern "C" ssize_t write(int file, const void* from, size_t size) {
  static auto* const real = original<ssize_t(int, const void*, size_t)>("write");
  return wrote(file, real(file, from, size));
}

extern "C" ssize_t writev(int file, const iovec* parts, int count) {
  static auto* const real = original<ssize_t(int, const iovec*, int)>("writev");
  return wrote(file, real(file, parts, count));
}

extern "C" ssize_t pwrite64(int file, const void* from, size_t size, off64_t offset) {
  static auto* const real = original<ssize_t(int, const void*, size_t, off64_t)>("pwrite64");
  return wrote_at(file, offset, real(file, from, size, offset));
}

extern "C" int sync_file_range(int file, off64_t offset, off64_t size, unsigned flags) {
  static auto* const real = original<int(int, off64_t, off64_t, unsigned)>("sync_file_range");
  const std::optional<DiskAccess> range = access_to(file, offset, size);
  if ((flags & SYNC_FILE_RANGE_WAIT_BEFORE) != 0)
    block_until(model(&DiskModel::await_writeback, range));
  if ((flags & SYNC_FILE_RANGE_WRITE) != 0) block_until(model(&DiskModel::start_writeback, range));
  if (real(file, offset, size, flags) != 0) return -1;
  if ((flags & SYNC_FILE_RANGE_WAIT_AFTER) != 0)
    block_until(model(&DiskModel::await_writeback, range));
  return 0;
}

extern "C" int fdatasync(int file) {
  static auto* const real = original<int(int)>("fdatasync");
  return sync_with(real, file);
}

extern "C" int fsync(int file) {
  static auto* const real = original<int(int)>("fsync");
  return sync_with(real, file);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
