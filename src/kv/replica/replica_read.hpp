// What does this node's replica tell a reader?
#pragma once

#include "kv/replica/part.hpp"
#include "kv/storage/local_reader.hpp"
#include "runtime/clock.hpp"

#include <optional>
#include <string>

namespace ouro::kv {

/// The moment at which a replica whose clock says `here` decides for a reader whose clock says
/// `asked` (0: it did not say) what has expired. The reader's, so that all replicas of one read
/// agree; but no clock that is ahead by more than stamps may be, this one or the reader's, makes
/// anybody drop what has time left.
WallTime judged_at(WallTime asked, WallTime here);

/// The same as read_replica() tells, if memory and page cache can tell it now. Most reads end here:
/// it costs no coroutine.
std::optional<LocalObject> replica_at_hand(const Collaborators& with, ArcId arc,
                                           const std::string& data_key, WallTime as_of);

/// The key as this node durably holds it, without the values that had expired at `as_of` by the
/// reader's clock. They are gone here before this answers (HomeStore::expire()). Nobody waits for
/// it after `deadline`.
Task<Result<LocalObject>> read_replica(Collaborators with, ArcId arc, std::string data_key,
                                       WallTime as_of, Instant deadline);

}  // namespace ouro::kv
