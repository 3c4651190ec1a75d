// Interprets the definition of a table in a backup, which the backup library treats as opaque.
#pragma once

#include "backup/format/manifest.hpp"
#include "base/base64.hpp"
#include "cluster/state/tables.hpp"

#include <cstdint>
#include <string>

namespace ouro::cli {

/// RestoreOptions::check_table. A definition that this release cannot read is left to the cluster.
inline Status check_saved_table(const backup::SavedTable& saved, std::uint32_t level) {
  const Result<std::string> bytes = decode_base64(saved.definition, Base64::standard);
  if (!bytes) return {};
  const Result<cluster::TableDefinition> table = cluster::decode_table(*bytes);
  return table ? cluster::check_table_level(*table, level) : Status();
}

}  // namespace ouro::cli
