#include "net/disk/posix_file_system.hpp"

#include "net/disk/posix_file.hpp"
#include "tests/support/file_system_contract.hpp"
#include "tests/support/temporary_directory.hpp"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <set>
#include <thread>

namespace ouro::net::posix_file_system_test {
namespace {

mode_t mode_of(const std::string& path) {
  struct stat status {};
  REQUIRE(::stat(path.c_str(), &status) == 0);
  return status.st_mode & 07777;
}

TEST_CASE("the real disk keeps the contract of FileSystem") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  check_file_system_contract(files, directory.path());
}

TEST_CASE("files and directories are private whatever the umask") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  for (const mode_t umask : {mode_t{0000}, mode_t{0377}}) {
    const mode_t before = ::umask(umask);
    const auto file = files.create(directory / "file");
    const Status created = files.create_directory(directory / "a/b");
    ::umask(before);
    REQUIRE(file);
    REQUIRE(created);
    CHECK(mode_of(directory / "file") == 0600);
    CHECK(mode_of(directory / "a") == 0700);
    CHECK(mode_of(directory / "a/b") == 0700);
    REQUIRE(files.remove(directory / "a/b"));
    REQUIRE(files.remove(directory / "a"));
  }
}

TEST_CASE("a directory that others may enter is refused, with the command that helps") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  REQUIRE(files.check_private(directory.path()));
  REQUIRE(::chmod(directory.path().c_str(), 0750) == 0);
  const Status refused = files.check_private(directory.path());
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ErrorCode::denied);
  CHECK(refused.error().message.find("chmod 0700 " + directory.path()) != std::string::npos);
}

TEST_CASE("a file that others may read is refused, with the command that helps") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  write_file(files, directory / "file", "x");
  REQUIRE(::chmod((directory / "file").c_str(), 0640) == 0);
  const Status refused = files.check_private(directory.path());
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ErrorCode::denied);
  CHECK(refused.error().message.find("chmod 0600 " + (directory / "file")) != std::string::npos);
}

TEST_CASE("a file of another user is refused, with the command that helps") {
  if (::geteuid() != 0) return;  // only root can make such a file
  const TemporaryDirectory directory;
  PosixFileSystem files;
  write_file(files, directory / "file", "x");
  REQUIRE(::chown((directory / "file").c_str(), 12345, 12345) == 0);
  const Status refused = files.check_private(directory.path());
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ErrorCode::denied);
  CHECK(refused.error().message.find("chown 0 ") != std::string::npos);
}

TEST_CASE("symbolic links are not followed") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  write_file(files, directory / "target", "x");
  REQUIRE(::symlink("target", (directory / "link").c_str()) == 0);
  for (const Error& error :
       {files.open(directory / "link").error(), files.create(directory / "link").error(),
        files.lock(directory / "link").error(), files.check_private(directory.path()).error()}) {
    CAPTURE(error.message);
    CHECK(error.code == ErrorCode::denied);
  }
  CHECK(*files.read_file(directory / "target") == "x");
}

// Truncation makes the kernel return 0 within the file's known size, as Linux 5.9 and 5.10 do for
// pages that are not cached.
TEST_CASE("a non-blocking read that returns nothing is repeated blocking, not called corrupt") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  write_file(files, directory / "file", "content");
  const auto file = files.open(directory / "file");
  REQUIRE(::truncate((directory / "file").c_str(), 0) == 0);
  std::string into(7, ' ');
  const iovec target{into.data(), into.size()};
  const int descriptor = ::open((directory / "file").c_str(), O_RDONLY);
  const bool has_nowait = ::preadv2(descriptor, &target, 1, 0, RWF_NOWAIT) == 0;
  ::close(descriptor);
  CHECK((*file)->read(0, into, ReadMode::cached).error().code ==
        (has_nowait ? ErrorCode::would_block : ErrorCode::corruption));
  CHECK((*file)->read(0, into, ReadMode::blocking).error().code == ErrorCode::corruption);
}

TEST_CASE("a directory is not a file") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  CHECK_FALSE(files.open(directory.path()));
  CHECK_FALSE(files.create(directory.path()));
  CHECK_FALSE(files.read_file(directory.path()));
}

TEST_CASE("a lock is held against other processes") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  const auto held = files.lock(directory / "LOCK");
  REQUIRE(held);
  const std::string command = "flock --nonblock '" + (directory / "LOCK") + "' true";
  CHECK(std::system(command.c_str()) != 0);
}

TEST_CASE("errors of the system keep their meaning") {
  const auto code = [](int number) { return system_error(number, "write", "/a").code; };
  CHECK(code(ENOSPC) == ErrorCode::no_space);
  CHECK(code(EDQUOT) == ErrorCode::no_space);
  CHECK(code(ENOENT) == ErrorCode::not_found);
  CHECK(code(EEXIST) == ErrorCode::exists);
  CHECK(code(EACCES) == ErrorCode::denied);
  CHECK(code(EPERM) == ErrorCode::denied);
  CHECK(code(EROFS) == ErrorCode::denied);
  CHECK(code(EMFILE) == ErrorCode::busy);
  CHECK(code(EIO) == ErrorCode::io);
  CHECK(system_error(ENOSPC, "write", "/a").message == "write /a: No space left on device");
}

TEST_CASE("a full disk is no_space and names the file") {
  // /dev/full fails every write as a full disk does.
  const Result<FileDescriptor> full = open_file("/dev/full", 1 /* O_WRONLY */);
  REQUIRE(full);
  PosixWritableFile file("/dev/full", FileDescriptor(::dup(full->get())));
  const Status written = file.append("bytes");
  REQUIRE_FALSE(written);
  CHECK(written.error().code == ErrorCode::no_space);
  CHECK(written.error().message.find("/dev/full at 0") != std::string::npos);
}

TEST_CASE("a disk that fills up half way is no_space, and earlier bytes are counted") {
  const TemporaryDirectory directory;
  if (::mount("tmpfs", directory.path().c_str(), "tmpfs", 0, "size=64k,mode=700") != 0)
    return;  // only where mounting is allowed; /dev/full covers the rest
  {
    PosixFileSystem files;
    CHECK(*files.free_space(directory.path()) <= 64 << 10);
    auto file = files.create(directory / "file");
    REQUIRE(file);
    const std::string bytes(100 << 10, 'x');
    const Status written = (*file)->append(bytes);
    REQUIRE_FALSE(written);
    CHECK(written.error().code == ErrorCode::no_space);
    CHECK((*file)->size() == *files.file_size(directory / "file"));
    CHECK((*file)->size() > 0);
  }
  CHECK(::umount(directory.path().c_str()) == 0);
}

// As a log is written: room is set aside, and few appends are followed by a sync.
std::string append_numbers(WritableFile& file, int count, int appends_per_sync) {
  std::string written;
  for (int number = 0; number < count; ++number) {
    const std::string bytes(static_cast<std::size_t>(number % 700 + 1),
                            static_cast<char>('a' + number % 26));
    if (file.size() + bytes.size() > 1 << 20) file.reserve(file.size() + (3 << 20));
    REQUIRE(file.append(bytes));
    written += bytes;
    if (number % appends_per_sync == 0) REQUIRE(file.sync());
  }
  return written;
}

TEST_CASE("what is appended without a sync is the system's at once, and whole once closed") {
  const int appends_per_sync = GENERATE(1, 7, 2000, 1'000'000);
  const TemporaryDirectory directory;
  PosixFileSystem files;
  auto file = files.create(directory / "log");
  REQUIRE(file);
  (*file)->reserve(1 << 20);
  const std::string written = append_numbers(**file, 12'000, appends_per_sync);

  // What a process would leave that is killed now: the content, and zeros where there was room.
  const std::string killed = *files.read_file(directory / "log");
  REQUIRE(killed.size() >= written.size());
  CHECK((killed.substr(0, written.size()) == written));
  CHECK(killed.find_first_not_of('\0', written.size()) == std::string::npos);

  file->reset();
  CHECK((*files.read_file(directory / "log") == written));
}

TEST_CASE("a run of small syncs seldom changes the length of a log") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  auto file = files.create(directory / "log");
  REQUIRE(file);
  (*file)->reserve(1 << 20);
  std::string written;
  std::set<std::uint64_t> lengths;
  for (int number = 0; number < 300; ++number) {
    const std::string bytes(1000, static_cast<char>('a' + number % 26));
    REQUIRE((*file)->append(bytes));
    REQUIRE((*file)->sync());
    written += bytes;
    lengths.insert(*files.file_size(directory / "log"));
  }
  CHECK(lengths.size() < 30);
  file->reset();
  CHECK((*files.read_file(directory / "log") == written));
}

TEST_CASE("where a mapped page cannot be had the bytes are written") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  auto file = files.create(directory / "log");
  REQUIRE(file);
  (*file)->reserve(1 << 20);
  const std::string before = append_numbers(**file, 100, 1'000'000);
  REQUIRE(::truncate((directory / "log").c_str(), 0) == 0);  // its pages are gone
  CHECK((*file)->append("after"));
  file->reset();
  CHECK(files.read_file(directory / "log")->substr(before.size()) == "after");
}

TEST_CASE("a pipe that takes little at a time gets every byte in order") {
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  const FileDescriptor reading(ends[0]);
  std::string sent;
  for (int number = 0; number < 200'000; ++number) sent += std::to_string(number);
  std::vector<std::string_view> parts;
  for (std::size_t at = 0; at < sent.size(); at += 777)
    parts.push_back(std::string_view(sent).substr(at, 777));
  std::string received;
  std::thread reader([&] {
    char buffer[5000];
    ssize_t got = 0;
    while ((got = ::read(reading.get(), buffer, sizeof buffer)) > 0)
      received.append(buffer, static_cast<std::size_t>(got));
  });
  {
    PosixWritableFile file("pipe", FileDescriptor(ends[1]));
    CHECK(file.append(parts));
    CHECK(file.size() == sent.size());
  }
  reader.join();
  CHECK((received == sent));
}

TEST_CASE("a file that is too large to be read whole is refused") {
  const TemporaryDirectory directory;
  PosixFileSystem files;
  write_file(files, directory / "file", "x");
  REQUIRE(::truncate((directory / "file").c_str(), (off_t{64} << 20) + 1) == 0);
  const auto bytes = files.read_file(directory / "file");
  REQUIRE_FALSE(bytes);
  CHECK(bytes.error().code == ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace ouro::net::posix_file_system_test
