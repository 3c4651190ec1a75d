#include "node/autopilot/autopilot_peer.hpp"

#include "base/fields.hpp"
#include "cluster/cluster_wire.hpp"
#include "engine/maintenance.hpp"
#include "kv/flow/committed.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::cluster {

void fields(auto& io, DiskUsage& v) { io(v.total, v.free, v.tables, v.damaged); }

void fields(auto& io, AutoCountdown& v) {
  io(at_most(v.node, StateLimits::name_bytes), at_most(v.action, AutoAction::unmark), v.seconds);
}

void fields(auto& io, AutoRefusal& v) {
  io(at_most(v.node, StateLimits::name_bytes), at_most(v.action, AutoAction::unmark),
     at_most(v.reason, RefusalReason::change_stuck), v.detail, v.command);
}

void fields(auto& io, AutopilotReport& v) {
  io(at_most(v.waiting, AutopilotReport::entries_max),
     at_most(v.refusals, AutopilotReport::entries_max));
}

}  // namespace ouro::cluster

namespace ouro::node {
namespace {

template <class T>
Result<T> decode_autopilot_reply(const Result<std::string>& bytes) {
  if (!bytes) return bytes.error();
  T value;
  if (decode_fields<Syntax::extensible>(*bytes, value)) return value;
  return Error{ErrorCode::corruption, "malformed response about the autopilot"};
}

}  // namespace

cluster::DiskUsage AutopilotPeer::own_disk() const {
  const Resources resources = parts_.config.resources();
  cluster::DiskUsage usage{resources.disk_total, resources.disk_free};
  for (const char* const name : {"data", "strong"})
    if (const engine::Db* const db = parts_.storage.database(name))
      usage.tables += db->stats().table_bytes;
  usage.damaged = parts_.rebuilding.active() ||
                  !engine::maintenance(*parts_.storage.data).health().damaged.empty();
  return usage;
}

Task<Message> AutopilotPeer::answer(Message request) {
  if (has_kind(request, AutopilotMessage::disk))
    co_return make_message(AutopilotMessage::reply, encode_fields(own_disk()));
  if (has_kind(request, AutopilotMessage::report)) {
    const std::optional<cluster::AutopilotReport> own = parts_.report();
    if (!own) co_return cluster::refused_message();
    co_return make_message(AutopilotMessage::reply, encode_fields(*own));
  }
  engine::Batch nothing;
  const Status synced =
      co_await kv::committed(*parts_.storage.data, std::move(nothing), engine::Durability::disk);
  if (!synced || parts_.marks.has_unreported_loss()) co_return cluster::refused_message();
  co_return make_message(AutopilotMessage::reply);
}

Task<Result<std::string>> AutopilotPeer::ask(NodeId node, AutopilotMessage kind, Instant deadline) {
  Message request = make_message(kind);
  Result<Message> reply = Message();
  if (node == parts_.self)
    reply = co_await answer(std::move(request));
  else
    reply =
        co_await parts_.loop.peers().call(node, PeerLane::control, std::move(request), deadline);
  if (!reply) co_return Error{ErrorCode::unreachable, "does not respond"};
  if (!has_kind(*reply, AutopilotMessage::reply))
    co_return Error{ErrorCode::busy, "is starting or rebuilding, or cannot write"};
  co_return std::move(reply->meta);
}

Task<Result<cluster::AutopilotReport>> AutopilotPeer::report(Instant deadline) {
  const NodeId leader = parts_.metadata.group().status().leader;
  if (leader == raft::no_node) co_return Error{ErrorCode::not_leader, "no leader is known"};
  const Result<std::string> reply = co_await ask(leader, AutopilotMessage::report, deadline);
  co_return decode_autopilot_reply<cluster::AutopilotReport>(reply);
}

Task<Result<cluster::DiskUsage>> AutopilotPeer::disk(NodeId node, Instant deadline) {
  const Result<std::string> reply = co_await ask(node, AutopilotMessage::disk, deadline);
  co_return decode_autopilot_reply<cluster::DiskUsage>(reply);
}

Task<Status> AutopilotPeer::confirm(NodeId node, Epoch epoch, Instant deadline) {
  const std::string who = title(*parts_.metadata.state(), node);
  if (node != parts_.self) {
    const Result<Epoch> applied = co_await parts_.metadata.ask_applied(node, epoch, deadline);
    if (!applied) co_return Error{ErrorCode::unreachable, who + " does not respond"};
  }
  const Result<std::string> reply = co_await ask(node, AutopilotMessage::confirm, deadline);
  if (!reply) co_return Error{reply.error().code, who + " " + reply.error().message};
  co_return Status();
}

}  // namespace ouro::node
