#include "kv/repair/door.hpp"

#include "kv/wire/wire_parts.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration part_within = 2s;

}  // namespace

void fields(auto& io, RepairControl& v) {
  io(at_most(v.action, RepairControl::Action::run));
  if (io.trailing(v.arc.has_value())) io(fixed_width(io.decoding ? v.arc.emplace() : *v.arc));
}

Message encode(const RepairControl& control) {
  return wire_parts::to_wire(RepairControlKind::control, control);
}

Result<RepairControl> decode_repair_control(const Message& message) {
  return wire_parts::from_wire<RepairControl>(RepairControlKind::control, message);
}

Message encode_repair_control_reply() {
  return make_message(RepairControlKind::control_reply, wire_parts::encode_status({}));
}

Task<RepairStatus> RepairDoor::status(bool all_arcs) { return node_.status(all_arcs); }

Task<Status> RepairDoor::pause(bool paused) {
  RepairControl control;
  control.action = paused ? RepairControl::Action::pause : RepairControl::Action::resume;
  const std::string silent = co_await everywhere(control);
  if (silent.empty()) co_return Status();
  co_return Error{ErrorCode::unreachable, "not completed on " + silent + ", which did not respond"};
}

Task<void> RepairDoor::run(std::optional<ring::Arc> arc) {
  const RepairControl control{RepairControl::Action::run, arc};
  static_cast<void>(co_await everywhere(control));
}

Task<std::string> RepairDoor::everywhere(RepairControl control) {
  co_await with_.repairs.control(control);
  std::string silent;
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  for (const cluster::Node& node : view->nodes()) {
    if (node.id == with_.self) continue;
    bool done = false;
    if (with_.loop.peers().reachable(node.id)) {
      const Instant deadline = with_.loop.clock().now() + part_within;
      Message order = encode(control);
      const Result<Message> reply = co_await with_.loop.peers().call(node.id, PeerLane::foreground,
                                                                     std::move(order), deadline);
      done = reply && reply->kind == static_cast<std::uint16_t>(RepairControlKind::control_reply);
    }
    if (!done) silent += (silent.empty() ? "" : ", ") + node.name;
  }
  co_return silent;
}

}  // namespace ouro::kv
