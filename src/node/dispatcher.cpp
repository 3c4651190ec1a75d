#include "node/dispatcher.hpp"

#include "kv/repair/refill_door.hpp"
#include "runtime/coroutine.hpp"
#include "strong/host/shard_wire.hpp"

#include <utility>

namespace ouro::node {

Task<Message> Dispatcher::answer(NodeId from, Message request, Instant deadline) {
  if (strong::is_shard_message(request.kind))
    return shards_.answer(from, std::move(request), deadline);
  if (api::NodeDocuments::takes(request.kind)) return documents_.answer(std::move(request));
  if (kv::RefillDoor::takes(request, rebuilding_))
    return refill_.answer(from, std::move(request), deadline);
  return store_.answer(from, std::move(request), deadline);
}

}  // namespace ouro::node
