// Reads a shard's response to any PageCall from one snapshot.
#pragma once

#include "strong/leader/page_source.hpp"
#include "strong/model/messages.hpp"

namespace ouro::strong {

/// For an offloaded job.
Outcome<Page> scan_page(const Rows& rows, const PageCall& request, const PageSource& source);

}  // namespace ouro::strong
