#include "node/peer_key_registry.hpp"

#include "cluster/state/node_keys.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration key_recording_timeout = std::chrono::seconds(5);

}  // namespace

PeerKeys peer_keys_of(const cluster::State& state) {
  PeerKeys keys;
  for (const auto& [node, key] : state.node_keys) {
    const bool banned = is_key_banned(state, node);
    keys[key] = {node, banned};
    if (banned) continue;
    keys[key].predecessors = other_key_users(state, node);
    keys[key].successors_from = state.next_node;
  }
  return keys;
}

void PeerKeyRegistry::distribute() {
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  if (!state) return;
  PeerKeys keys = peer_keys_of(*state);
  if (keys == distributed_) return;
  distributed_ = std::move(keys);
  world_.control().peers().set_keys(distributed_);
  for (std::size_t i = 0; i < world_.loop_count(); ++i) {
    Loop& loop = world_.loop(i);
    post_to(loop.executor(), [&loop, copy = distributed_] { loop.peers().set_keys(copy); });
  }
}

bool PeerKeyRegistry::is_stale() const {
  const std::string key = world_.control().peers().own_key();
  if (recording_ || key.empty()) return false;
  const std::shared_ptr<const cluster::State> state = metadata_.state();
  if (!state) return false;
  // An unrelated node's key cannot be recorded; the node reports that as a fault.
  for (const auto& [owner, known] : state->node_keys)
    if (known == key) return may_take_key(*state, self_, owner);
  return true;
}

Task<void> PeerKeyRegistry::record_own_key() {
  Loop& loop = world_.control();
  recording_ = true;
  cluster::Command command;
  command.body = cluster::SetNodeKey{self_, loop.peers().own_key()};
  command.origin = {"the node itself", loop.clock().wall()};
  const Instant deadline = loop.clock().now() + key_recording_timeout;
  const auto recorded = co_await metadata_.propose(std::move(command), deadline);
  recording_ = false;
  if (!recorded)
    spdlog::warn(R"(msg="this node's TLS key is not recorded in the metadata yet" why={:?})",
                 recorded.error().message);
}

Message PeerKeyRegistry::with_key(Message request, const std::string& key) const {
  if (request.kind != static_cast<std::uint16_t>(cluster::MessageKind::join)) return request;
  Result<cluster::Command> command = cluster::decode_request(request);
  auto* const join = command ? std::get_if<cluster::Join>(&command->body) : nullptr;
  if (join == nullptr) return request;
  join->key = key;
  return cluster::encode_request(cluster::MessageKind::join, *command);
}

}  // namespace ouro::node
