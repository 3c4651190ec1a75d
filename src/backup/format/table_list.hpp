// The JSON list of a bucket's tables, as a node reports it and a schema record stores it.
#pragma once

#include "backup/format/manifest.hpp"

#include <string_view>
#include <vector>

namespace ouro::backup {

/// Error corruption, also if the names do not ascend.
[[nodiscard]] Result<std::vector<SavedTable>> parse_table_list(std::string_view json);

}  // namespace ouro::backup
