// Reads a shard's response to any PageCall from one snapshot.
#pragma once

#include "runtime/steps.hpp"
#include "strong/leader/page_source.hpp"
#include "strong/model/messages.hpp"

namespace ouro::strong {

/// For an offloaded job. Borrows its arguments. Except for a fetch, the page ends early once
/// `timer` is late.
Steps<Outcome<Page>> scan_page(const Rows& rows, const PageCall& request, const PageSource& source,
                               const StepTimer& timer = untimed);

}  // namespace ouro::strong
