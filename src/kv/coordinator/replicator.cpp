#include "kv/coordinator/replicator.hpp"

#include "kv/flow/when_all.hpp"
#include "kv/hints/stand_ins.hpp"
#include "kv/wire/bundle.hpp"
#include "runtime/coroutine.hpp"

namespace ouro::kv::writing {

void Replicator::add(const WritePtr& write) {
  const std::vector<NodeId>& replicas = write->tally->waited_for();
  if (replicas.empty()) return;
  const Placed& placed = write->placed;
  ApplyOrder order;
  order.epoch = placed.view->changed_at(placed.arc.arc);
  order.data_key = placed.data_key;
  order.n = placed.arc.n;
  order.frame = std::move(write->local.frame);
  order.durability = write->demands.durability;
  if (write->lookup == Lookup::votes) order.unconditional = write->local.dot;
  write->frame = encode(order);
  write->local.frame = std::move(order.frame);
  const std::size_t bytes = write->frame.meta.size() + write->frame.attachment_size();
  for (const NodeId replica : replicas) queued_.add(write, to_integer(replica), bytes);
}

void Replicator::flush() {
  for (Group& group : queued_.take()) with_.nursery.spawn(send(std::move(group)));
}

Task<void> Replicator::send(Group group) {
  const NodeId replica = node_of(group);
  const Instant began = with_.loop.clock().now();
  const Result<std::vector<Message>> replies = co_await call(group);
  const Duration time = with_.loop.clock().now() - began;
  std::vector<Task<void>> follow_ups;
  for (std::size_t i = 0; i < group.writes.size(); ++i) {
    const WritePtr& write = group.writes[i];
    if (replies && group.writes.size() > 1 && is_left_out((*replies)[i])) {
      follow_ups.push_back(send(group_of_one(write, replica)));
      continue;
    }
    if (replies) with_.statistics.latency[Operation::put][Stage::replica].record(time);
    Answer answer{replica, {}};
    answer.status =
        replies ? decode_apply_reply((*replies)[i], &answer.context) : Status(replies.error());
    answer.time = time;
    if (answer.status || answer.status.error().code == ErrorCode::stale_epoch)
      listener_(write, answer);
    else
      follow_ups.push_back(keep_hint(write, std::move(answer)));
  }
  if (!follow_ups.empty()) co_await when_all(with_.loop.clock(), std::move(follow_ups));
}

/// One reply for each write.
Task<Result<std::vector<Message>>> Replicator::call(const Group& group) {
  const NodeId replica = node_of(group);
  if (!with_.loop.peers().reachable(replica) || with_.watch.mute(replica))
    co_return Error{ErrorCode::unreachable, "the node cannot be reached"};
  const PendingWrite& first = *group.writes.front();
  const OpenSpan span = tracer_.begin(first.order.trace, "replica", SpanKind::client);
  Message traced = first.frame;
  add_trace(traced, span.context());
  RequestPacker packer(std::move(traced), group.writes.size());
  for (std::size_t i = 1; i < group.writes.size(); ++i) packer.add(group.writes[i]->frame);
  Message request = packer.take();
  PeerWatch::Call watched(with_.watch, replica, PeerWatch::Call::Kind::apply);
  Result<Message> reply = co_await with_.loop.peers().call(replica, PeerLane::foreground,
                                                           std::move(request), group.deadline);
  if (!reply) co_return reply.error();
  watched.answered();
  co_return unpack_replies(std::move(*reply), group.writes.size());
}

Task<void> Replicator::keep_hint(WritePtr write, Answer answer) {
  Task<Result<NodeId>> keeping =
      StandIns::keep_for(stand_ins_of(*write), answer.node, write->deadline);
  const Result<NodeId> holder = co_await std::move(keeping);
  if (holder) answer.holder = *holder;
  listener_(write, answer);
}

void Replicator::stand_in_early(const WritePtr& write) {
  // A copy, because a spawned task may run at once and change the tally.
  const std::vector<NodeId> late = write->tally->waited_for();
  for (const NodeId replica : late) with_.nursery.spawn(keep_hint_early(write, replica));
}

Task<void> Replicator::keep_hint_early(WritePtr write, NodeId replica) {
  Task<Result<NodeId>> keeping =
      StandIns::keep_early(stand_ins_of(*write), replica, write->deadline);
  const Result<NodeId> holder = co_await std::move(keeping);
  if (!holder) co_return;
  Answer answer{replica, Error{ErrorCode::timeout, "the node has not responded yet"}};
  answer.holder = *holder;
  answer.early = true;
  listener_(write, answer);
}

std::shared_ptr<StandIns> Replicator::stand_ins_of(PendingWrite& write) const {
  if (!write.stand_ins)
    write.stand_ins = std::make_shared<StandIns>(with_, write.placed, write.local.dot,
                                                 write.local.frame, write.demands.sloppy);
  return write.stand_ins;
}

}  // namespace ouro::kv::writing
