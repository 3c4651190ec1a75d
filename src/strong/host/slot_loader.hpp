// Builds the files of a fresh slot from the rows of a snapshot, without the engine's log.
#pragma once

#include "engine/bulk_load.hpp"
#include "strong/host/shard_format.hpp"

#include <string>
#include <string_view>

namespace ouro::strong {

/// For use on one lane. Borrows the database.
class SlotLoader {
 public:
  SlotLoader(engine::Db& db, ShardId id, RowSlot slot);

  /// Takes the next rows command of the stream. False ends the load: the earlier commands are
  /// installed, and this one and all later ones must be committed. That happens after the
  /// snapshot's last row, if the disk is full, and if the slot has old deletion markers.
  Result<bool> take(std::string_view command);

 private:
  engine::Db& db_;
  const std::string prefix_;
  const engine::Range range_;
  engine::BulkLoad load_;
  std::string last_key_;
};

}  // namespace ouro::strong
