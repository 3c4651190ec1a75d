#include "net/disk/posix_file.hpp"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <chrono>
#include <system_error>
#include <utility>

namespace ouro::net {
namespace {

/// What all files of the process may have in the disk's queue: 17 ms of work at 125 MB/s.
constexpr std::uint64_t writeback_bytes = std::uint64_t{2} << 20;
constexpr std::uint64_t writeback_piece_min = std::uint64_t{128} << 10;
std::atomic<int> files_in_writeback = 0;

ErrorCode code_of(int number) {
  switch (number) {
    case ENOENT:
    case ENOTDIR:
      return ErrorCode::not_found;
    case EEXIST:
    case ENOTEMPTY:
      return ErrorCode::exists;
    case EACCES:
    case EPERM:
    case EROFS:
    case ELOOP:  // a symbolic link stands where a file should
      return ErrorCode::denied;
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
      return ErrorCode::no_space;
    case EMFILE:
    case ENFILE:
      return ErrorCode::busy;
    case EINVAL:
    case ENAMETOOLONG:
      return ErrorCode::invalid_argument;
    default:
      return ErrorCode::io;
  }
}

// The pieces of one writev, from wherever the last one stopped.
class Pieces {
 public:
  explicit Pieces(std::span<const std::string_view> parts) : parts_(parts) { skip_finished(); }

  bool done() const { return parts_.empty(); }

  int fill(std::span<iovec> vectors) const {
    std::size_t count = 0;
    std::size_t skip = offset_;
    for (const std::string_view part : parts_.first(std::min(parts_.size(), vectors.size()))) {
      vectors[count].iov_base = const_cast<char*>(part.data() + skip);
      vectors[count].iov_len = part.size() - skip;
      ++count;
      skip = 0;
    }
    return static_cast<int>(count);
  }

  void advance(std::size_t written) {
    offset_ += written;
    skip_finished();
  }

 private:
  void skip_finished() {
    while (!parts_.empty() && offset_ >= parts_.front().size()) {
      offset_ -= parts_.front().size();
      parts_ = parts_.subspan(1);
    }
  }

  std::span<const std::string_view> parts_;
  std::size_t offset_ = 0;  // into the first part
};

}  // namespace

Error system_error(int number, std::string_view operation, const std::string& path) {
  std::string message(operation);
  message += ' ';
  message += path;
  message += ": ";
  message += std::system_category().message(number);
  if (number == EMFILE || number == ENFILE) message += " (raise the limit on open files)";
  if (number == ELOOP) message += " (symbolic links are not followed here)";
  return Error{code_of(number), std::move(message)};
}

FileDescriptor::~FileDescriptor() {
  if (number_ >= 0) ::close(number_);
}

Result<FileDescriptor> open_file(const std::string& path, int flags) {
  return open_file_at(AT_FDCWD, path.c_str(), flags, path);
}

Result<FileDescriptor> open_file_at(int directory, const char* name, int flags,
                                    const std::string& path) {
  int number = -1;
  do number = ::openat(directory, name, flags | O_CLOEXEC, 0600);
  while (number < 0 && errno == EINTR);
  if (number < 0) return system_error(errno, "open", path);
  return FileDescriptor(number);
}

PosixWritableFile::~PosixWritableFile() {
  set_in_writeback(false);
  // Without it whoever reads the file finds zeros behind its content, as after a crash.
  const bool padded = tail_.used() || zeroed_ > size_;
  if (padded && ::ftruncate(file_.get(), static_cast<off_t>(size_)) != 0) return;
}

Status PosixWritableFile::append(std::span<const std::string_view> parts) {
  // Pages that a sync has cleaned are as dear to map as to write.
  constexpr unsigned patience = 4;
  if (allocated_ <= size_ || ++unsynced_appends_ <= patience) return write(parts);
  if (!tail_.append(file_.get(), size_, allocated_, parts)) return write(parts);
  for (const std::string_view part : parts) size_ += part.size();
  return {};
}

Status PosixWritableFile::write(std::span<const std::string_view> parts) {
  if (tail_.used() && ::lseek(file_.get(), static_cast<off_t>(size_), SEEK_SET) < 0)
    return system_error(errno, "seek", path_);
  std::array<iovec, 64> vectors;
  for (Pieces pieces(parts); !pieces.done();) {
    const int count = pieces.fill(vectors);
    const ssize_t written = count == 1
                                ? ::write(file_.get(), vectors[0].iov_base, vectors[0].iov_len)
                                : ::writev(file_.get(), vectors.data(), count);
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0)
      return system_error(written < 0 ? errno : EIO, "write",
                          path_ + " at " + std::to_string(size_));
    size_ += static_cast<std::uint64_t>(written);
    pieces.advance(static_cast<std::size_t>(written));
  }
  if (allocated_ == 0) start_writeback();
  return {};
}

// Files divide the allowance instead of taking turns, so a starved thread holds up no other.
void PosixWritableFile::start_writeback() {
  const auto files = static_cast<unsigned>(std::max(files_in_writeback.load(), 2));
  const std::uint64_t piece = std::max(writeback_bytes / std::bit_ceil(files), writeback_piece_min);
  const std::uint64_t end = size_ - size_ % piece;
  if (end <= written_back_) return;
  // The call has worked for this file, so an error is that of a write, which the kernel reports
  // only once. ENOSYS is from a sandbox that cannot wait.
  if (in_writeback_ && ::sync_file_range(file_.get(), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE) != 0 &&
      errno != ENOSYS)
    writeback_error_ = errno;
  const std::uint64_t begin = std::exchange(written_back_, end);
  const bool started =
      ::sync_file_range(file_.get(), static_cast<off_t>(begin), static_cast<off_t>(end - begin),
                        SYNC_FILE_RANGE_WRITE) == 0;
  set_in_writeback(started && !is_log_);
}

void PosixWritableFile::set_in_writeback(bool active) {
  if (std::exchange(in_writeback_, active) != active) files_in_writeback += active ? 1 : -1;
}

// Every byte is then written twice, which pays only for a steady run of small syncs.
void PosixWritableFile::zero_ahead() {
  constexpr std::uint64_t small_sync_bytes = std::uint64_t{256} << 10;
  constexpr unsigned small_syncs_min = 16;
  constexpr std::uint64_t step_bytes = std::uint64_t{1} << 20;
  const bool small = size_ - std::exchange(synced_, size_) <= small_sync_bytes;
  small_syncs_ = small ? std::min(small_syncs_ + 1, small_syncs_min) : 0;
  if (small_syncs_ < small_syncs_min || zeroed_ >= size_ + small_sync_bytes) return;
  const std::uint64_t begin = std::max(size_, zeroed_);
  if (begin >= allocated_) return;
  zeroed_ = std::min(begin + step_bytes, allocated_);
  static const std::string zeros(step_bytes, '\0');
  // After a failure the appends extend the file themselves, and report what is wrong with it.
  if (::pwrite(file_.get(), zeros.data(), zeroed_ - begin, static_cast<off_t>(begin)) < 0)
    small_syncs_ = 0;
}

SyncTotals& sync_totals() {
  static SyncTotals totals;
  return totals;
}

Status PosixWritableFile::sync() {
  if (writeback_error_ != 0) return system_error(writeback_error_, "sync", path_);
  unsynced_appends_ = 0;
  zero_ahead();
  const auto began = std::chrono::steady_clock::now();
  // Not repeated on failure: the kernel may have dropped the bytes it could not write, and would
  // then report success.
  if (::fdatasync(file_.get()) != 0) return system_error(errno, "sync", path_);
  const auto took = std::chrono::steady_clock::now() - began;
  sync_totals().microseconds += static_cast<std::uint64_t>(took / std::chrono::microseconds(1));
  ++sync_totals().count;
  set_in_writeback(false);
  return {};
}

void PosixWritableFile::reserve(std::uint64_t size) {
  is_log_ = true;
  // Where that is refused (no room, a file system that cannot) appending works or tells why not.
  if (size > size_ && ::fallocate(file_.get(), FALLOC_FL_KEEP_SIZE, static_cast<off_t>(size_),
                                  static_cast<off_t>(size - size_)) == 0)
    allocated_ = size;
}

Error PosixRandomFile::failure(int number, std::uint64_t offset) const {
  return system_error(number, "read", path_ + " at " + std::to_string(offset));
}

Status PosixRandomFile::read(std::uint64_t offset, std::span<char> into, ReadMode mode) const {
  while (!into.empty()) {
    const bool no_wait =
        mode == ReadMode::cached && can_tell_cached_.load(std::memory_order_relaxed);
    const iovec target{into.data(), into.size()};
    const ssize_t got =
        ::preadv2(file_.get(), &target, 1, static_cast<off_t>(offset), no_wait ? RWF_NOWAIT : 0);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0 && no_wait && (errno == EOPNOTSUPP || errno == ENOSYS)) {
      can_tell_cached_.store(false, std::memory_order_relaxed);
      continue;
    }
    // Linux 5.9 and 5.10 may return 0 instead of EAGAIN (readv(2), BUGS).
    if (no_wait && (got < 0 ? errno == EAGAIN : got == 0 && offset < size_))
      return Error{ErrorCode::would_block, "read " + path_ + ": not in memory"};
    if (got < 0) return failure(errno, offset);
    if (got == 0)
      return Error{ErrorCode::corruption, "read " + path_ + " at " + std::to_string(offset) + ": " +
                                              std::to_string(into.size()) +
                                              " bytes are missing, the file ends before them"};
    offset += static_cast<std::uint64_t>(got);
    into = into.subspan(static_cast<std::size_t>(got));
  }
  return {};
}

void PosixRandomFile::read_ahead(std::uint64_t offset, std::uint64_t size) const {
  // Only advice: a refusal changes nothing.
  static_cast<void>(::posix_fadvise(file_.get(), static_cast<off_t>(offset),
                                    static_cast<off_t>(size), POSIX_FADV_WILLNEED));
}

}  // namespace ouro::net
