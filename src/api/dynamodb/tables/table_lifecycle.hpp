// How a definition gets its ids, and how it advances with what the shards report. Pure.
#pragma once

#include "base/random.hpp"
#include "cluster/state/tables.hpp"
#include "strong/table_survey.hpp"

#include <optional>

namespace ouro::api::ddb {

/// Replaces each id that is 0.
void assign_ids(cluster::TableDefinition& table, Random& random);

/// The definition of a new, empty table that is otherwise like `table`. Its ids are 0.
[[nodiscard]] cluster::TableDefinition as_new_table(cluster::TableDefinition table);

/// Whether the table is active, and its indexes and its stream are ready.
[[nodiscard]] bool is_settled(const cluster::TableDefinition& table);

/// The definition with the progress that `survey` proves. Nothing if its deletion is complete.
[[nodiscard]] std::optional<cluster::TableDefinition> with_progress(
    cluster::TableDefinition table, const strong::TableSurvey& survey);

}  // namespace ouro::api::ddb
