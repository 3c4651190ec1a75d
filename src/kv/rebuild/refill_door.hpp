// What does a node answer while it fetches what a repair of its database has cost it?
#pragma once

#include "kv/storage/rebuild_gate.hpp"
#include "kv/transfer/transfer_homes.hpp"
#include "runtime/message_kinds.hpp"
#include "runtime/peers.hpp"
#include "runtime/world.hpp"

#include <cstdint>

namespace ouro::kv {

/// Nothing, but to others in the same state: they get all that is here. Two nodes that were
/// repaired at once would otherwise wait for each other for ever, and each may have what the other
/// lost. Nobody else may take this node's word for what it had acknowledged. For use on one loop;
/// borrows its parts.
class RefillDoor final : public PeerHandler {
 public:
  RefillDoor(Loop& loop, TransferHomes& homes) : loop_(loop), homes_(homes) {}

  Task<Message> answer(NodeId from, Message request, Instant deadline) override;

  /// Whether `request` is for answer(): it concerns an arc that is being rebuilt.
  static bool takes(const Message& request, const RebuildGate& rebuilding);

 private:
  Task<bool> is_refilling(NodeId node, Instant deadline);

  Loop& loop_;
  TransferHomes& homes_;
};

}  // namespace ouro::kv
