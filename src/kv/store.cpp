#include "kv/store.hpp"

#include "kv/coordinator/write_terms.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/hints/hint_desk.hpp"
#include "kv/hints/stand_ins.hpp"
#include "kv/repair/answers.hpp"
#include "kv/replica/replica_read.hpp"
#include "kv/transfer/hand_over.hpp"
#include "kv/wire/bundle.hpp"
#include "runtime/coroutine.hpp"

#include <memory>
#include <string>
#include <utility>

namespace ouro::kv {

// The part that this node's own replica has in a request that it takes up: it reads if it can, and
// the first of the list writes. What it does for requests of others is counted as they ask.
void Store::count(Operation operation, const KeyName& name) {
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  const cluster::BucketProperties& bucket = view->bucket(name.bucket);
  const ring::Token token = ring::token_of(view->hash_seed(), name.bucket,
                                           ring::placement_part(name.key, bucket.placement));
  const ArcId arc{view->arc_of(token), bucket.family(), view->ring().arc_count()};
  const cluster::Replicas replicas = view->replicas(arc.arc, arc.n);
  if (operation == Operation::get) {
    if (replicas.contains(with_.self)) load_.read(arc);
  } else if (!replicas.writes.empty() && replicas.writes.front() == with_.self) {
    load_.write(arc);
  }
}

/// A client's request while it is carried out.
struct Store::Followed {
  Operation operation;
  KeyName name;
  Journey& journey;
  OpenSpan span;
};

// What the request asks of others is a part of the span that begins here.
Store::Followed Store::follow(Operation operation, const KeyName& name, Journey* asked) {
  Journey& journey = asked != nullptr ? *asked : nobodys_;
  OpenSpan span = tracer_.begin(journey.trace, "coordinate");
  journey.trace = span.context();
  return {operation, name, journey, std::move(span)};
}

// Each request of a client passes here once, so here it is counted.
template <class Answer>
Task<Outcome<Answer>> Store::counted(Followed request, Task<Outcome<Answer>> task) {
  const Operation operation = request.operation;
  with_.hot_keys.note(request.name);
  count(operation, request.name);
  const Instant began = with_.loop.clock().now();
  Outcome<Answer> outcome = co_await std::move(task);
  const Duration time = with_.loop.clock().now() - began;
  Journey& journey = request.journey;
  journey.coordinate = time;
  if (journey.arrived != Instant()) {  // else it is the node's own
    journey.queue = began - journey.arrived;
    with_.statistics.latency[operation][Stage::queue].record(journey.queue);
  }
  if (!outcome) request.span.fail();
  count_end(operation, std::move(request.name), time, failure_of(outcome));
  co_return outcome;
}

void Store::count_end(Operation operation, KeyName name, Duration time,
                      const std::optional<Failure>& failure) {
  Statistics& statistics = with_.statistics;
  statistics.latency[operation][Stage::coordinate].record(time);
  const bool reads = operation == Operation::get || operation == Operation::scan;
  with_.governor.served(reads ? Served::read : Served::write, time);
  const Ended ended = !failure ? Ended::ok : ended_with(failure->code);
  statistics.operations[operation][ended].add();
  if (failure && failure->indeterminate) statistics.indeterminate[operation].add();
  if (with_.slow_requests.wants(time))
    with_.slow_requests.note({with_.loop.clock().wall(), operation, std::move(name), time, ended});
}

Task<Outcome<Found>> Store::get(Get request, Journey* journey) {
  Followed followed = follow(Operation::get, request.name, journey);
  Task<Outcome<Found>> found = reads_.get(std::move(request), followed.journey);
  return counted(std::move(followed), std::move(found));
}

WriteOrder Store::order_of(Put request) {
  WriteOrder order;
  order.name = std::move(request.name);
  order.value = std::move(request.value);
  order.content_type = std::move(request.content_type);
  order.context = std::move(request.context);
  order.w = request.w;
  order.terms = std::move(request.terms);
  order.ttl_seconds = request.ttl_seconds;
  order.meta = std::move(request.meta);
  return order;
}

WriteOrder Store::order_of(Remove request) {
  WriteOrder order;
  order.name = std::move(request.name);
  order.removes = true;
  order.context = std::move(request.context);
  order.w = request.w;
  order.terms = std::move(request.terms);
  return order;
}

Task<Outcome<Written>> Store::put(Put request, Journey* journey) {
  const Instant deadline = request.deadline;
  WriteOrder order = order_of(std::move(request));
  Followed followed = follow(Operation::put, order.name, journey);
  Task<Outcome<Written>> written = writes_.write(std::move(order), deadline, followed.journey);
  return counted(std::move(followed), std::move(written));
}

Task<Outcome<Written>> Store::remove(Remove request, Journey* journey) {
  const Instant deadline = request.deadline;
  WriteOrder order = order_of(std::move(request));
  Followed followed = follow(Operation::remove, order.name, journey);
  Task<Outcome<Written>> written = writes_.write(std::move(order), deadline, followed.journey);
  return counted(std::move(followed), std::move(written));
}

Task<Message> Store::answer(NodeId from, Message request, Instant deadline) {
  if (auto reply = reads_.answer_from_memory(request, load_)) co_return std::move(*reply);
  if (is_transfer_request(request.kind)) {
    const auto answered = co_await transfers_.answer_transfer(from, std::move(request), deadline);
    co_return answered.value_or(refusal());
  }
  if (request.kind == static_cast<std::uint16_t>(HandOverKind::take)) {
    Heir heir{transfers_, with_.statistics, with_.metadata.view(), with_.self};
    co_return co_await answer_hand_over(std::move(heir), from, std::move(request), deadline);
  }
  if (is_hint_request(request.kind))
    co_return co_await with_.hints.answer(std::move(request), deadline);
  if (is_repair_request(request.kind))
    co_return co_await answer_repair(with_, std::move(request), deadline);
  const bool reads = request.kind == static_cast<std::uint16_t>(MessageKind::fetch);
  const Instant began = with_.loop.clock().now();
  Task<Message> answering = answer_for_client(std::move(request), deadline);
  Message reply = co_await std::move(answering);
  with_.governor.served(reads ? Served::part_of_read : Served::part_of_write,
                        with_.loop.clock().now() - began);
  co_return reply;
}

/// What another node's client asked for.
Task<Message> Store::answer_for_client(Message request, Instant deadline) {
  if (request.kind == static_cast<std::uint16_t>(BundleKind::together))
    co_return co_await answer_together(std::move(request), deadline);
  switch (static_cast<MessageKind>(request.kind)) {
    case MessageKind::write:
      co_return co_await answer_write(std::move(request), deadline);
    case MessageKind::apply:
      co_return co_await answer_apply(std::move(request), deadline);
    case MessageKind::fetch:
      co_return co_await answer_fetch(std::move(request), deadline);
    default:
      co_return refusal();
  }
}

Task<Message> Store::answer_write(Message request, Instant deadline) {
  Result<WriteOrder> order = decode_write(request);
  if (!order) co_return refusal();
  count(Operation::put, order->name);
  OpenSpan span = tracer_.begin(order->trace, "coordinate", SpanKind::server);
  Journey journey;
  journey.trace = span.context();
  const Outcome<Written> outcome =
      co_await writes_.coordinate_for(std::move(*order), deadline, journey);
  if (!outcome) span.fail();
  co_return encode_write_reply(outcome, journey);
}

Task<Message> Store::answer_apply(Message request, Instant deadline) {
  Result<ApplyOrder> order = decode_apply(request);
  if (!order) co_return refusal();
  OpenSpan span = tracer_.begin(order->trace, "storage", SpanKind::server);
  Task<Result<ArcId>> admitted = admit(order->epoch, order->data_key, order->n, deadline);
  const Result<ArcId> arc = co_await std::move(admitted);
  const Epoch epoch = with_.metadata.view()->epoch();
  if (!arc) co_return encode_apply_reply(arc.error(), epoch);
  load_.write(*arc);
  with_.governor.replicated(request.meta.size() + request.attachment_size());
  AddressedFrame told{*arc, std::move(order->data_key), std::move(order->frame), order->epoch,
                      deadline};
  const Status applied = co_await with_.homes.apply(std::move(told), on_disk(order->durability));
  if (!applied) span.fail();
  co_return encode_apply_reply(applied, epoch, with_.clocks.local_wall());
}

Task<Message> Store::answer_fetch(Message request, Instant deadline) {
  Result<FetchOrder> order = decode_fetch(request);
  if (!order) co_return refusal();
  const OpenSpan span = tracer_.begin(order->trace, "storage", SpanKind::server);
  if (order->kept) co_return co_await answer_kept(std::move(*order), deadline);
  Task<Result<ArcId>> admitted = admit(order->epoch, order->data_key, order->n, deadline);
  const Result<ArcId> arc = co_await std::move(admitted);
  const Epoch epoch = with_.metadata.view()->epoch();
  if (!arc) co_return encode_fetch_reply(arc.error(), epoch);
  load_.read(*arc);
  const bool unconfirmed = with_.homes.unconfirmed(*arc);
  Result<LocalObject> local =
      co_await read_replica(with_, *arc, std::move(order->data_key), order->as_of, deadline);
  if (!local) co_return encode_fetch_reply(local.error(), epoch);
  FetchAnswer answer;
  answer.unconfirmed = unconfirmed;
  answer.digest = digest(local->object);
  answer.context = filled_context(local->object, local->seen);
  if (!order->digest_only) answer.object = std::move(local->object);
  co_return encode_fetch_reply(std::move(answer), epoch);
}

// Asked of a node that is no replica, and perhaps stood in for one.
Task<Message> Store::answer_kept(FetchOrder order, Instant deadline) {
  Task<bool> caught_up = reach_epoch(with_.metadata, with_.loop.clock(), order.epoch, deadline);
  static_cast<void>(co_await std::move(caught_up));
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  const Result<DataKey> key = parse_data_key(order.data_key);
  if (!key) co_return encode_fetch_reply(key.error(), view->epoch());
  const ArcId arc{view->arc_of(key->token), order.n, view->ring().arc_count()};
  if (order.epoch < view->changed_at(arc.arc)) {
    const Error changed{ErrorCode::stale_epoch, "the arc changed since: ask at the newest epoch"};
    co_return encode_fetch_reply(changed, view->epoch());
  }
  Result<KeptObject> kept =
      co_await kept_for_replicas(with_, arc, std::move(order.data_key), deadline);
  if (!kept) co_return encode_fetch_reply(kept.error(), view->epoch());
  FetchAnswer answer;
  answer.digest = digest(kept->object);
  answer.context = std::move(kept->context);
  if (!order.digest_only) answer.object = std::move(kept->object);
  co_return encode_fetch_reply(std::move(answer), view->epoch());
}

// A request of an older epoch may be for replicas that are none any more; of a newer one, for what
// this node has not heard of yet.
Task<Result<ArcId>> Store::admit(Epoch epoch, std::string_view data_key, unsigned n,
                                 Instant deadline) {
  Task<bool> catch_up = reach_epoch(with_.metadata, with_.loop.clock(), epoch, deadline);
  const bool caught_up = co_await std::move(catch_up);
  if (!caught_up && epoch > missed_epoch()) missed_epoch_.store(epoch, std::memory_order_relaxed);
  if (!caught_up)
    co_return Error{ErrorCode::stale_epoch,
                    "the request is of epoch " + std::to_string(epoch) +
                        ", which this node has not heard of: is it cut off from the others?"};
  // A bucket with another N may be news that is still on its way here.
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  if (view->replicas(0, n).writes.empty()) {
    Task<bool> news = reach_epoch(with_.metadata, with_.loop.clock(), view->epoch() + 1, deadline);
    static_cast<void>(co_await std::move(news));
  }
  co_return arc_for_replica(*with_.metadata.view(), epoch, data_key, n, with_.self);
}

}  // namespace ouro::kv
