#include "backup/format/table_list.hpp"

#include "base/text.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <string>
#include <utility>

namespace ouro::backup {
namespace {

Error malformed_table_list() {
  return {ErrorCode::corruption, "its table definitions do not decode"};
}

}  // namespace

Result<std::vector<SavedTable>> parse_table_list(std::string_view json) try {
  const nlohmann::json list = nlohmann::json::parse(json);
  if (!list.is_array()) return malformed_table_list();
  std::vector<SavedTable> tables;
  for (const nlohmann::json& table : list) {
    std::string name = table.at("name").get<std::string>();
    const auto id = parse_integer<std::uint64_t>(table.at("id").get<std::string>(), 16);
    if (!id || (!tables.empty() && name <= tables.back().name)) return malformed_table_list();
    tables.push_back({std::move(name), *id, table.at("definition").get<std::string>()});
  }
  return tables;
} catch (const nlohmann::json::exception&) {
  return malformed_table_list();
}

}  // namespace ouro::backup
