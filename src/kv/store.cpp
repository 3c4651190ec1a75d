#include "kv/store.hpp"

#include "base/check.hpp"
#include "kv/coordinator/write_terms.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/flow/when_all.hpp"
#include "kv/hints/hint_desk.hpp"
#include "kv/hints/stand_ins.hpp"
#include "kv/model/failure.hpp"
#include "kv/replica/replica_read.hpp"
#include "kv/wire/bundle.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace ouro::kv {
namespace {

/// What a write takes besides its value, on its way to all disks: so many small ones are too many
/// as well.
constexpr std::size_t size_of_none = 8192;

/// A bundle is answered this much before its deadline at most, so that one write that times out
/// does not take the results of the others with it.
constexpr Duration bundle_reply_margin = std::chrono::milliseconds(100);

/// Release 0.1.0 takes every reply in a bundle as final, and asks another replica only after a
/// refusal of a single write.
bool is_for_another_replica(const Outcome<Written>& outcome) {
  if (outcome) return false;
  const Failure failure = outcome.error();
  return writing::is_stale(failure) || (writing::is_unfit(failure) && !writing::is_busy(failure));
}

/// Frames whose arcs have one home, and the places of their replies.
struct HomeFrames {
  std::vector<AddressedFrame> frames;
  std::vector<std::size_t> places;
  engine::Durability durability = engine::Durability::memory;
};

Task<void> apply_at_home(const Collaborators& with, HomeFrames part, OpenSpan& span,
                         std::vector<Message>& replies) {
  const std::vector<FrameResult> results =
      co_await with.homes.apply_all(std::move(part.frames), part.durability);
  const Epoch epoch = with.metadata.view()->epoch();
  const WallTime now = with.clocks.local_wall();
  const Message taken = encode_apply_reply(Status(), epoch, now);
  for (std::size_t i = 0; i < results.size(); ++i) {
    const auto& [status, context] = results[i];
    if (!status) span.fail();
    replies[part.places[i]] =
        status && context.empty() ? taken : encode_apply_reply(status, epoch, now, context);
  }
}

}  // namespace

// This node's own replica reads if it can. What it does for requests of others is counted as they
// ask.
void Store::count_read(const KeyName& name) {
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  const cluster::BucketProperties& bucket = view->bucket(name.bucket);
  const ring::Token token = ring::token_of(view->hash_seed(), name.bucket,
                                           ring::placement_part(name.key, bucket.placement));
  const ArcId arc{view->arc_of(token), bucket.family(), view->ring().arc_count()};
  if (view->replicas(arc.arc, arc.n).contains(with_.self)) load_.read(arc);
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
  if (operation == Operation::get) count_read(request.name);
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

Task<Outcome<Written>> Store::put_record(Put request) {
  // An older coordinator would store the record itself as the value.
  check(with_.metadata.view()->feature_level() >= 3);
  const Instant deadline = request.deadline;
  WriteOrder order = order_of(std::move(request));
  order.is_record = true;
  Followed followed = follow(Operation::put, order.name, nullptr);
  Task<Outcome<Written>> written = writes_.write(std::move(order), deadline, followed.journey);
  return counted(std::move(followed), std::move(written));
}

Task<ManyWritten> Store::write_together(std::vector<Write> writes, Instant deadline,
                                        TraceContext trace) {
  const OpenSpan span = tracer_.begin(trace, "coordinate");
  std::vector<WriteOrder> orders;
  std::vector<KeyName> names;
  orders.reserve(writes.size());
  names.reserve(writes.size());
  std::size_t bytes = 0;
  for (Write& write : writes) {
    orders.push_back(std::visit([](auto& each) { return order_of(std::move(each)); }, write));
    names.push_back(orders.back().name);
    bytes += size_of_none + orders.back().value.size();
  }
  const Instant began = with_.loop.clock().now();
  Turns::Turn turn(together_, bytes);
  const bool my_turn = co_await turn.comes(began + (deadline - began) / 2);
  if (!my_turn) {
    const Failure busy = local_failure(
        {ErrorCode::busy, "too many batches are in progress on this node: try again later"});
    co_return ManyWritten(writes.size(), Outcome<Written>(busy));
  }
  std::vector<WriteResult> results = co_await writes_.write_all(
      std::move(orders), deadline, span.context(), WritePipeline::Origin::client);
  const Duration time = with_.loop.clock().now() - began;
  ManyWritten outcomes;
  outcomes.reserve(results.size());
  for (std::size_t i = 0; i < results.size(); ++i) {
    const auto operation =
        std::holds_alternative<Put>(writes[i]) ? Operation::put : Operation::remove;
    with_.hot_keys.note(names[i]);
    count_end(operation, std::move(names[i]), time, failure_of(results[i].outcome));
    outcomes.emplace_back(std::move(results[i].outcome));
  }
  co_return outcomes;
}

bool Store::is_request(std::uint16_t kind) {
  const auto single = static_cast<MessageKind>(kind);
  const auto bundled = static_cast<BundleKind>(kind);
  return single == MessageKind::write || single == MessageKind::apply ||
         single == MessageKind::fetch || bundled == BundleKind::together ||
         bundled == BundleKind::fetches;
}

Task<Message> Store::answer(Message request, Instant deadline) {
  if (auto reply = reads_.answer_from_memory(request, load_)) co_return std::move(*reply);
  const bool reads = request.kind == static_cast<std::uint16_t>(MessageKind::fetch);
  const Instant began = with_.loop.clock().now();
  Task<Message> answering = reads ? answer_fetch(std::move(request), deadline)
                                  : answer_write_path(std::move(request), deadline);
  Message reply = co_await std::move(answering);
  with_.governor.served(reads ? Served::part_of_read : Served::part_of_write,
                        with_.loop.clock().now() - began);
  co_return reply;
}

/// Forwarded writes or frames: a bundle of one kind, or a single message as a group of one.
Task<Message> Store::answer_write_path(Message request, Instant deadline) {
  const bool bundled = request.kind == static_cast<std::uint16_t>(BundleKind::together);
  Result<std::vector<Message>> requests = std::vector<Message>();
  if (bundled)
    requests = unbundle(BundleKind::together, request);
  else
    requests->push_back(std::move(request));
  if (!requests || requests->empty()) co_return refusal();
  const auto kind = static_cast<MessageKind>(requests->front().kind);
  std::vector<Message> replies;
  if (kind == MessageKind::write)
    replies = co_await answer_writes(std::move(*requests), bundled, deadline);
  else if (kind == MessageKind::apply)
    replies = co_await answer_frames(std::move(*requests), deadline);
  if (replies.empty()) co_return refusal();
  co_return bundled ? bundle(BundleKind::answers, replies) : std::move(replies.front());
}

/// Empty, and nothing is done, if a request does not decode.
Task<std::vector<Message>> Store::answer_writes(std::vector<Message> requests, bool bundled,
                                                Instant deadline) {
  std::vector<Message> replies;
  std::vector<WriteOrder> orders;
  orders.reserve(requests.size());
  for (const Message& request : requests) {
    Result<WriteOrder> order = decode_write(request);
    if (!order) co_return replies;
    orders.push_back(std::move(*order));
  }
  if (orders.size() > 1)
    deadline -= std::min(bundle_reply_margin, (deadline - with_.loop.clock().now()) / 16);
  OpenSpan span = tracer_.begin(orders.front().trace, "coordinate", SpanKind::server);
  const std::vector<WriteResult> results = co_await writes_.write_all(
      std::move(orders), deadline, span.context(), WritePipeline::Origin::peer);
  replies.reserve(results.size());
  for (const auto& [outcome, journey] : results) {
    if (!outcome) span.fail();
    const bool left = bundled && is_for_another_replica(outcome);
    replies.push_back(left ? left_out() : encode_write_reply(outcome, journey));
  }
  co_return replies;
}

/// Empty, and nothing is done, if a request does not decode.
Task<std::vector<Message>> Store::answer_frames(std::vector<Message> requests, Instant deadline) {
  std::vector<Message> replies(requests.size());
  std::map<std::size_t, HomeFrames> by_home;
  std::optional<OpenSpan> span;
  Instant wait_until = deadline;
  std::shared_ptr<const cluster::View> view = with_.metadata.view();
  for (std::size_t i = 0; i < requests.size(); ++i) {
    Result<ApplyOrder> order = decode_apply(requests[i]);
    if (!order) co_return std::vector<Message>();
    if (i == 0) span.emplace(tracer_.begin(order->trace, "storage", SpanKind::server));
    Result<ArcId> arc = arc_for_replica(*view, order->epoch, order->data_key, order->n, with_.self);
    // Mostly this node knows all that the sender does, and need not wait.
    if (order->epoch > view->epoch() || view->replicas(0, order->n).writes.empty()) {
      Task<Result<ArcId>> admitted = admit(order->epoch, order->data_key, order->n, wait_until);
      arc = co_await std::move(admitted);
      if (!arc) wait_until = Instant();  // the other frames do not wait again
      view = with_.metadata.view();
    }
    if (!arc) {
      replies[i] = encode_apply_reply(arc.error(), view->epoch());
      continue;
    }
    load_.write(*arc);
    with_.governor.replicated(requests[i].meta.size() + requests[i].attachment_size());
    HomeFrames& part = by_home[with_.homes.loop_of(*arc)];
    part.frames.push_back(
        {*arc, std::move(order->data_key), std::move(order->frame), order->epoch, deadline});
    part.frames.back().unconditional = order->unconditional;
    part.places.push_back(i);
    part.durability = std::max(part.durability, on_disk(order->durability));
  }
  std::vector<Task<void>> applying;
  applying.reserve(by_home.size());
  for (auto& [home, part] : by_home)
    applying.push_back(apply_at_home(with_, std::move(part), *span, replies));
  co_await when_all(with_.loop.clock(), std::move(applying));
  co_return replies;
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
    const Error changed{ErrorCode::stale_epoch, "the arc has changed: retry at the latest epoch"};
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
    co_return Error{
        ErrorCode::stale_epoch,
        "the request has epoch " + std::to_string(epoch) +
            ", which this node has not reached: check its connection to the other nodes"};
  // A bucket with another N may be news that is still on its way here.
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  if (view->replicas(0, n).writes.empty()) {
    Task<bool> news = reach_epoch(with_.metadata, with_.loop.clock(), view->epoch() + 1, deadline);
    static_cast<void>(co_await std::move(news));
  }
  co_return arc_for_replica(*with_.metadata.view(), epoch, data_key, n, with_.self);
}

}  // namespace ouro::kv
