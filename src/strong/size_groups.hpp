// What the host, which does not interpret rows, needs in order to count them by table and index.
#pragma once

#include <string_view>

namespace ouro::strong {

/// In a bucket of tables: the prefix that the row shares with all others of its table or index.
/// Empty for other kinds of row.
std::string_view size_group_of(std::string_view row);

/// The name of the table whose items that group has; empty for an index.
std::string_view table_of_size_group(std::string_view group);

}  // namespace ouro::strong
