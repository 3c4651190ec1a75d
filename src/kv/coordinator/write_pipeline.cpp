#include "kv/coordinator/write_pipeline.hpp"

#include "base/check.hpp"
#include "cluster/state/names.hpp"
#include "kv/coordinator/catch_up.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/hints/stand_ins.hpp"
#include "kv/hints/standing_in.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/targets.hpp"
#include "kv/wire/bundle.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration group_slack_max = std::chrono::milliseconds(40);
/// For a coordinator that was down to read what other replicas have.
constexpr Duration look_first_timeout = std::chrono::milliseconds(500);
constexpr std::size_t spare_timers_max = 1024;

/// When a write that still has too few replicas is given to stand-ins. A node that is merely busy
/// responds sooner (kv/flow/door.hpp).
Instant time_for_stand_ins(Instant now, Instant deadline) { return now + (deadline - now) / 4; }

/// Why the write cannot succeed with the nodes that `self` reaches; nothing if it can.
std::optional<Failure> unreachable_quorum(const writing::PendingWrite& write, NodeId self,
                                          const Reachable& reachable) {
  const std::span<const NodeId> replicas = write.placed.replicas.writes;
  const auto primaries = static_cast<std::size_t>(std::ranges::count_if(
      replicas, [&](NodeId node) { return node == self || reachable(node); }));
  if (primaries == replicas.size()) return std::nullopt;
  const WriteDemands& demands = write.demands;
  const std::size_t votes = votes_possible(write.placed, self, demands.sloppy, reachable);
  if (votes < demands.w) return quorum_not_met(votes, demands.w, false);
  if (primaries < demands.pw) return quorum_not_met(primaries, demands.pw, false);
  const std::size_t majority = quorum_size(0, replicas.size());
  if (needs_majority(write.lookup) && primaries < majority)
    return quorum_not_met(primaries, majority, false);
  return std::nullopt;
}

/// With the code on which the origin, of any release, tries the next coordinator.
Failure left_to_next(Failure failure) {
  failure.code = FailureCode::stale_epoch;
  return failure;
}

}  // namespace

/// A group between its hop to the home loop and the last report from there.
struct WritePipeline::Commit {
  std::vector<WritePtr> writes;
  OpenSpan span;
  Instant began;
  std::size_t open = 0;
};

WritePipeline::WritePipeline(HintCollaborators with, Tracer& tracer, ArcLoad& load)
    : with_(with),
      tracer_(tracer),
      load_(load),
      replicator_(with, tracer, [this](const WritePtr& write, const writing::Answer& answer) {
        on_answer(write, answer);
      }) {}

Task<Outcome<Written>> WritePipeline::write(WriteOrder order, Instant deadline, Journey& journey) {
  order.trace = journey.trace;
  WritePtr pending = std::make_shared<writing::PendingWrite>(std::move(order), deadline, false);
  co_await run(std::span(&pending, 1), deadline);
  journey.replica = pending->journey.replica;
  journey.storage = pending->journey.storage;
  co_return std::move(*pending->outcome);
}

Task<std::vector<WriteResult>> WritePipeline::write_all(std::vector<WriteOrder> orders,
                                                        Instant deadline, TraceContext trace,
                                                        Origin origin) {
  std::vector<WritePtr> writes;
  writes.reserve(orders.size());
  for (WriteOrder& order : orders) {
    order.trace = trace;
    writes.push_back(std::make_shared<writing::PendingWrite>(std::move(order), deadline,
                                                             origin == Origin::peer));
  }
  co_await run(writes, deadline);
  std::vector<WriteResult> results;
  results.reserve(writes.size());
  for (const WritePtr& each : writes) results.push_back({std::move(*each->outcome), each->journey});
  co_return results;
}

/// Starts the writes of one request and waits for them, with one timer for all their timeouts.
Task<void> WritePipeline::run(std::span<WritePtr> writes, Instant deadline) {
  Clock& clock = with_.loop.clock();
  if (spare_timers_.empty()) spare_timers_.push_back(clock.make_timer());
  std::unique_ptr<Timer> timer = std::move(spare_timers_.back());
  spare_timers_.pop_back();
  const Instant began = clock.now();
  // No write has an earlier alarm, so the timer is normally set once.
  writing::Waiter waiter(writes, *timer, time_for_stand_ins(began, deadline));
  for (const WritePtr& write : writes) {
    write->slack = std::min(group_slack_max, (deadline - began) / 16);
    if (auto wrong = check_name(write->order.name))
      write->finish(std::move(*wrong));
    else if (began >= deadline)  // it has waited in a queue for too long
      write->finish(too_late(0, 1, false));
    else if (write->from_peer && with_.metadata.view()->epoch() < write->order.epoch)
      with_.nursery.spawn(
          plan_at(write, write->order.epoch, writing::stale_epoch(write->order.epoch, false)));
    else
      plan(write, true);
  }
  while (waiter.open > 0) {
    co_await timer->wait_until(waiter.until);
    if (waiter.open == 0) break;
    const Instant now = clock.now();
    for (std::size_t i = 0; i < writes.size(); ++i)
      if (writes[i]->alarm <= now) on_alarm(WritePtr(writes[i]), now);  // which may be replaced
    waiter.until = Instant::max();
    for (const WritePtr& write : writes) waiter.until = std::min(waiter.until, write->alarm);
  }
  if (spare_timers_.size() < spare_timers_max) spare_timers_.push_back(std::move(timer));
}

void WritePipeline::on_alarm(const WritePtr& write, Instant now) {
  if (write->phase != writing::Phase::replicating) {
    write->finish(too_late(0, write->demands.w, true));
  } else if (now >= write->deadline) {
    complete(write);
  } else {
    write->enter(writing::Phase::replicating, write->deadline);
    replicator_.stand_in_early(write);
  }
}

/// The flush runs after all that the loop has ready now.
void WritePipeline::schedule_flush() {
  if (std::exchange(flush_scheduled_, true)) return;
  post_to(with_.loop.executor(), [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) flush();
  });
}

void WritePipeline::flush() {
  const bool in_doubt = !local_.empty() && with_.clocks.in_doubt();
  std::vector<WritePtr> unprepared;
  for (WritePtr& write : local_) {
    const bool ready = !in_doubt && !reads_first(write->lookup) &&
                       write->placed.replicas.contains(with_.self) && !looks_first(*write);
    if (ready)
      queue_commit(std::move(write));
    else
      unprepared.push_back(std::move(write));
  }
  local_.clear();
  flush_scheduled_ = false;
  for (WritePtr& write : unprepared) with_.nursery.spawn(prepare(std::move(write)));
  for (writing::Group& group : commits_.take()) commit(std::move(group));
  for (writing::Group& group : forwards_.take()) with_.nursery.spawn(forward(std::move(group)));
  replicator_.flush();
}

// 1. Plan: check and place the write, and choose its coordinator, from one view.

void WritePipeline::plan(const WritePtr& write, bool first) {
  WriteOrder& order = write->order;
  const Placed before = std::exchange(write->placed, place(with_.metadata.view(), order.name));
  const Placed& placed = write->placed;
  // What the votes reported holds only for the same generation of the bucket.
  if (write->repeats && placed.data_key != before.data_key)
    return write->finish(writing::stale_epoch(order.epoch, true));
  if (first && !placed.replicas.writes.empty() && placed.replicas.writes.front() == with_.self)
    load_.write(placed.arc);
  const bool strong = placed.view->strong(order.name.bucket) != nullptr;
  const Epoch changed = placed.view->changed_at(placed.arc.arc);
  if (write->from_peer && !write->repeats) {
    if (strong || order.epoch < changed || !placed.replicas.contains(with_.self))
      return write->finish(writing::stale_epoch(order.epoch, false));
  } else {
    if (strong) return write->finish(strong_bucket(order.name.bucket));
    // Only at the origin: a coordinator's view may be older.
    if (auto wrong = check_level(order.terms, placed.view->feature_level()))
      return write->finish(std::move(*wrong));
    order.epoch = changed;  // which the coordinator must have reached
    order.last_resort = write->repeats;
  }
  if (const auto wrong = check_sizes(order, *placed.bucket)) return fail(write, *wrong);
  const Outcome<WriteDemands> demands =
      settle_terms(order.w, order.terms, *placed.bucket, placed.replicas.writes.size());
  if (!demands) return write->finish(demands.error());
  write->demands = *demands;
  write->lookup = write->repeats ? Lookup::none : lookup_of(order, placed, *demands);
  Outcome<std::vector<NodeId>> nodes = candidates(*write);
  if (!nodes) return write->finish(nodes.error());
  write->choice = writing::CoordinatorChoice(std::move(*nodes));
  if (!route(write)) stand_in_or_fail(write, quorum_not_met(0, demands->w, false));
}

Task<void> WritePipeline::plan_at(WritePtr write, Epoch epoch, Failure otherwise) {
  Task<bool> reached = reach_epoch(with_.metadata, with_.loop.clock(), epoch, write->deadline);
  if (co_await std::move(reached))
    plan(write, write->from_peer && !write->repeats);
  else
    write->finish(std::move(otherwise));
}

/// Who may coordinate, best first. A write that cannot succeed fails here and leaves no trace.
Outcome<std::vector<NodeId>> WritePipeline::candidates(const writing::PendingWrite& write) {
  if (write.repeats) return std::vector<NodeId>{with_.self};
  const Reachable reachable = [this](NodeId node) { return with_.loop.peers().reachable(node); };
  std::optional<Failure> unmet = unreachable_quorum(write, with_.self, reachable);
  if (write.from_peer) {
    // The origin reaches this node, but this node may be unable to connect to any other.
    if (unmet && !write.order.last_resort) return left_to_next(*std::move(unmet));
    return std::vector<NodeId>{with_.self};
  }
  if (unmet) return *std::move(unmet);
  std::vector<NodeId> nodes =
      write_coordinators(write.placed.replicas.writes, with_.self, reachable);
  const auto responsive = [this](NodeId node) {
    return node == with_.self || !(with_.watch.silent(node) || with_.watch.slow(node));
  };
  if (!std::ranges::all_of(nodes, responsive)) std::ranges::stable_partition(nodes, responsive);
  return nodes;
}

// 2. Route: to this node or to a remote coordinator. A definite refusal returns the write here.

/// False if no candidate is left.
bool WritePipeline::route(const WritePtr& write) {
  const std::optional<NodeId> coordinator = write->choice.current();
  if (!coordinator) return false;
  if (!write->from_peer && !write->repeats) write->order.last_resort = write->choice.last_resort();
  check(*coordinator == with_.self || !(write->from_peer || write->repeats));  // forwarded once
  if (*coordinator == with_.self)
    local_.push_back(write);
  else if (write->order.terms.idempotency_key.empty() && !write->order.terms.keep_ttl)
    forwards_.add(write, to_integer(*coordinator), writing::size_of(write->order));
  else  // its coordinator reads from other replicas first, which would delay a bundle's reply
    forwards_.add(write, to_integer(*coordinator), writing::Grouper::bytes_max);
  schedule_flush();
  return true;
}

void WritePipeline::reroute(const WritePtr& write, const Failure& failure, bool delivered) {
  write->await_step();
  const bool has_choice = !write->from_peer && write->choice.current();
  if (!has_choice || !write->choice.advance(failure, delivered)) return fail(write, failure);
  if (!route(write)) stand_in_or_fail(write, failure);
}

/// None of the key's replicas can coordinate, so this node stands in (R11). Not for replicas that
/// are up and full: readers ask them, and would not find the write. Nor for a write that must
/// read from a majority of them.
void WritePipeline::stand_in_or_fail(const WritePtr& write, const Failure& failure) {
  const bool stands_in = write->demands.sloppy && !needs_majority(write->lookup) &&
                         !writing::is_stale(failure) && !writing::is_full(failure) &&
                         !write->placed.replicas.contains(with_.self);
  if (!stands_in) return fail(write, failure);
  local_.push_back(write);
  schedule_flush();
}

/// A client's write that is only stale starts again at the next epoch, and so does a repeat.
void WritePipeline::fail(const WritePtr& write, const Failure& failure) {
  const bool for_origin = write->from_peer && !write->repeats;
  if (for_origin || !writing::is_stale(failure)) return write->finish(failure);
  with_.nursery.spawn(plan_at(write, write->placed.view->epoch() + 1, failure));
}

Task<void> WritePipeline::forward(writing::Group group) {
  const NodeId coordinator = writing::node_of(group);
  const std::size_t count = group.writes.size();
  OpenSpan span = tracer_.begin(group.writes.front()->order.trace, "forward", SpanKind::client);
  Message first = encode(group.writes.front()->order);
  add_trace(first, span.context());
  RequestPacker packer(std::move(first), count);
  for (std::size_t i = 1; i < count; ++i) packer.add(encode(group.writes[i]->order));
  Message request = packer.take();
  PeerWatch::Call watched(with_.watch, coordinator, PeerWatch::Call::Kind::other);
  Result<Message> reply = co_await with_.loop.peers().call(coordinator, PeerLane::foreground,
                                                           std::move(request), group.deadline);
  span.end();
  if (reply) watched.answered();
  const std::optional<Failure> lost =
      reply ? std::nullopt : writing::lost_on_its_way(reply.error());
  const Result<std::vector<Message>> replies =
      reply ? unpack_replies(std::move(*reply), count) : reply.error();
  for (std::size_t i = 0; i < count; ++i) {
    const WritePtr& write = group.writes[i];
    if (!reply && !lost) {
      reroute(write, quorum_not_met(0, write->demands.w, false), false);
    } else if (replies && count > 1 && is_left_out((*replies)[i])) {
      with_.nursery.spawn(forward(writing::group_of_one(write, coordinator)));
    } else {
      with_.statistics.forwarded.add();
      Result<Outcome<Written>> outcome =
          replies ? decode_write_reply((*replies)[i], &write->journey) : replies.error();
      if (!outcome)
        write->finish(lost ? *lost : writing::unreadable(outcome.error()));
      else if (*outcome)
        write->finish(std::move(*outcome));
      else
        reroute(write, outcome->error());
    }
  }
}

// 3. Prepare: only for writes that must wait for something. They join a later group.

/// The write replaces what is there, and this node may not have that yet.
bool WritePipeline::looks_first(const writing::PendingWrite& write) const {
  const auto reachable = [this](NodeId node) { return with_.loop.peers().reachable(node); };
  return !write.order.context && !write.repeats && with_.homes.behind(write.placed.arc, reachable);
}

Task<void> WritePipeline::prepare(WritePtr write) {
  const Placed placed = write->placed;
  const Instant deadline = write->deadline;
  if (const Outcome<LocalWrite> valid = writing::local_write(write->order, placed, write->demands);
      !valid)
    co_return write->finish(valid.error());
  if (with_.clocks.in_doubt()) co_await with_.clocks.confirm(deadline);
  if (!placed.replicas.contains(with_.self)) {
    check(!needs_majority(write->lookup));
    LocalObject held = co_await held_elsewhere(with_, placed, deadline);
    write->elsewhere = std::make_unique<LocalObject>(std::move(held));
  } else if (reads_first(write->lookup)) {
    Outcome<DotSet> contexts = co_await catch_up(with_, placed, write->lookup, deadline);
    if (!contexts) co_return reroute(write, contexts.error());
    write->also_replaces = std::move(*contexts);
  } else if (looks_first(*write)) {
    if (!write->order.last_resort) co_return reroute(write, writing::still_behind());
    // A replica that is late is left out: then its vote tells, and nothing is lost.
    const Instant until = std::min(deadline, with_.loop.clock().now() + look_first_timeout);
    static_cast<void>(co_await catch_up(with_, placed, Lookup::reachable, until));
  }
  queue_commit(std::move(write));
  schedule_flush();
}

// 4. Commit: one hop to the home loop, and one engine batch, for each group.

void WritePipeline::queue_commit(WritePtr write) {
  const std::size_t home = with_.homes.loop_of(write->placed.arc);
  const std::size_t bytes = writing::size_of(write->order);
  commits_.add(std::move(write), home, bytes);
}

void WritePipeline::commit(writing::Group group) {
  const Instant now = with_.loop.clock().now();
  const TimeSpan time = with_.clocks.span();
  std::vector<LocalWrite> locals;
  locals.reserve(group.writes.size());
  for (WritePtr& write : group.writes) {
    Outcome<LocalWrite> local = writing::local_write(write->order, write->placed, write->demands);
    if (!local) write->finish(local.error());
    if (now >= write->deadline) write->finish(too_late(0, write->demands.w, false));
    if (write->phase == writing::Phase::done) continue;
    check(write->placed.replicas.contains(with_.self) != (write->elsewhere != nullptr));
    local->deadline = write->deadline;
    local->time = time;
    local->replicated = writing::has_others(write->placed.replicas, with_.self);
    local->also_replaces = write->also_replaces;
    if (write->elsewhere) local->elsewhere = std::move(*std::exchange(write->elsewhere, nullptr));
    locals.push_back(std::move(*local));
    write->enter(writing::Phase::committing, write->deadline);
  }
  if (locals.empty()) return;
  std::erase_if(group.writes, [](const WritePtr& w) { return w->phase == writing::Phase::done; });
  OpenSpan span = tracer_.begin(group.writes.front()->order.trace, "storage");
  auto state = std::make_shared<Commit>(
      Commit{std::move(group.writes), std::move(span), now, locals.size()});
  // Called on the home loop, which may also release the last reference. By then the last report
  // has ended the span here, and the rest is plain data.
  auto progress = [this, state, alive = std::weak_ptr(alive_),
                   here = with_.loop.executor()](std::vector<WriteProgress> reports) {
    post_to(here, [this, state, alive, heard = std::move(reports)]() mutable {
      if (!alive.expired()) on_progress(*state, std::move(heard));
    });
  };
  with_.nursery.spawn(with_.homes.coordinate_all(std::move(locals), std::move(progress)));
}

void WritePipeline::on_progress(Commit& commit, std::vector<WriteProgress> reports) {
  const Instant now = with_.loop.clock().now();
  for (WriteProgress& report : reports) {
    check(report.index < commit.writes.size() && (!report.status || commit.open > 0));
    const WritePtr& write = commit.writes[report.index];
    if (report.coordinated && write->phase == writing::Phase::committing) {
      write->local = std::move(*report.coordinated);
      replicate(write, now);
      if (write->own_answer) on_answer(write, *write->own_answer);
    }
    if (!report.status) continue;
    if (--commit.open == 0) commit.span.end();
    writing::Answer own{with_.self, std::move(*report.status)};
    own.time = now - commit.began;
    const Operation kind = write->order.removes ? Operation::remove : Operation::put;
    with_.statistics.latency[kind][Stage::storage].record(own.time);
    if (write->phase != writing::Phase::committing)
      on_answer(write, own);
    else if (report.announced)  // and this report has overtaken the first
      write->own_answer = std::make_unique<writing::Answer>(std::move(own));
    else
      reroute(write, writing::commit_failure(own.status.error(), write->placed, write->demands));
  }
}

// 5. Replicate: see Replicator.

void WritePipeline::replicate(const WritePtr& write, Instant now) {
  check(!write->tally);
  write->tally.emplace(write->placed, write->order, write->demands, with_.self);
  write->enter(writing::Phase::replicating, time_for_stand_ins(now, write->deadline));
  if (write->tally->waited_for().empty()) return;
  replicator_.add(write);
  schedule_flush();
}

// 6. Complete: each write at its own quorum.

void WritePipeline::on_answer(const WritePtr& write, const writing::Answer& answer) {
  if (write->phase != writing::Phase::replicating) return;
  if (!answer.early)
    (answer.node == with_.self ? write->journey.storage : write->journey.replica) = answer.time;
  write->tally->take(answer);
  if (!write->tally->open()) complete(write);
}

void WritePipeline::complete(const WritePtr& write) {
  Outcome<Written> outcome = write->tally_outcome();
  if (!outcome && write->tally->stale()) {
    write->await_step();
    return with_.nursery.spawn(renew(write));
  }
  if (outcome && write->lookup == Lookup::votes && !write->tally->missed().empty())
    return repeat(write);
  if (outcome && outcome->siblings > 1) with_.statistics.siblings_created.add();
  if (outcome && outcome->primaries < outcome->acknowledged) with_.statistics.sloppy_writes.add();
  write->finish(std::move(outcome));
}

/// A replica of the quorum has a value that this node had missed. The write is carried out again
/// over all that such replicas have seen. Merely removing their values would let concurrent puts
/// remove each other.
void WritePipeline::repeat(const WritePtr& write) {
  check(!write->repeats && !write->order.context);
  with_.statistics.repeated_writes.add();
  const WritePtr again = write->successor();
  again->repeats = true;
  again->placed = write->placed;
  again->also_replaces = write->tally->missed();
  again->also_replaces.add(write->local.dot);
  plan(again, false);
}

/// A replica refused because of the epoch, so the key has other replicas by now. They get the write
/// with the same dot, as a new operation of the new epoch, made of what is durable here.
Task<void> WritePipeline::renew(WritePtr write) {
  const Failure changed = writing::stale_epoch(write->placed.view->epoch(), true);
  Placed placed = write->placed;
  do {
    const Epoch next = placed.view->epoch() + 1;
    Task<bool> reached = reach_epoch(with_.metadata, with_.loop.clock(), next, write->deadline);
    if (!co_await std::move(reached)) co_return write->finish(changed);
    placed = place(with_.metadata.view(), write->order.name);
  } while (!cluster::takes_values(*placed.bucket));
  const Outcome<WriteDemands> demands = settle_terms(write->order.w, write->order.terms,
                                                     *placed.bucket, placed.replicas.writes.size());
  if (!demands || placed.data_key != write->placed.data_key) co_return write->finish(changed);
  const Patience patience{&with_.loop.clock(), write->deadline};
  const Result<LocalObject> held =
      co_await with_.reader.read(placed.arc, placed.data_key, patience);
  if (!held || write->phase == writing::Phase::done) co_return write->finish(changed);
  // Once the arc was given away, nothing here tells what became of the write.
  if (!held->seen.contains(write->local.dot)) co_return write->finish(changed);
  const WritePtr renewed = write->successor();
  renewed->placed = std::move(placed);
  renewed->demands = *demands;
  renewed->local.frame = {
      held->object.live, filled_context(held->object, held->seen), {write->local.dot}};
  replicate(renewed, with_.loop.clock().now());
  on_answer(renewed, {with_.self, {}});
}

}  // namespace ouro::kv
