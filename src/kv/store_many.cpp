// Writes that go together: those of clients, and what other nodes send for them.
#include "kv/coordinator/write_terms.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "kv/store.hpp"
#include "kv/wire/bundle.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

/// What a write takes besides its value, on its way to all disks: so many small ones are too many
/// as well.
constexpr std::size_t size_of_none = 8192;

ManyWritten refuse_all(std::size_t count) {
  const Failure busy = local_failure(
      {ErrorCode::busy, "too many batches are under way on this node: try again later"});
  return ManyWritten(count, Outcome<Written>(busy));
}

/// Frames whose arcs have one home, and the places of their answers.
struct FramePart {
  std::vector<AddressedFrame> frames;
  std::vector<std::size_t> places;
};
struct Applied {
  std::vector<std::size_t> places;
  std::vector<Status> statuses;
};

Task<void> apply_part(Collaborators with, FramePart part, engine::Durability durability,
                      std::shared_ptr<Inbox<Applied>> ended) {
  Applied applied;
  applied.places = std::move(part.places);
  applied.statuses = co_await with.homes.apply_all(std::move(part.frames), durability);
  ended->send(std::move(applied));
}

}  // namespace

Task<ManyWritten> Store::write_together(std::vector<Write> writes, Instant deadline,
                                        TraceContext trace) {
  const OpenSpan span = tracer_.begin(trace, "coordinate");
  std::vector<WriteOrder> orders;
  std::vector<KeyName> names;
  std::size_t bytes = 0;
  for (Write& write : writes) {
    orders.push_back(std::visit([](auto& each) { return order_of(std::move(each)); }, write));
    names.push_back(orders.back().name);
    bytes += size_of_none + orders.back().value.size();
  }
  const Instant began = with_.loop.clock().now();
  Turns::Turn turn(together_, bytes);
  const bool my_turn = co_await turn.comes(began + (deadline - began) / 2);
  if (!my_turn) co_return refuse_all(writes.size());
  ManyWritten outcomes = co_await writes_.write_all(std::move(orders), deadline, span.context());
  const Duration time = with_.loop.clock().now() - began;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    if (!outcomes[i]) continue;  // counted when it goes alone
    const auto operation =
        std::holds_alternative<Put>(writes[i]) ? Operation::put : Operation::remove;
    const Outcome<Written>& outcome = *outcomes[i];
    with_.hot_keys.note(names[i]);
    count(operation, names[i]);
    count_end(operation, std::move(names[i]), time, failure_of(outcome));
  }
  co_return outcomes;
}

Task<Message> Store::answer_together(Message request, Instant deadline) {
  Result<std::vector<Message>> requests = unbundle(BundleKind::together, request);
  if (!requests || requests->empty()) co_return refusal();
  const std::uint16_t kind = requests->front().kind;
  const bool alike = std::ranges::all_of(
      *requests, [kind](const Message& message) { return message.kind == kind; });
  if (alike && kind == static_cast<std::uint16_t>(MessageKind::write))
    co_return co_await answer_writes(std::move(*requests), deadline);
  if (alike && kind == static_cast<std::uint16_t>(MessageKind::apply))
    co_return co_await answer_applies(std::move(*requests), deadline);
  co_return refusal();
}

Task<Message> Store::answer_writes(std::vector<Message> requests, Instant deadline) {
  std::vector<WriteOrder> orders;
  for (const Message& request : requests) {
    Result<WriteOrder> order = decode_write(request);
    if (!order) co_return refusal();
    count(Operation::put, order->name);
    orders.push_back(std::move(*order));
  }
  const OpenSpan span = tracer_.begin(orders.front().trace, "coordinate", SpanKind::server);
  const ManyWritten outcomes =
      co_await writes_.coordinate_all_for(std::move(orders), deadline, span.context());
  std::vector<Message> replies;
  for (const auto& outcome : outcomes)
    replies.push_back(outcome ? encode_write_reply(*outcome) : left_out());
  co_return bundle(BundleKind::answers, replies);
}

Task<Message> Store::answer_applies(std::vector<Message> requests, Instant deadline) {
  std::vector<Message> replies(requests.size());
  std::map<std::size_t, FramePart> parts;  // by home
  auto durability = engine::Durability::memory;
  std::optional<OpenSpan> span;
  for (std::size_t i = 0; i < requests.size(); ++i) {
    Result<ApplyOrder> order = decode_apply(requests[i]);
    if (!order) co_return refusal();
    if (i == 0) span.emplace(tracer_.begin(order->trace, "storage", SpanKind::server));
    // Mostly this node knows all that the other one does, and need not wait.
    const std::shared_ptr<const cluster::View> view = with_.metadata.view();
    const bool knows = order->epoch <= view->epoch() && !view->replicas(0, order->n).writes.empty();
    Result<ArcId> arc = arc_for_replica(*view, order->epoch, order->data_key, order->n, with_.self);
    if (!knows) {
      Task<Result<ArcId>> admitted = admit(order->epoch, order->data_key, order->n, deadline);
      arc = co_await std::move(admitted);
    }
    if (!arc) {
      replies[i] = encode_apply_reply(arc.error(), with_.metadata.view()->epoch());
      continue;
    }
    load_.write(*arc);
    with_.governor.replicated(requests[i].meta.size() + requests[i].attachment_size());
    durability = std::max(durability, on_disk(order->durability));
    FramePart& part = parts[with_.homes.loop_of(*arc)];
    part.frames.push_back(
        {*arc, std::move(order->data_key), std::move(order->frame), order->epoch, deadline});
    part.places.push_back(i);
  }
  const auto ended = std::make_shared<Inbox<Applied>>(with_.loop.clock());
  const std::size_t count = parts.size();
  const Error late{ErrorCode::timeout, "the disk did not take the write in time"};
  const Message not_taken = encode_apply_reply(late, 0);
  for (auto& [home, part] : parts) {
    for (const std::size_t place : part.places) replies[place] = not_taken;
    with_.nursery.spawn(apply_part(with_, std::move(part), durability, ended));
  }
  for (std::size_t i = 0; i < count; ++i) {
    const std::optional<Applied> applied = co_await ended->next(deadline);
    if (!applied) break;
    const Epoch epoch = with_.metadata.view()->epoch();
    const WallTime now = with_.clocks.local_wall();
    const Message taken = encode_apply_reply(Status(), epoch, now);
    for (std::size_t k = 0; k < applied->places.size(); ++k) {
      const Status& status = applied->statuses[k];
      replies[applied->places[k]] = status ? taken : encode_apply_reply(status, epoch, now);
    }
  }
  co_return bundle(BundleKind::answers, replies);
}

}  // namespace ouro::kv
