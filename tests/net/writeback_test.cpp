// How much a growing file hands to the disk at once, and what becomes of the errors.
#include "net/disk/posix_file_system.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/temporary_directory.hpp"

#include <dlfcn.h>
#include <fcntl.h>

#include <cerrno>
#include <map>
#include <utility>

namespace ouro::net::writeback_test {
namespace {

/// Answers this thread's calls of sync_file_range() while it lives. Writes end only by a wait.
struct FakeDisk {
  FakeDisk() { current = this; }
  ~FakeDisk() { current = nullptr; }

  int call(int file, off64_t size, unsigned flags) {
    errno = refusal;
    if (refusal != 0) return -1;
    if (flags == SYNC_FILE_RANGE_WRITE) {
      queued[file] += size;
      total += size;
      return 0;
    }
    ++waits;
    total -= std::exchange(queued[file], 0);
    errno = std::exchange(wait_error, 0);
    return errno == 0 ? 0 : -1;
  }

  std::unique_ptr<WritableFile> create() {
    return *files.create(directory / std::to_string(++created));
  }

  static inline thread_local FakeDisk* current = nullptr;
  TemporaryDirectory directory;
  PosixFileSystem files;
  std::map<int, off64_t> queued;
  off64_t total = 0;
  int refusal = 0, wait_error = 0, waits = 0, created = 0;
};

/// By 4 MiB each, in turns.
void grow(std::span<const std::unique_ptr<WritableFile>> files) {
  const std::string block(std::size_t{64} << 10, 'x');
  for (int i = 0; i < 64; ++i)
    for (const auto& file : files) REQUIRE(file->append(block));
}

TEST_CASE("growing files share two mebibytes of the disk's queue") {
  for (const std::size_t count : {1, 2, 5}) {
    FakeDisk disk;
    std::vector<std::unique_ptr<WritableFile>> files(count);
    for (auto& file : files) file = disk.create();
    grow(files);
    CHECK(disk.total >= 1 << 20);
    CHECK(disk.total <= 2 << 20);
  }
}

TEST_CASE("an error that a wait consumed fails every later sync") {
  FakeDisk disk;
  disk.wait_error = ENOSPC;
  const auto file = disk.create();
  grow({&file, 1});
  for (int i = 0; i < 2; ++i) {
    const Status synced = file->sync();
    REQUIRE_FALSE(synced);
    CHECK(synced.error().code == ErrorCode::no_space);
  }
}

TEST_CASE("a system that refuses early writeback fails no sync") {
  FakeDisk disk;
  SECTION("every call") { disk.refusal = EPERM; }
  SECTION("waits") { disk.wait_error = ENOSYS; }
  const auto file = disk.create();
  grow({&file, 1});
  CHECK(file->sync());
}

TEST_CASE("a log that got no room never waits for the disk") {
  FakeDisk disk;
  const auto file = disk.create();
  file->reserve(0);
  grow({&file, 1});
  CHECK(disk.waits == 0);
}

}  // namespace
}  // namespace ouro::net::writeback_test

extern "C" int sync_file_range(int fd, off64_t offset, off64_t count, unsigned flags) {
  if (auto* const disk = ouro::net::writeback_test::FakeDisk::current)
    return disk->call(fd, count, flags);
  const auto real =
      reinterpret_cast<decltype(&sync_file_range)>(::dlsym(RTLD_NEXT, "sync_file_range"));
  return real(fd, offset, count, flags);
}
