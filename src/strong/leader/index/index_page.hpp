// Reads a shard's page of a query or of an index scan from one snapshot (rule I4).
#pragma once

#include "runtime/steps.hpp"
#include "strong/leader/page_source.hpp"
#include "strong/model/messages.hpp"

#include <functional>
#include <optional>

namespace ouro::strong {

/// For an offloaded job. `wanted` is `request.index`. Failures: index_building, index_failed,
/// too_many, and those of a list's page.
Steps<Outcome<Page>> scan_index_page(const Rows& rows, const PageCall& request,
                                     const IndexRange& wanted, const PageSource& source,
                                     const StepTimer& timer);

/// Reduces a whole row to what the call's query or attributes show of it. Nothing if a query
/// cannot have matched it. Borrows the call.
using RowProjection = std::function<std::optional<KeyRow>(KeyRow)>;
Outcome<RowProjection> projection_of(const PageCall& request);

}  // namespace ouro::strong
