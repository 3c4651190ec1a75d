#include "kv/coordinator/replicator.hpp"

#include "kv/hints/fallback_choice.hpp"
#include "kv/wire/bundle.hpp"
#include "runtime/coroutine.hpp"

namespace ouro::kv::writing {

void encode_frame(PendingWrite& write) {
  const Placed& placed = write.placed;
  ApplyOrder order;
  order.epoch = placed.view->changed_at(placed.arc.arc);
  order.data_key = placed.data_key;
  order.n = placed.arc.n;
  order.frame = std::move(write.local.frame);
  order.record_head = std::exchange(write.local.record_head, {});
  order.durability = write.demands.durability;
  if (write.lookup == Lookup::votes) order.unconditional = write.local.dot;
  write.frame = encode(order);
  write.local.frame = std::move(order.frame);
}

void Replicator::add(const WritePtr& write, const NodeList& replicas) {
  const std::size_t bytes = write->frame.meta.size() + write->frame.attachment_size();
  for (const NodeId replica : replicas) queued_.add(write, to_integer(replica), bytes);
}

void Replicator::flush(const Nursery::Ticket& work) {
  for (Group& group : queued_.take())
    if (work) send(std::move(group), work);
}

void Replicator::send(Group group, const Nursery::Ticket& work) {
  const WorkScope scope(group.work_class);
  const NodeId replica = node_of(group);
  if (!with_.loop.peers().reachable(replica) || with_.watch.mute(replica)) {
    const Error away{ErrorCode::unreachable, "the node cannot be reached"};
    for (const WritePtr& write : group.writes) report(write, {replica, away}, work);
    return;
  }
  const PendingWrite& first = *group.writes.front();
  OpenSpan span = tracer_.begin(first.order.trace, "replica", SpanKind::client);
  Packer packer = Packer::of_requests(BundleKind::together, group.writes.size());
  if (span) {
    Message traced = first.frame;
    add_trace(traced, span.context());
    packer.add(std::move(traced));
  }
  for (std::size_t i = span ? 1 : 0; i < group.writes.size(); ++i)
    packer.add(group.writes[i]->frame);
  with_.statistics.frames_sent.add(group.writes.size());
  with_.statistics.frame_messages.add();
  const Instant deadline = group.deadline;
  const std::size_t writes = group.writes.size(), bytes = group.bytes;
  auto call = std::make_unique<GroupCall>(work, std::move(group), std::move(span), with_.watch,
                                          CallKind::apply);
  with_.loop.peers().send(
      replica, PeerLane::foreground, packer.take(), deadline,
      [this, sent = std::move(call)](const Result<Message>& reply) { on_reply(*sent, reply); });
  if (admission_ != nullptr) admission_->sent(replica, writes, bytes);
}

void Replicator::on_reply(GroupCall& call, const Result<Message>& reply) {
  const std::vector<WritePtr>& writes = call.group.writes;
  const NodeId replica = node_of(call.group);
  const Duration time = with_.loop.clock().now() - call.watched.begun();
  call.span.end();
  if (reply) call.watched.answered();
  const Result<std::vector<MessageView>> replies =
      reply ? unpack_replies(*reply, writes.size()) : reply.error();
  for (std::size_t i = 0; i < writes.size(); ++i) {
    if (replies && writes.size() > 1 && is_left_out((*replies)[i])) {
      send(group_of_one(writes[i], replica), call.work);
      continue;
    }
    if (replies) with_.statistics.latency[Operation::put][Stage::replica].record(time);
    Answer answer{replica, {}};
    answer.status =
        replies ? decode_apply_reply((*replies)[i], &answer.context) : Status(replies.error());
    answer.time = time;
    report(writes[i], std::move(answer), call.work);
  }
}

void Replicator::report(const WritePtr& write, Answer&& answer, const Nursery::Ticket& work) {
  if (answer.status || answer.status.error().code == ErrorCode::stale_epoch)
    listener_(write, answer);
  else
    work.spawn(keep_hint(write, std::move(answer)));
}

Task<void> Replicator::keep_hint(WritePtr write, Answer answer) {
  Task<Result<NodeId>> keeping =
      FallbackChoice::keep_for(fallback_choice_of(*write), answer.node, write->deadline);
  const Result<NodeId> holder = co_await std::move(keeping);
  if (holder) answer.holder = *holder;
  listener_(write, answer);
}

void Replicator::stand_in_early(const WritePtr& write, NodeList late) {
  for (const NodeId replica : late) with_.nursery.spawn(keep_hint_early(write, replica));
}

Task<void> Replicator::keep_hint_early(WritePtr write, NodeId replica) {
  Task<Result<NodeId>> keeping =
      FallbackChoice::keep_early(fallback_choice_of(*write), replica, write->deadline);
  const Result<NodeId> holder = co_await std::move(keeping);
  if (!holder) co_return;
  Answer answer{replica, Error{ErrorCode::timeout, "the node has not responded yet"}};
  answer.holder = *holder;
  answer.early = true;
  listener_(write, answer);
}

std::shared_ptr<FallbackChoice> Replicator::fallback_choice_of(PendingWrite& write) const {
  // A relay counts no votes, and may fail to store the write itself.
  const FallbackChoice::Terms terms{write.demands.sloppy, write.tally.has_value()};
  if (!write.fallbacks)
    write.fallbacks = std::make_shared<FallbackChoice>(with_, write.placed, write.local.dot,
                                                       write.local.frame, terms);
  return write.fallbacks;
}

}  // namespace ouro::kv::writing
