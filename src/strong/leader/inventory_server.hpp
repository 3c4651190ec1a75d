// Lists a shard's leases and receipts for a conversion.
#pragma once

#include "strong/inventory.hpp"
#include "strong/leader/term_context.hpp"

namespace ouro::strong {

/// Responds with one page, which covers all writes that the leader has logged so far.
void serve_inventory(TermContext& term, CallHandle call, InventoryCall request);

}  // namespace ouro::strong
