// A replica's part of a query: it filters, projects and aggregates its own records (rules I2, I8).
#pragma once

#include "engine/db.hpp"
#include "kv/model/index/index_schema.hpp"
#include "kv/scan/name_page.hpp"
#include "runtime/steps.hpp"

namespace ouro::kv {

/// Answers an order that has a query. `options` must have a snapshot. Errors: as nominate_keys().
/// Borrows its arguments.
Steps<Result<NamePage>> evaluate_query(engine::Db& db, const NameOrder& order,
                                       const IndexSchema& index, const engine::ReadOptions& options,
                                       const StepTimer& timer);

}  // namespace ouro::kv
