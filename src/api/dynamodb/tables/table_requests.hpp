// Turns the requests that create or change a table into definitions. Pure.
#pragma once

#include "api/dynamodb/parameters.hpp"
#include "cluster/state/tables.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api::ddb {

/// A valid request to change a table.
struct TableEdit {
  std::string table{};
  /// Changes the present definition, and leaves the ids of new indexes 0. It is called again if
  /// another request has changed the table first.
  std::function<std::optional<ApiError>(cluster::TableDefinition&)> apply{};
};

/// Without ids and without the time of creation.
[[nodiscard]] Expected<cluster::TableDefinition> parse_create_table(Parameter in);
[[nodiscard]] Expected<TableEdit> parse_update_table(Parameter in);
[[nodiscard]] Expected<TableEdit> parse_delete_table(Parameter in);
[[nodiscard]] Expected<TableEdit> parse_update_ttl(Parameter in);
[[nodiscard]] Expected<TableEdit> parse_update_backups(Parameter in);
[[nodiscard]] Expected<TableEdit> parse_tag_resource(Parameter in);
[[nodiscard]] Expected<TableEdit> parse_untag_resource(Parameter in);

/// The parameter TableName. Fails with any error that was noted before.
[[nodiscard]] Expected<std::string> named_table(Parameter in);
/// Likewise, the table that the parameter ResourceArn names.
[[nodiscard]] Expected<std::string> tagged_table(Parameter in);

}  // namespace ouro::api::ddb
