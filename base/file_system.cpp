#include "base/file_system.hpp"

namespace ouro {

Result<std::unique_ptr<WritableFile>> FileSystem::create_new(const std::string& path) {
  if (exists(path)) return Error{ErrorCode::exists, "create " + path + ": the file exists"};
  return create(path);
}

Result<std::unique_ptr<FileLock>> FileSystem::pin_directory(const std::string&) {
  return std::unique_ptr<FileLock>();
}

Status FileSystem::verify_pins() { return {}; }

Status replace_file(FileSystem& files, const std::string& path, std::string_view bytes) {
  const std::string temporary = path + ".tmp";
  {
    auto file = files.create(temporary);
    if (!file) return file.error();
    if (const Status written = (*file)->append(bytes); !written) return written.error();
    if (const Status synced = (*file)->sync(); !synced) return synced.error();
  }
  if (const Status renamed = files.rename(temporary, path); !renamed) return renamed.error();
  return files.sync_directory(directory_of(path));
}

std::string directory_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

}  // namespace ouro
