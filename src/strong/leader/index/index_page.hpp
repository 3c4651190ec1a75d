// Reads a shard's page of a query or of an index scan from one snapshot (rule I4).
#pragma once

#include "strong/leader/page_source.hpp"
#include "strong/model/messages.hpp"

namespace ouro::strong {

/// For an offloaded job. `wanted` is `request.index`. Failures: index_building, index_failed,
/// too_many, and those of a list's page.
Outcome<Page> scan_index_page(const Rows& rows, const PageCall& request, const IndexRange& wanted,
                              const PageSource& source);

}  // namespace ouro::strong
