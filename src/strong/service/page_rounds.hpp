// Makes the calls of a PageMerge. Scans, queries, backups and tables all read their pages so.
#pragma once

#include "strong/model/cursors.hpp"
#include "strong/model/page_merge.hpp"
#include "strong/service/shard_client.hpp"

#include <string>

namespace ouro::strong {

struct PageRead {
  PageOrder order;       ///< Its pins are taken from `cursor`.
  std::string prefix;    ///< Selects the shards.
  const Cursor& cursor;  ///< Only its cut is used, if it has one.
  Instant deadline;
};

/// Starts again after a split, or if a shard has lost its brief snapshot.
Task<Outcome<MergedPage>> gather_page(ShardClient& client, BucketRoute route, PageRead read);

}  // namespace ouro::strong
