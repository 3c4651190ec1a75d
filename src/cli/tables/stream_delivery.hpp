// The work of a trigger while it holds its lock: follows the shards, and saves the checkpoint.
#pragma once

#include "cli/tables/shard_delivery.hpp"

#include <atomic>
#include <string>

namespace ouro::cli {

struct Trigger {
  DeliveryRoute route;
  std::string table;
  std::string key;           ///< Of the checkpoint, and the name of the lock.
  bool from_oldest = false;  ///< Where it begins without a checkpoint.
};

/// The ARN of the table's newest stream.
sdk::Outcome<std::string> latest_stream_of(const Trigger& trigger);

/// Delivers until `stopping` is set or the lock is lost. The stream's end is the failure
/// stream_ended. On return, no batch is in flight.
sdk::Outcome<void> deliver_stream(const Trigger& trigger, const sdk::Lock& lock,
                                  const std::atomic<bool>& stopping);

/// Moves the checkpoint past what no longer exists, and past nothing else: a shard with a gap to
/// its oldest record, and from a stream that is delivered or gone to the beginning of the next.
sdk::Outcome<void> resume_at_oldest(const Trigger& trigger, const sdk::Lock& lock);

/// Whether a read failed because the stream does not have its position. A forced recovery can leave
/// that beyond the end of its shard.
bool is_position_lost(const sdk::Failure& failure);

}  // namespace ouro::cli
