// Lists the keys of a strong bucket by merging pages of its shards.
#pragma once

#include "strong/model/cursors.hpp"
#include "strong/service/shard_client.hpp"

namespace ouro::strong {

Task<Outcome<Listing>> list_keys(ShardClient& client, BucketRoute route, List list,
                                 Instant deadline);

/// Pins a cut of the list's range, and stores its pins and positions in `cursor`.
Task<Outcome<void>> take_cut(ShardClient& client, BucketRoute route, const List& list,
                             Cursor& cursor, Instant deadline);

/// Marks a finished cut to be evicted first. It is kept so that the last page can be repeated.
void release_cut(ShardClient& client, const BucketRoute& route, const List& list,
                 const Cursor& cursor);

std::optional<Failure> check_list(const List& list);

/// Reads the page at `cursor`, from its cut if it has one, and advances the cursor on success.
Task<Outcome<Page>> read_page(ShardClient& client, BucketRoute route, const List& list,
                              Cursor& cursor, Instant deadline);

}  // namespace ouro::strong
