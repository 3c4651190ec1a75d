// Applies the archives of idempotency records to the keys of merged pages (R25).
#pragma once

#include "kv/replica/part.hpp"
#include "kv/scan/merge_pages.hpp"
#include "runtime/task.hpp"

#include <span>
#include <vector>

namespace ouro::kv {

/// consult_archives() for the keys that have diverged. Their values are records
/// (PageOrder::records), and a key that lacks the bytes of one is skipped. Error corruption for a
/// malformed record.
Task<Result<std::vector<NodeId>>> correct_diverged(Collaborators with, std::vector<NodeId> nodes,
                                                   std::span<MergedKey> keys, Instant deadline);

}  // namespace ouro::kv
