#include "engine/offline/log_bytes.hpp"

#include <span>
#include <utility>

namespace ouro::engine {

Result<LogBytes> LogBytes::read(FileSystem& files, const std::string& path, LogKind kind,
                                std::uint64_t number) {
  auto file = files.open(path);
  if (!file) return file.error();
  LogBytes log;
  log.path = path;
  log.bytes.resize((*file)->size());
  if (!log.bytes.empty()) {
    const std::span<char> all(log.bytes.data(), log.bytes.size());
    if (Status read = (*file)->read(0, all, ReadMode::blocking); !read) return read.error();
  }
  const auto header = decode_log_header(log.bytes, kind, number);
  if (header)
    log.header = *header;
  else if (header.error().code != ErrorCode::corruption)
    return Error{header.error().code, path + ": " + header.error().message};
  return log;
}

}  // namespace ouro::engine
