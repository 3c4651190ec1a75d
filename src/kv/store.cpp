#include "kv/store.hpp"

#include "base/check.hpp"
#include "kv/model/failure.hpp"
#include "kv/scan/outage_monitor.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

/// What a write takes besides its value, on its way to all disks: so many small ones are too many
/// as well.
constexpr std::size_t size_of_none = 8192;
/// The same for one with a lookup, which may need several messages of its own.
constexpr std::size_t size_of_lookup = 32 << 10;

using WriteResults = Inbox<std::vector<WriteResult>>;

/// The inbox is weakly held, so that the waiting coroutine alone owns it.
WritePipeline::Done deliver_to(const std::shared_ptr<WriteResults>& inbox) {
  return [weak = std::weak_ptr(inbox)](std::vector<WriteResult> results) {
    if (const auto waiting = weak.lock()) waiting->send(std::move(results));
  };
}

bool waits_for_other_region(const cluster::View& view, const WriteOrder& order, NodeId self) {
  const auto is_remote = [&](NodeId node) { return !view.same_region(node, self); };
  const cluster::Quorums quorums = cluster::resolve_quorums(
      view, cluster::placement_of(view, order.name.bucket, 0),
      {cluster::Access::write, {}, {}, order.terms.scope, view.region_of(self)});
  return std::ranges::any_of(quorums.current(), [&](const cluster::QuorumList& list) {
    return std::ranges::any_of(list.replicas, is_remote);
  });
}

GuardedWrite guarded_write(const cluster::View& view, const WriteOrder& order) {
  const cluster::BucketProperties& bucket = view.bucket(order.name.bucket);
  const bool lww = bucket.conflicts == cluster::Conflicts::lww;
  const bool replaces = lww || (!order.context && !bucket.require_context);
  return {.name = order.name,
          .removes = order.removes,
          .replaces = replaces,
          .local = order.terms.scope.value_or(bucket.scope) == cluster::Scope::local,
          .needs_tombstone = order.removes ? replaces : lww && ttl_of(order, bucket) != 0,
          .idempotency_key = order.terms.idempotency_key};
}

}  // namespace

/// A keyed write is bound to its bucket's generation when its task is created. A check of the
/// RetryFence between that and the task's start then holds, however long the write waits.
writing::WritePtr Store::client_write(WriteOrder&& order, Instant deadline) const {
  auto write = std::make_shared<writing::PendingWrite>(std::move(order), deadline, false);
  if (!write->order.terms.idempotency_key.empty() && !check_name(write->order.name))
    write->placed = place(with_.metadata.view(), write->order.name);
  // Judged first: a hint that is delivered during a delete may come too late for it.
  write->may_have_missed = outages_ != nullptr && outages_->may_miss_value(write->order);
  return write;
}

void Store::connect(const std::vector<Store*>& loops) {
  std::vector<WriteDispatcher*> dispatchers;
  dispatchers.reserve(loops.size());
  for (Store* const store : loops) dispatchers.push_back(&store->writes_);
  writes_.connect(std::move(dispatchers));
}

/// A request while it is carried out.
struct Store::Followed {
  Served what;
  Journey& journey;
  OpenSpan span;
  Instant began;
};

// What the request asks of others is a part of the span that begins here.
Store::Followed Store::follow(Served what, Journey& journey, Instant now) {
  OpenSpan span = tracer_.begin(journey.trace, "coordinate");
  if (span || journey.trace.known()) journey.trace = span.context();
  return {what, journey, std::move(span), now};
}

void Store::finish(Followed& request, bool succeeded) {
  const Instant now = with_.loop.clock().now();
  Journey& journey = request.journey;
  journey.coordinate = now - request.began;
  if (journey.arrived != Instant()) journey.queue = request.began - journey.arrived;
  if (!succeeded) request.span.fail();
  with_.governor.served(request.what, journey.coordinate, now);
}

Continuation Store::start_get(const Get& request, Journey& journey, Outcome<Found>& outcome) {
  const ClusterClock::Reading time = with_.clocks.read();
  Followed followed = follow(Served::read, journey, time.span.at);
  Continuation rest = reads_.start(request, time, journey, outcome);
  if (rest.valid()) return finish_when_read(std::move(rest), std::move(followed), outcome);
  finish(followed, outcome.has_value());
  return {};
}

Continuation Store::finish_when_read(Continuation read, Followed request,
                                     const Outcome<Found>& outcome) {
  co_await std::move(read);
  finish(request, outcome.has_value());
  request.span.end();
}

Task<Outcome<Found>> Store::get(Get request, Journey* journey) {
  Journey own;
  Outcome<Found> outcome;
  Continuation rest = start_get(request, journey != nullptr ? *journey : own, outcome);
  if (rest.valid()) co_await std::move(rest);
  co_return outcome;
}

WriteOrder Store::order_of(Put&& request) {
  WriteOrder order;
  order.name = std::move(request.name);
  order.value = std::move(request.value);
  order.content_type = std::move(request.content_type);
  order.context = std::move(request.context);
  order.w = request.w;
  order.terms = std::move(request.terms);
  order.ttl_seconds = request.ttl_seconds;
  order.meta = std::move(request.meta);
  order.update = request.update;
  return order;
}

WriteOrder Store::order_of(Remove&& request) {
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
  return write(client_write(order_of(std::move(request)), deadline), journey);
}

Task<Outcome<Written>> Store::remove(Remove request, Journey* journey) {
  const Instant deadline = request.deadline;
  return write(client_write(order_of(std::move(request)), deadline), journey);
}

Task<Outcome<Written>> Store::write(writing::WritePtr pending, Journey* asked) {
  Journey own;
  Journey& journey = asked != nullptr ? *asked : own;
  Followed followed = follow(Served::write, journey, with_.loop.clock().now());
  pending->order.trace = journey.trace;
  std::vector<writing::WritePtr> writes;
  writes.push_back(std::move(pending));
  const auto results = std::make_shared<WriteResults>(with_.loop.clock());
  if (needs_guard(*with_.metadata.view(), writes.front()->order)) {
    std::vector<WriteResult> done = co_await write_guarded(std::move(writes));
    results->send(std::move(done));
  } else {
    writes_.start(std::move(writes), deliver_to(results));
  }
  while (results->peek() == nullptr) co_await results->wait(Instant::max());
  WriteResult& result = results->peek()->front();
  journey.replica = result.replica;
  journey.storage = result.storage;
  finish(followed, result.outcome.has_value());
  co_return std::move(result.outcome);
}

bool Store::needs_guard(const cluster::View& view, const WriteOrder& order) const {
  return former_ != nullptr && former_->is_draining(view, order.name.bucket) &&
         order.terms.attempt != Attempt::replay && !order.terms.restoring &&
         !check_name(order.name);
}

Task<std::vector<WriteResult>> Store::write_guarded(std::vector<writing::WritePtr> writes) {
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  const Instant deadline = writes.front()->deadline;
  std::vector<GuardedWrite> guarded;
  std::vector<std::size_t> positions;  // in `writes`
  for (std::size_t i = 0; i < writes.size(); ++i) {
    if (!needs_guard(*view, writes[i]->order)) continue;
    guarded.push_back(guarded_write(*view, writes[i]->order));
    positions.push_back(i);
  }
  const Status prepared = co_await former_->prepare(guarded, deadline);
  if (!prepared)
    co_return std::vector<WriteResult>(writes.size(), {local_failure(prepared.error())});
  const auto inbox = std::make_shared<WriteResults>(with_.loop.clock());
  writes_.start(std::move(writes), deliver_to(inbox));
  while (inbox->peek() == nullptr) co_await inbox->wait(Instant::max());
  std::vector<WriteResult> results = std::move(*inbox->peek());
  for (std::size_t i = 0; i < guarded.size(); ++i)
    if (!results[positions[i]].outcome) guarded[i].needs_tombstone = false;
  const Status completed = co_await former_->complete(guarded, deadline);
  for (std::size_t i = 0; i < guarded.size(); ++i) {
    Outcome<Written>& outcome = results[positions[i]].outcome;
    if (!outcome || !guarded[i].may_return()) continue;
    if (completed || !guarded[i].needs_tombstone) {
      // A majority of primaries would promise that no value returns.
      outcome->primaries = std::min(outcome->primaries, outcome->replicas / 2);
      continue;
    }
    Failure failure = too_late(0, 1, true);
    failure.detail = completed.error().message;
    outcome = std::move(failure);
  }
  co_return results;
}

Task<Outcome<Written>> Store::put_record(Put request) {
  const Instant deadline = request.deadline;
  WriteOrder order = order_of(std::move(request));
  order.is_record = true;
  return write(std::make_shared<writing::PendingWrite>(std::move(order), deadline, false), nullptr);
}

// Not a coroutine itself: see client_write().
Task<ManyWritten> Store::write_together(std::vector<Write> writes, Instant deadline,
                                        TraceContext trace) {
  const auto run = [](Store& store, std::vector<writing::WritePtr> pending, Instant until,
                      TraceContext parent) -> Task<ManyWritten> {
    if (pending.empty()) co_return ManyWritten();
    const OpenSpan span = store.tracer_.begin(parent, "coordinate");
    std::size_t bytes = 0;
    bool remote = false, guarded = false;
    std::shared_ptr<const cluster::View> view = store.with_.metadata.view();
    for (const writing::WritePtr& write : pending) {
      WriteOrder& order = write->order;
      if (span) order.trace = span.context();
      const bool looks_up =
          !order.terms.idempotency_key.empty() || view->bucket(order.name.bucket).pw != 0;
      bytes += (looks_up ? size_of_lookup : size_of_none) + order.value.size();
      guarded = guarded || store.needs_guard(*view, order);
      remote =
          remote || (view->has_regions() && waits_for_other_region(*view, order, store.with_.self));
    }
    view.reset();
    LoopSemaphore& room = remote ? store.together_remote_ : store.together_;
    const Instant began = store.with_.loop.clock().now();
    LoopSemaphore::Permit permit = room.try_acquire(bytes);  // saves a coroutine
    if (!permit.granted())
      permit = co_await room.acquire(store.with_.loop.clock(), bytes, began + (until - began) / 2);
    if (!permit.granted()) {
      const Failure busy = local_failure(
          {ErrorCode::busy, "too many batches are in progress on this node: try again later"});
      co_return ManyWritten(pending.size(), Outcome<Written>(busy));
    }
    const auto inbox = std::make_shared<WriteResults>(store.with_.loop.clock());
    if (guarded) {
      std::vector<WriteResult> done = co_await store.write_guarded(std::move(pending));
      inbox->send(std::move(done));
    } else {
      store.writes_.start(std::move(pending), deliver_to(inbox));
    }
    while (inbox->peek() == nullptr) co_await inbox->wait(Instant::max());
    std::vector<WriteResult>& results = *inbox->peek();
    const Instant now = store.with_.loop.clock().now();
    ManyWritten outcomes;
    outcomes.reserve(results.size());
    for (WriteResult& result : results) {
      store.with_.governor.served(Served::write, now - began, now);
      outcomes.emplace_back(std::move(result.outcome));
    }
    co_return outcomes;
  };
  std::vector<writing::WritePtr> bound;
  bound.reserve(writes.size());
  const auto to_order = [](auto& each) { return order_of(std::move(each)); };
  for (Write& write : writes) bound.push_back(client_write(std::visit(to_order, write), deadline));
  return run(*this, std::move(bound), deadline, trace);
}

}  // namespace ouro::kv
