#include "engine/wal/wal_reader.hpp"

#include <span>

namespace ouro::engine {
namespace {

Result<std::string> read_all(FileSystem& files, const std::string& path) {
  auto file = files.open(path);
  if (!file) return file.error();
  std::string bytes((*file)->size(), '\0');
  if (bytes.empty()) return bytes;
  if (Status read = (*file)->read(0, std::span(bytes.data(), bytes.size()), ReadMode::blocking);
      !read)
    return read.error();
  return bytes;
}

}  // namespace

Result<LogReader> LogReader::open(FileSystem& files, const std::string& path, LogKind kind,
                                  std::uint64_t number) {
  auto bytes = read_all(files, path);
  if (!bytes) return bytes.error();
  auto header = decode_log_header(*bytes, kind, number);
  if (!header) return Error{header.error().code, path + ": " + header.error().message};
  return LogReader(path, std::move(*bytes), *header);
}

Result<bool> LogReader::is_unborn(FileSystem& files, const std::string& path, LogKind kind,
                                  std::uint64_t number) {
  const auto size = files.file_size(path);
  if (!size) return size.error();
  if (*size > log_header_size) return false;
  auto bytes = read_all(files, path);
  if (!bytes) return bytes.error();
  const auto header = decode_log_header(*bytes, kind, number);
  return !header && header.error().code == ErrorCode::corruption;
}

std::optional<LogFrame> LogReader::next() {
  LogFrame frame;
  if (!read_frame(bytes_, end_, header_, frame)) return std::nullopt;
  end_ = frame.end;
  return frame;
}

Status LogReader::check_tail() const {
  if (const auto later = find_proof(bytes_, end_, header_))
    return Error{
        ErrorCode::corruption,
        path_ + " at " + std::to_string(end_) + ": no valid frame, but the frame at " +
            std::to_string(later->offset) +
            " shows that one was synced; restore the file or rebuild the node from replicas"};
  return {};
}

void LogReader::verify(std::uint64_t end, VerifyReport& report) {
  while (end_ < end && next()) ++report.blocks;
  if (end_ != end)
    report.damage.push_back(path_ + " at " + std::to_string(end_) +
                            ": no valid frame, though the log was written up to " +
                            std::to_string(end));
}

std::optional<FoundFrame> find_proof(std::string_view log_bytes, std::uint64_t end,
                                     const LogHeader& log) {
  auto later = find_frame(log_bytes, end, log);
  while (later && later->frame.synced_upto <= end)
    later = find_frame(log_bytes, later->frame.end, log);
  return later;
}

}  // namespace ouro::engine
