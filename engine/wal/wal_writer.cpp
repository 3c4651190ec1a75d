#include "engine/wal/wal_writer.hpp"

#include "base/check.hpp"

#include <algorithm>

namespace ouro::engine {

Result<std::unique_ptr<LogWriter>> LogWriter::create(FileSystem& files, const std::string& path,
                                                     const LogHeader& header) {
  auto file = files.create_new(path);
  if (!file) return file.error();
  if (Status written = (*file)->append(encode_log_header(header)); !written) return written.error();
  if (Status synced = (*file)->sync(); !synced) return synced.error();
  if (Status synced = files.sync_directory(directory_of(path)); !synced) return synced.error();
  return std::unique_ptr<LogWriter>(new LogWriter(std::move(*file), path, header));
}

// Each step as large as the file, within bounds: a small log wastes little, a large one asks
// seldom.
void LogWriter::reserve(std::uint64_t end) {
  constexpr std::uint64_t least = 64 * 1024;
  constexpr std::uint64_t most = 8 * 1024 * 1024;
  if (end <= reserved_) return;
  reserved_ = end + std::clamp(std::min(end, preallocation_max_), least, most);
  file_->reserve(reserved_);
}

Status LogWriter::append(std::string& buffer, LogFrame frame, FramePacker* packer) {
  check(file_->size() == end_);
  frame.synced_upto = synced_;
  const std::string_view bytes = finish_frame(buffer, frame, header_, end_, packer);
  reserve(end_ + bytes.size());
  if (Status written = file_->append(bytes); !written) return written;
  end_ += bytes.size();
  if (frame.type != FrameType::pad) content_end_ = end_;
  told_ = synced_;
  return {};
}

Status LogWriter::tell_synced() {
  if (told_ == synced_) return {};
  std::string buffer;
  begin_frame(buffer);
  LogFrame pad;
  pad.type = FrameType::pad;
  return append(buffer, pad);
}

Status LogWriter::sync() {
  if (Status synced = file_->sync(); !synced) return synced;
  synced_ = end_;
  return {};
}

}  // namespace ouro::engine
