// Text for counterexamples. Writes are called a, b, c in the order in which they happen.
#include "actions.hpp"

namespace ouro::replication_model {
namespace {

std::string dot_name(int dot) { return {static_cast<char>('a' + dot)}; }
std::string key_name(int key) { return "key" + std::to_string(key); }
std::string node_name(int node) { return node == fallback ? "F" : "n" + std::to_string(node); }

std::string set_text(Set dots) {
  std::string text;
  for (int dot = 0; dot < writes_max; ++dot)
    if (has(dots, dot)) text += (text.empty() ? "" : ",") + dot_name(dot);
  return "{" + text + "}";
}

std::string write_text(const WriteRequest& request, int dot) {
  std::string text = (request.is_delete ? "delete " : "put ") + dot_name(dot) + " of " +
                     key_name(request.key) + " at " + node_name(request.node);
  if (request.with_context) text += ", with the client's context";
  if (request.hint_target != absent) text += ", with a hint for " + node_name(request.hint_target);
  return text;
}

std::string frame_text(const Frame& frame) {
  constexpr std::array kinds{"write", "hint to store", "read repair", "pull reply", "hint"};
  return std::string(kinds[static_cast<int>(frame.kind)]) + ": live " + set_text(frame.live) +
         ", context " + set_text(frame.context[0]) + set_text(frame.context[1]) + ", names " +
         set_text(frame.names);
}

std::string hint_text(const Hint& hint) {
  return "hint " + dot_name(hint.write) + " for " + node_name(hint.target);
}

}  // namespace

std::string describe(const State& state, const Action& action) {
  const std::string node = node_name(action.subject);
  switch (action.kind) {
    case ActionKind::write:
      return write_text(action.request, state.write_count);
    case ActionKind::deliver:
      return node_name(state.network[action.subject].to) + " receives a " +
             frame_text(state.network[action.subject]);
    case ActionKind::sync:
      return node + " syncs";
    case ActionKind::crash:
      return node + " crashes and restarts";
    case ActionKind::read:
      return "the client reads " + key_name(action.key) + " from " + node + " and " +
             node_name(action.peer);
    case ActionKind::pull:
      return node + " requests " + (action.key == absent ? "all keys" : key_name(action.key)) +
             " from " + node_name(action.peer);
    case ActionKind::send_hint:
      return "F sends " + hint_text(state.hints.slots[action.subject]);
    case ActionKind::drop_hint:
      return "F drops the delivered " + hint_text(state.hints.slots[action.subject]);
    case ActionKind::collect:
      return node + " collects the tombstone of " + key_name(action.key);
    case ActionKind::drain_network:
      return "all frames in flight are lost";
    case ActionKind::seal:
      return node + " seals the ended boots";
    case ActionKind::close:
      return node + " closes the ended boots";
    case ActionKind::next_phase:
      break;
  }
  return state.phase == Phase::before ? "n4 starts to receive writes" : "n4 replaces n2";
}

std::string describe(const State& state) {
  std::string text;
  for (const Byte node : state.owners()) {
    const Replica& replica = state.memory[node];
    text += "    " + node_name(node) + ": live " + set_text(replica.live) + ", seen " +
            set_text(replica.seen) + ", rest " + set_text(replica.rest[0]) +
            set_text(replica.rest[1]) + "\n";
  }
  for (int dot = 0; dot < state.write_count; ++dot) {
    const Write& write = state.writes[dot];
    text += "    " + dot_name(dot) + (write.acknowledged ? ": acknowledged" : ": unacknowledged") +
            ", replaces " + set_text(write.must_replace) + "\n";
  }
  return text;
}

}  // namespace ouro::replication_model
