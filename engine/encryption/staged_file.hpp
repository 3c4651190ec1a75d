// A file that gets its name only when it is first synced.
#pragma once

#include "base/file_system.hpp"

#include <memory>
#include <string>

namespace ouro::engine {

/// Creates `temporary`. The first sync() renames it to `path`; until then the destructor removes
/// it. `files` must outlive the result.
Result<std::unique_ptr<WritableFile>> create_staged_file(FileSystem& files, std::string temporary,
                                                         std::string path);

}  // namespace ouro::engine
