#include "security/audit_log.hpp"

#include "runtime/time_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

namespace ouro::security {
namespace {

constexpr std::uint64_t segments_per_limit = 8;
constexpr std::uint64_t stream_write_bytes = std::uint64_t{32} << 10;

std::uint64_t count_lines(std::string_view lines) {
  return static_cast<std::uint64_t>(std::ranges::count(lines, '\n'));
}

/// The first line, and as many more whole lines as fit into `room`.
std::string_view leading_lines(std::string_view lines, std::uint64_t room) {
  if (lines.size() <= room) return lines;
  const std::size_t last = lines.substr(0, room).rfind('\n');
  return lines.substr(0, (last != lines.npos ? last : lines.find('\n')) + 1);
}

}  // namespace

AuditLog::AuditLog(FileSystem& files, Lane& lane, Options options)
    : files_(files), lane_(lane), options_(std::move(options)) {}

void AuditLog::append(std::string_view line, WallTime now) {
  {
    const std::lock_guard lock(mutex_);
    newest_ = now;
    if (queue_.size() + line.size() > options_.queue_bytes_max) {
      ++unreported_;
      dropped_.add();
      dropped_at_ = now;
      return;
    }
    queue_ += line;
    if (std::exchange(posted_, true)) return;
  }
  lane_.post([this] { drain(); });
}

void AuditLog::retry() {
  {
    const std::lock_guard lock(mutex_);
    if (unreported_ == 0 || std::exchange(posted_, true)) return;
  }
  lane_.post([this] { drain(); });
}

std::string AuditLog::problem() const {
  const std::lock_guard lock(mutex_);
  return problem_;
}

bool AuditLog::busy() const {
  const std::lock_guard lock(mutex_);
  return posted_;
}

void AuditLog::drain() {
  std::string lines;
  std::uint64_t reported = 0;
  {
    const std::lock_guard lock(mutex_);
    lines.swap(queue_);
    reported = std::exchange(unreported_, 0);
    if (reported > 0)
      lines += fmt::format(R"({{"time":"{}","log":"{}","event":"dropped","records":{}}}{})",
                           rfc3339(newest_), options_.name, reported, '\n');
  }
  const std::uint64_t marker = reported > 0 ? 1 : 0;
  std::string_view rest = lines;
  const Status status = options_.stream ? write_stream(rest) : write_files(rest);
  const std::uint64_t lost = rest.empty() ? 0 : count_lines(rest) - marker;
  written_.add(count_lines(lines) - marker - lost);
  dropped_.add(lost);
  if (!status) file_.reset();  // its tail is unknown
  {
    const std::lock_guard lock(mutex_);
    problem_ = status ? std::string() : status.error().message;
    if (!rest.empty()) unreported_ += reported + lost;
    if (lost > 0) dropped_at_ = newest_;
    posted_ = !queue_.empty();
    if (!posted_) return;
  }
  lane_.post([this] { drain(); });
}

// Both writers remove from `lines` what they have written.
Status AuditLog::write_stream(std::string_view& lines) {
  while (!lines.empty()) {
    if (abandoned_) return Error{ErrorCode::closed, "the node is shutting down"};
    const std::string_view piece = leading_lines(lines, stream_write_bytes);
    if (Status written = options_.stream(piece); !written) return written;
    lines.remove_prefix(piece.size());
  }
  return {};
}

Status AuditLog::write_files(std::string_view& lines) {
  const std::uint64_t segment_max = bytes_max_ / segments_per_limit;
  while (!lines.empty()) {
    if (file_ == nullptr || file_->size() >= segment_max || !file_is_in_place())
      if (Status begun = begin_segment(); !begun) return begun;
    const std::string_view piece =
        leading_lines(lines, segment_max - std::min(segment_max, file_->size()));
    if (Status room = make_room(piece.size()); !room) return room;
    if (Status appended = file_->append(piece); !appended) return appended;
    segments_.back().bytes += piece.size();
    last_written_ = segments_.back().number;
    if (options_.sync)
      if (Status synced = file_->sync(); !synced) return synced;
    lines.remove_prefix(piece.size());
  }
  return {};
}

// A log shipper may have deleted, moved, replaced or truncated the open file.
bool AuditLog::file_is_in_place() const {
  const Result<std::uint64_t> size = files_.file_size(path_of(segments_.back().number));
  return size && *size == file_->size();
}

Status AuditLog::find_segments() {
  if (Status made = files_.create_directory(options_.directory); !made) return made;
  const Result<std::vector<std::string>> names = files_.list(options_.directory);
  if (!names) return names.error();
  segments_.clear();
  for (const std::string& name : *names) {
    if (!name.starts_with(options_.name + "-")) continue;
    Segment segment;
    std::from_chars(name.data() + options_.name.size() + 1, name.data() + name.size(),
                    segment.number);
    const std::string path = path_of(segment.number);
    if (path != options_.directory + "/" + name) continue;
    const Result<std::uint64_t> size = files_.file_size(path);
    if (!size) continue;  // a log shipper has just moved it
    segment.bytes = *size;
    segments_.push_back(segment);
  }
  std::ranges::sort(segments_, {}, &Segment::number);
  return {};
}

Status AuditLog::begin_segment() {
  file_.reset();
  if (Status found = find_segments(); !found) return found;
  const std::uint64_t newest = segments_.empty() ? 0 : segments_.back().number;
  // A full disk leaves an empty file at each attempt. Reusing it keeps old files from being
  // evicted. A name that has had records is not reused, since an archive may hold a file of it.
  const bool reuse = newest > last_written_ && segments_.back().bytes == 0;
  if (!reuse) segments_.push_back({std::max(last_written_, newest) + 1, 0});
  const std::string path = path_of(segments_.back().number);
  Result<std::unique_ptr<WritableFile>> file =
      reuse ? files_.create(path) : files_.create_new(path);
  if (!file) return file.error();
  file_ = *std::move(file);
  return options_.sync ? files_.sync_directory(options_.directory) : Status();
}

Status AuditLog::make_room(std::uint64_t bytes) {
  std::uint64_t total = bytes;
  for (const Segment& segment : segments_) total += segment.bytes;
  while (segments_.size() > 1 && (total > bytes_max_ || segments_.size() > files_max)) {
    const std::string path = path_of(segments_.front().number);
    if (Status removed = files_.remove(path); !removed && files_.exists(path)) return removed;
    total -= segments_.front().bytes;
    segments_.pop_front();
  }
  return {};
}

std::string AuditLog::path_of(std::uint64_t number) const {
  return fmt::format("{}/{}-{:08}.jsonl", options_.directory, options_.name, number);
}

}  // namespace ouro::security
