#include "strong/size_groups.hpp"

#include "strong/model/index/index_rows.hpp"
#include "strong/model/rows.hpp"

namespace ouro::strong {

std::string_view size_group_of(std::string_view row) {
  if (row.starts_with(static_cast<char>(RowKind::index)))
    return row.substr(0, index_row_prefix_size);
  // The keys of transactions' tokens begin with '!'.
  if (!row.starts_with(static_cast<char>(RowKind::key)) || row.substr(1).starts_with('!'))
    return {};
  const std::size_t slash = row.find('/');
  return slash == std::string_view::npos ? std::string_view() : row.substr(0, slash + 1);
}

std::string_view table_of_size_group(std::string_view group) {
  if (!group.starts_with(static_cast<char>(RowKind::key))) return {};
  return group.substr(1, group.size() - 2);
}

}  // namespace ouro::strong
