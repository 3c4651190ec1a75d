#include "kv/coordinator/write_pipeline.hpp"

#include "base/check.hpp"
#include "cluster/state/names.hpp"
#include "kv/coordinator/fallback_region.hpp"
#include "kv/coordinator/typed_orders.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/hints/fallback_choice.hpp"
#include "kv/hints/fallback_read.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/targets.hpp"
#include "kv/wire/bundle.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/loop_queue.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration group_slack_max = std::chrono::milliseconds(40);
/// For a coordinator that was down to read what other replicas have.
constexpr Duration look_first_timeout = std::chrono::milliseconds(500);
/// How long the reply to a bundle waits for a write that is being prepared by itself.
constexpr Duration bundled_prepare_timeout = std::chrono::milliseconds(50);

/// When a write that still has too few replicas is given to stand-ins. A node that is merely busy
/// responds sooner (kv/flow/admission_controller.hpp).
Instant time_for_stand_ins(Instant now, Instant deadline) { return now + (deadline - now) / 4; }

/// A removed node's boots may be sealed at any time, and the fence stops only operations of earlier
/// epochs. A dot that it sent in a later one would be acknowledged and count as dead (R15).
bool is_removed(const Placed& placed, NodeId self) { return placed.view->node(self) == nullptr; }

/// Whether the node coordinates for others: as a replica, or as one of a bounded number of fallback
/// nodes.
bool accepts_forwarded(const Placed& placed, NodeId self) {
  return placed.replicas.contains(self) ||
         (placed.view->parts().holders.fallback_nodes == cluster::FallbackNodes::n &&
          placed.view->is_assigned(self, placed.arc.arc, placed.arc.n));
}

/// False for a write that must read from a majority of the replicas, and for a counter, whose own
/// share only a replica is sure to have.
bool suits_fallback_node(const writing::PendingWrite& write) {
  return write.demands.sloppy && !needs_majority(write.lookup) &&
         write.placed.bucket->type != cluster::BucketType::counter;
}

bool is_same_or_later_write(const Dot& dot, const Dot& write) {
  return dot.actor == write.actor && dot.counter >= write.counter;
}

void clear_earlier_plan(writing::PendingWrite& write) {
  write.typed = nullptr;
  write.read_too_few = write.at_fallback_nodes = false;
  if (!write.repeats) write.also_replaces = {};
}

/// A repeat has taken effect already, and so cannot be rejected.
bool needs_admission(const writing::PendingWrite& write) {
  return !write.waited_for_links && !write.repeats;
}

/// Its coordinator would delay a bundle's reply while it waits for all other replicas.
bool is_forwarded_singly(const writing::PendingWrite& write) { return write.order.terms.keep_ttl; }

/// Whether the write is to an indexed document that has several replicas within its scope.
bool needs_convergence(const writing::PendingWrite& write) {
  const cluster::Quorums& quorums = write.demands.quorums;
  return write.placed.bucket->type == cluster::BucketType::document &&
         !write.placed.view->indexes(write.order.name.bucket).empty() &&
         (quorums.lists.size() > 1 || quorums.largest().replicas.size() > 1);
}

/// What the votes reported holds only for one generation of the bucket. A delete that began in the
/// former generation has bypassed the WriteGuard, and a retry that began before a conversion has
/// bypassed its RetryFence.
bool is_tied_to_generation(const writing::PendingWrite& write) {
  const WriteOrder& order = write.order;
  const bool converted = write.placed.view->retry_fence(order.name.bucket) != nullptr;
  return write.repeats || (order.removes && write.placed.bucket->former != 0) ||
         (converted && !order.terms.idempotency_key.empty());
}

/// A majority of primaries would promise that queries see the write.
void deny_majority(Written& written) {
  written.primaries = std::min(written.primaries, written.replicas / 2);
}

/// For a write that is committed already, perhaps without a sync, and so cannot do without the
/// mark.
bool requests_mark(const cluster::Metadata& metadata, const WriteOrder& order,
                   const Placed& placed) {
  const Outcome<WriteDemands> demands = settle_terms(order, placed);
  if (!demands || demands->mark == MarkNeed::none) return false;
  metadata.request_mark();
  return true;
}

/// Whether the write may still take effect, although `view` would not admit it.
bool has_passed_fence(const writing::PendingWrite& write, const cluster::View& view) {
  if (write.phase == writing::Phase::done || !write.placed.view) return false;
  // Renewed writes go on under a lock. Those of the restore itself began in a later epoch.
  if (check_restore(view, write.order.name))
    return write.from_peer ? write.order.epoch < view.changed_at(write.placed.arc.arc)
                           : !write.order.terms.restoring;
  const auto is_closed = [&bucket = write.order.name.bucket](const cluster::View& at) {
    return at.strong(bucket) != nullptr || !cluster::takes_values(at.bucket(bucket));
  };
  const bool awaits_opening = write.phase == writing::Phase::waiting && write.tally;  // in renew()
  return !is_closed(*write.placed.view) && is_closed(view) && !awaits_opening;
}

/// Those of the node's own region that have not responded.
NodeList local_replicas(const writing::PendingWrite& write, NodeId self) {
  const cluster::View& view = *write.placed.view;
  return writing::in_region(view, write.tally->waited_for(), view.region_of(self));
}

/// A hint must not outrun a live primary, whose vote may name a value that the write has missed.
bool awaits_votes(const writing::PendingWrite& write, const Collaborators& with) {
  const JointQuorum& quorum = write.tally->quorum();
  if (write.tally->open()) return true;
  if (write.replicas_late || quorum.state() != WriteState::met) return false;
  return quorum.expects_primaries([&](NodeId node) {
    const cluster::View& view = *write.placed.view;
    if (view.same_region(node, with.self)) return with.responds(node);
    return std::ranges::any_of(write.relays, [&](const writing::RelayAttempt& attempt) {
      return attempt.open && view.same_region(attempt.relay, node);
    });
  });
}

}  // namespace

/// The writes of one call of start(), with one timer for all their timeouts.
struct WritePipeline::Request {
  Request(std::vector<WritePtr> all, Done when_done, Clock& clock, Instant first_alarm)
      : writes(std::move(all)),
        done(std::move(when_done)),
        timer(clock.make_timer()),
        waiter(writes, *timer, first_alarm) {}

  std::vector<WritePtr> writes;
  Done done;
  std::unique_ptr<Timer> timer;
  writing::Waiter waiter;
  std::size_t index = 0;  ///< In requests_.
};

/// A group from the start of its commit to the last report.
struct WritePipeline::Commit {
  std::vector<WritePtr> writes;
  OpenSpan span;
  Instant began;
  std::size_t open = 0;
};

WritePipeline::WritePipeline(HintCollaborators with, Tracer& tracer, ArcLoad& load, ReadPath& reads)
    : with_(with),
      tracer_(tracer),
      load_(load),
      reads_(reads),
      admission_(
          with,
          [this](const writing::PendingWrite& write) {
            const Outcome<NodeList> nodes = candidates(write);
            return nodes && !nodes->empty() ? std::optional(nodes->front()) : std::nullopt;
          },
          [this] { schedule_flush(); }),
      lookups_(with,
               [this](const WritePtr& write, writing::DigestLookup::Verdict verdict) {
                 on_verdict(write, verdict);
               }),
      replicator_(with, tracer, &admission_,
                  [this](const WritePtr& write, const writing::Answer& answer) {
                    on_answer(write, answer);
                  }),
      regions_(with, tracer, admission_,
               [this](const WritePtr& write, const writing::Answer& answer) {
                 on_answer(write, answer);
               }),
      flush_timer_(with.loop.clock().make_timer()) {}

WritePipeline::~WritePipeline() = default;

void WritePipeline::start(std::vector<WritePtr> writes, Done done) {
  const Instant began = with_.loop.clock().now();
  const Instant deadline = writes.front()->deadline;
  // No write has an earlier alarm, so the timer is normally set once.
  Request& request = *requests_.emplace_back(std::make_unique<Request>(
      std::move(writes), std::move(done), with_.loop.clock(), time_for_stand_ins(began, deadline)));
  request.index = requests_.size() - 1;
  watch(request);
  for (const WritePtr& write : request.writes) {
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
}

bool WritePipeline::has_fenced_writes() const {
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  return std::ranges::any_of(requests_, [&view](const std::unique_ptr<Request>& request) {
    return std::ranges::any_of(request->writes, [&view](const WritePtr& write) {
      return has_passed_fence(*write, *view);
    });
  });
}

void WritePipeline::watch(Request& request) {
  request.timer->call_at(request.waiter.until, [this, &request] { on_timer(request); });
}

void WritePipeline::on_timer(Request& request) {
  std::vector<WritePtr>& writes = request.writes;
  if (request.waiter.open > 0) {
    const Instant now = with_.loop.clock().now();
    for (std::size_t i = 0; i < writes.size(); ++i)
      if (writes[i]->alarm <= now) on_alarm(WritePtr(writes[i]), now);  // which may be replaced
    request.waiter.until = Instant::max();
    for (const WritePtr& write : writes)
      request.waiter.until = std::min(request.waiter.until, write->alarm);
    if (request.waiter.open > 0) return watch(request);
  }
  std::vector<WriteResult> results;
  results.reserve(writes.size());
  for (const WritePtr& write : writes)
    results.push_back({std::move(*write->outcome), write->journey.replica, write->journey.storage});
  Done done = std::move(request.done);
  const std::size_t index = request.index;
  requests_.back()->index = index;
  std::swap(requests_[index], requests_.back());
  requests_.pop_back();
  done(std::move(results));
}

void WritePipeline::on_alarm(const WritePtr& write, Instant now) {
  if (write->bundled && write->phase == writing::Phase::waiting && !write->tally) {
    // It has no dot yet, so its origin can send it again, singly.
    write->finish(writing::left_to_next(too_late(0, write->demands.w, false)));
  } else if (write->phase != writing::Phase::replicating) {
    write->finish(too_late(0, write->demands.w, true));
  } else if (now >= write->deadline || !write->tally->open()) {
    complete(write);
  } else {
    write->replicas_late = true;
    write->enter(writing::Phase::replicating, write->deadline);
    replicator_.stand_in_early(write, local_replicas(*write, with_.self));
    regions_.hedge(write);
  }
}

/// The flush runs after all that the loop has ready now.
void WritePipeline::schedule_flush() {
  if (std::exchange(flush_scheduled_, true)) return;
  flush_timer_->call_soon([this] { flush(); });
}

void WritePipeline::flush() {
  const bool in_doubt = !local_.empty() && with_.clocks.in_doubt();
  std::vector<WritePtr> unprepared;
  for (WritePtr& write : local_) {
    const WorkScope scope(write->work_class);
    const bool usual = !in_doubt && write->placed.replicas.contains(with_.self);
    if (usual && !reads_first(write->lookup) && !looks_first(*write))
      queue_commit(std::move(write));
    else if (!usual || !reads_first(write->lookup) || !lookups_.add(write))
      unprepared.push_back(std::move(write));
  }
  local_.clear();
  // Once the node shuts down the groups are dropped, and their writes end by their alarms.
  const Nursery::Ticket work = with_.nursery.ticket();
  for (const WritePtr& write : unprepared)
    work.spawn(prepare(write, write->lookup, FirstFetch::digest));
  lookups_.flush(work);
  for (writing::Group& group : commits_.take())
    if (work) commit_in_turn(std::move(group), work);
  for (writing::Group& group : forwards_.take())
    if (work) forward(std::move(group), work);
  replicator_.flush(work);
  if (regions_.has_queued()) regions_.flush(work);
  for (const WritePtr& write : admission_.update()) {
    const WorkScope scope(write->work_class);
    write->waited_for_links = true;
    plan(write, false);
  }
  flush_scheduled_ = false;
  if (!local_.empty() || !commits_.empty() || !forwards_.empty() || replicator_.has_queued() ||
      regions_.has_queued())
    schedule_flush();
}

// 1. Plan: check and place the write, and choose its coordinator, from one view. A write that has
// to wait for its links is planned again afterwards.

void WritePipeline::plan(const WritePtr& write, bool first) {
  WriteOrder& order = write->order;
  const Placed& placed = write->placed;
  if (auto view = with_.metadata.view(); view != placed.view) {
    const std::string key_before = std::move(write->placed.data_key);
    write->placed = place(std::move(view), order.name);
    if (!key_before.empty() && placed.data_key != key_before && is_tied_to_generation(*write))
      return write->finish(writing::stale_epoch(order.epoch, write->repeats));
  }
  if (first && !placed.replicas.writes.empty() && placed.replicas.writes.front() == with_.self)
    load_.write(placed.arc);
  const bool strong = placed.view->strong(order.name.bucket) != nullptr;
  const Epoch changed = placed.view->changed_at(placed.arc.arc);
  if (write->from_peer && !write->repeats) {
    if (strong || order.epoch < changed || !accepts_forwarded(placed, with_.self))
      return write->finish(writing::stale_epoch(order.epoch, false));
  } else {
    if (strong) return write->finish(strong_bucket(order.name.bucket));
    if (!write->repeats)
      if (auto locked = check_restore(*placed.view, order.name);
          locked.has_value() != order.terms.restoring)
        return write->finish(locked.value_or(writing::stale_epoch(order.epoch, false)));
    order.epoch = changed;  // which the coordinator must have reached
    order.last_resort = write->repeats;
    if (!write->repeats && placed.view->has_regions()) {
      const cluster::QuorumRequest wanted{cluster::Access::write, order.w, order.terms.pw,
                                          order.terms.scope, placed.view->region_of(with_.self)};
      std::optional<cluster::RegionId> fallback;
      if (order.terms.sloppy.value_or(placed.bucket->sloppy))
        fallback = fallback_region(placed, wanted, with_.loop.peers());
      order.origin = fallback.value_or(wanted.origin);
      write->in_fallback_region = fallback.has_value();
    }
  }
  clear_earlier_plan(*write);
  if (placed.bucket->type != cluster::BucketType::value || order.update != Update::replace) {
    Outcome<std::shared_ptr<const TypedWrite>> typed = typed_write_of(order, *placed.bucket);
    if (!typed) return write->finish(typed.error());
    write->typed = std::move(*typed);
  }
  if (const auto wrong = check_sizes(order, *placed.bucket)) return fail(write, *wrong);
  const Outcome<WriteDemands> demands = settle_terms(order, placed);
  if (!demands) return write->finish(demands.error());
  write->demands = *demands;
  write->lookup = write->repeats ? Lookup::none : lookup_of(order, placed, *demands);
  if (write->lookup == Lookup::reachable && is_delayed(*write)) write->lookup = Lookup::majority;
  if (write->lookup == Lookup::covering && is_delayed(*write)) write->lookup = Lookup::all;
  Outcome<NodeList> nodes = candidates(*write);
  if (demands->mark != MarkNeed::none && awaits_mark(write, nodes.has_value())) return;
  if (!nodes) return write->finish(nodes.error());
  if (needs_admission(*write) && !nodes->empty() && !admission_.admit(write, nodes->front()))
    return;
  write->choice = writing::CoordinatorChoice(std::move(*nodes));
  if (!route(write)) stand_in_or_fail(write, quorum_not_met(0, demands->w, false));
}

/// P5. Requests the mark, and waits for it if the write cannot get two votes.
bool WritePipeline::awaits_mark(const WritePtr& write, bool has_quorum) {
  with_.metadata.request_mark();
  if (has_quorum && write->demands.mark == MarkNeed::preferred) return false;
  Failure failure = quorum_not_met(1, 2, false);
  failure.detail =
      "with the autopilot, the first write to a single replica needs the metadata leader: nothing "
      "was written";
  with_.nursery.spawn(plan_at(write, write->placed.view->epoch() + 1, std::move(failure)));
  return true;
}

bool WritePipeline::is_delayed(const writing::PendingWrite& write) const {
  const TimeSpan time = with_.clocks.span();
  return writing::is_delayed(writing::session_tag(write.order.terms), time.earliest,
                             write.deadline - time.at);
}

Task<void> WritePipeline::plan_at(WritePtr write, Epoch epoch, Failure otherwise) {
  // The wait for a follower before a drop can outlast the patience of reach_epoch().
  const cluster::BucketProperties* const bucket = write->placed.bucket;
  const bool stopped =
      bucket != nullptr && !cluster::takes_values(*bucket) && bucket->history_seconds != 0;
  bool reached = false;
  do {
    reached = co_await reach_epoch(with_.metadata, with_.loop.clock(), epoch, write->deadline);
  } while (!reached && stopped && with_.loop.clock().now() < write->deadline);
  if (reached)
    plan(write, write->from_peer && !write->repeats);
  else
    write->finish(std::move(otherwise));
}

/// Who may coordinate, best first. A write that cannot succeed fails here and leaves no trace.
Outcome<NodeList> WritePipeline::candidates(const writing::PendingWrite& write) {
  if (write.repeats) return NodeList{with_.self};
  const Reachable reachable = [this](NodeId node) { return with_.loop.peers().reachable(node); };
  std::optional<Failure> unmet = unreachable_quorum(write, with_.self, reachable);
  if (write.from_peer) {
    if (!write.placed.replicas.contains(with_.self) && !suits_fallback_node(write))
      return writing::stale_epoch(write.order.epoch, false);
    // The origin reaches this node, but this node may be unable to connect to any other.
    if (unmet && !write.order.last_resort) return writing::left_to_next(*std::move(unmet));
    return NodeList{with_.self};
  }
  if (unmet) return *std::move(unmet);
  NodeList nodes = coordinators_of(write, with_.self, reachable);
  const auto responsive = [this](NodeId node) {
    return node == with_.self ||
           !(with_.watch.silent(node) || with_.watch.slow(node) || admission_.is_congested(node));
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
  else
    forwards_.add(
        write, to_integer(*coordinator),
        is_forwarded_singly(*write) ? writing::Grouper::bytes_max : writing::size_of(write->order));
  schedule_flush();
  return true;
}

void WritePipeline::reroute(const WritePtr& write, const Failure& failure, bool delivered) {
  write->await_step();
  const bool has_choice = !write->from_peer && write->choice.current();
  if (!has_choice || !write->choice.advance(failure, delivered)) return fail(write, failure);
  const std::optional<NodeId> next = write->choice.current();
  if (next && writing::is_busy(failure) && !admission_.try_reserve(write, *next))
    return fail(write, failure);
  if (!route(write)) stand_in_or_fail(write, failure);
}

/// None of the key's replicas can coordinate, so this node stands in (R11), or else a fallback node
/// of the arc (R20). Not for replicas that are up and full: readers ask them, and would not find
/// the write.
void WritePipeline::stand_in_or_fail(const WritePtr& write, const Failure& failure) {
  const Placed& placed = write->placed;
  const bool stands_in =
      suits_fallback_node(*write) && !write->at_fallback_nodes && !writing::is_stale(failure) &&
      !writing::is_full(failure) && !placed.replicas.contains(with_.self) &&
      !is_removed(write->placed, with_.self) && writing::may_stand_in(write->placed, with_.self);
  if (!stands_in) return fail(write, failure);
  if (placed.view->parts().holders.fallback_nodes == cluster::FallbackNodes::all ||
      accepts_forwarded(placed, with_.self)) {
    local_.push_back(write);
    return schedule_flush();
  }
  NodeList nodes;
  for (const NodeId node :
       fallbacks_of(*placed.view, placed.arc, placed.view->region_of(with_.self)))
    if (with_.loop.peers().reachable(node)) nodes.push_back(node);
  write->at_fallback_nodes = true;
  write->choice = writing::CoordinatorChoice(std::move(nodes));
  if (write->repeats || !route(write)) fail(write, failure);
}

/// A client's write that is only stale starts again at the next epoch, and so does a repeat.
void WritePipeline::fail(const WritePtr& write, const Failure& failure) {
  // The origin of a write to a suspended bucket knows that it has resumed, and awaits no epoch.
  const bool for_origin =
      write->from_peer && !write->repeats && cluster::takes_values(*write->placed.bucket);
  if (for_origin || !writing::is_stale(failure)) return write->finish(failure);
  with_.nursery.spawn(plan_at(write, write->placed.view->epoch() + 1, failure));
}

void WritePipeline::forward(writing::Group group, const Nursery::Ticket& work) {
  const WorkScope scope(group.work_class);
  OpenSpan span = tracer_.begin(group.writes.front()->order.trace, "forward", SpanKind::client);
  Packer packer = Packer::of_requests(BundleKind::together, group.writes.size());
  const WallTime not_after = with_.clocks.span().by(group.deadline).earliest;
  for (const WritePtr& write : group.writes) {
    write->order.not_after = write->clocks_differ ? 0 : not_after;
    Message request = encode(write->order);
    if (span && write == group.writes.front()) add_trace(request, span.context());
    packer.add(std::move(request));
  }
  const NodeId coordinator = writing::node_of(group);
  const std::size_t writes = group.writes.size();
  Message message = packer.take();
  const std::size_t bytes = message.meta.size() + message.attachment_size();
  const Instant deadline = group.deadline;
  auto call = std::make_unique<writing::GroupCall>(work, std::move(group), std::move(span),
                                                   with_.watch, CallKind::other);
  with_.loop.peers().send(
      coordinator, PeerLane::foreground, std::move(message), deadline,
      [this, sent = std::move(call)](const Result<Message>& reply) { on_forwarded(*sent, reply); });
  admission_.sent(coordinator, writes, bytes);
}

void WritePipeline::on_forwarded(writing::GroupCall& call, const Result<Message>& reply) {
  const writing::Group& group = call.group;
  const std::size_t count = group.writes.size();
  call.span.end();
  if (reply) call.watched.answered();
  const std::optional<Failure> lost =
      reply ? std::nullopt : writing::lost_on_its_way(reply.error());
  const Result<std::vector<MessageView>> replies =
      reply ? unpack_replies(*reply, count) : reply.error();
  for (std::size_t i = 0; i < count; ++i) {
    const WritePtr& write = group.writes[i];
    if (!reply && !lost) {
      reroute(write, quorum_not_met(0, write->demands.w, false), false);
    } else if (replies && count > 1 && is_left_out((*replies)[i])) {
      forward(writing::group_of_one(write, writing::node_of(group)), call.work);
    } else {
      with_.statistics.forwarded.add();
      Result<Outcome<Written>> outcome =
          replies ? decode_write_reply((*replies)[i], &write->journey) : replies.error();
      if (!outcome)
        write->finish(lost ? *lost : writing::unreadable(outcome.error()));
      else if (*outcome)
        write->finish(std::move(*outcome));
      else if (outcome->error().code == FailureCode::overdue &&
               !std::exchange(write->clocks_differ, true))
        forward(writing::group_of_one(write, writing::node_of(group)), call.work);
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

void WritePipeline::on_verdict(const WritePtr& write, writing::DigestLookup::Verdict verdict) {
  using Verdict = writing::DigestLookup::Verdict;
  if (verdict == Verdict::agreed) {
    queue_commit(write);
    return schedule_flush();
  }
  // All replicas were reachable a moment ago. If they are not now, this node may have been paused,
  // and they may have a later attempt.
  const FirstFetch first = verdict == Verdict::differs ? FirstFetch::object : FirstFetch::digest;
  with_.nursery.spawn(prepare(write, Lookup::majority, first));
}

Task<void> WritePipeline::prepare(WritePtr write, Lookup lookup, FirstFetch first) {
  current_work_class = write->work_class;
  if (write->bundled)
    write->enter(writing::Phase::waiting, with_.loop.clock().now() + bundled_prepare_timeout);
  const Placed placed = write->placed;
  const Instant deadline = write->deadline;
  const Outcome<LocalWrite> valid = writing::local_write(write->order, placed, write->demands);
  if (!valid) co_return write->finish(valid.error());
  // The expiry to keep may be on a node that the client has read and this one cannot reach.
  const auto misses_context = [&](const DotSet& known) {
    return lookup == Lookup::covering && !known.covers(valid->context.value());
  };
  if (with_.clocks.in_doubt()) co_await with_.clocks.confirm(deadline);
  if (!write->order.terms.idempotency_key.empty())
    write->begun = with_.homes.stamp_at(placed.arc, with_.time());
  if (!placed.replicas.contains(with_.self)) {
    check(!needs_majority(write->lookup));
    HeldElsewhere held = co_await held_elsewhere(with_, placed, deadline);
    if (held.primaries == 0 && removes_what_it_reads(*write))
      co_return write->finish(writing::nothing_to_remove_from());
    if (misses_context(filled_context(held.merged.object, held.merged.seen)))
      co_return write->finish(quorum_not_met(held.primaries, write->demands.w, false));
    write->elsewhere = std::make_unique<LocalObject>(std::move(held.merged));
    write->read_too_few = write->lookup != Lookup::votes;
  } else if (reads_first(write->lookup)) {
    Outcome<CaughtUp> found = co_await catch_up(with_, placed, write->demands, lookup, deadline,
                                                first, archive_key_of(write->order.terms));
    if (!found) co_return reroute(write, found.error());
    // Its origin reaches another replica, which may have what this node cannot read.
    if (!found->majority && write->from_peer && !write->order.last_resort)
      co_return reroute(write, writing::left_to_next(quorum_not_met(0, write->demands.w, false)));
    if (!found->majority && misses_context(found->contexts))
      co_return write->finish(quorum_not_met(0, write->demands.w, false));
    write->also_replaces = std::move(found->contexts);
    write->archived = std::move(found->archived);
    write->read_too_few = !found->majority;
  } else if (looks_first(*write)) {
    if (!write->order.last_resort) co_return reroute(write, writing::still_behind());
    // A replica that is late is left out: then its vote tells, and nothing is lost.
    const Instant until = std::min(deadline, with_.loop.clock().now() + look_first_timeout);
    static_cast<void>(co_await catch_up(with_, placed, write->demands, Lookup::reachable, until));
  }
  queue_commit(std::move(write));
  schedule_flush();
}

// 4. Commit: one engine batch for each group.

void WritePipeline::queue_commit(WritePtr write) {
  const std::size_t home = with_.homes.loop_of(write->placed.arc);
  const std::size_t bytes = writing::size_of(write->order);
  commits_.add(std::move(write), home, bytes);
}

// This is most of a coordinator's work for a write, so it is a step of its own.
void WritePipeline::commit_in_turn(writing::Group group, const Nursery::Ticket& work) {
  constexpr std::size_t few_writes = 16;
  const WorkScope scope(group.work_class);
  LoopQueue& queue = with_.loop.queue();
  if (queue.try_inline(group.writes.size() <= few_writes ? StepSize::small : StepSize::large))
    return commit(std::move(group), work);
  queue.push([this, queued = std::move(group), work]() mutable {
    std::erase_if(queued.writes,
                  [](const WritePtr& w) { return w->phase == writing::Phase::done; });
    commit(std::move(queued), work);
  });
}

void WritePipeline::commit(writing::Group group, const Nursery::Ticket& work) {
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
    if (write->from_peer) local->not_after = write->order.not_after;
    local->replicated = writing::has_others(write->placed.replicas, with_.self);
    local->also_replaces = write->also_replaces;
    local->typed = write->typed;
    local->archived = write->archived;
    local->begun = write->begun;
    // Restores, replays and repetitions store what the bucket has accepted before.
    local->terms.over_quota =
        with_.metadata.is_over_quota(write->order.name.bucket, *write->placed.bucket) &&
        !local->terms.restored_expiry && write->order.terms.attempt != Attempt::replay &&
        !write->repeats;
    if (write->elsewhere) local->elsewhere = std::move(*std::exchange(write->elsewhere, nullptr));
    locals.push_back(std::move(*local));
    write->enter(writing::Phase::committing, write->deadline);
  }
  if (locals.empty()) return;
  std::erase_if(group.writes, [](const WritePtr& w) { return w->phase == writing::Phase::done; });
  OpenSpan span = tracer_.begin(group.writes.front()->order.trace, "storage");
  // If the home is another loop, that may destroy the handler. By then the last report has ended
  // the span here, and the rest is plain data.
  auto progress = [this, alive = std::weak_ptr(alive_),
                   state = Commit{std::move(group.writes), std::move(span), now, locals.size()}](
                      std::vector<WriteProgress> reports) mutable {
    if (!alive.expired()) on_progress(state, std::move(reports));
  };
  if (group.destination != with_.homes.here()) with_.statistics.loop_hops.add(locals.size());
  with_.homes.start_writes(std::move(locals), work, std::move(progress));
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
      reroute(write, writing::commit_failure(own.status.error(), report.lateness, write->placed,
                                             write->demands));
  }
}

// 5. Replicate: see Replicator.

void WritePipeline::replicate(const WritePtr& write, Instant now) {
  check(!write->tally);
  write->tally.emplace(write->placed, write->demands, with_.self);
  write->enter(writing::Phase::replicating, time_for_stand_ins(now, write->deadline));
  if (write->tally->waited_for().empty()) return;
  encode_frame(*write);
  if (write->placed.view->has_regions()) {
    replicator_.add(write, local_replicas(*write, with_.self));
    regions_.add(write);
  } else {
    replicator_.add(write, write->tally->waited_for());
  }
  schedule_flush();
}

// 6. Complete: each write at its own quorum.

void WritePipeline::on_answer(const WritePtr& write, const writing::Answer& answer) {
  if (write->phase != writing::Phase::replicating) return;
  if (!answer.early)
    (answer.node == with_.self ? write->journey.storage : write->journey.replica) = answer.time;
  write->tally->take(answer);
  if (!awaits_votes(*write, with_)) complete(write);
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
  if (outcome && outcome->primaries < outcome->acknowledged &&
      write->tally->quorum().counts().hinted)
    with_.statistics.sloppy_writes.add();
  if (outcome && needs_convergence(*write)) {
    const cluster::QuorumList& quorum = write->demands.quorums.largest();
    if (quorum.votes >= cluster::majority_of(quorum.replicas.size()) &&
        (quorum.is_strict() || outcome->primaries > outcome->replicas / 2)) {
      const WritePtr rest = write->successor();
      rest->demands = write->demands;
      rest->placed = write->placed;
      rest->in_fallback_region = write->in_fallback_region;
      return with_.nursery.spawn(converge(rest, *std::move(outcome)));
    }
    deny_majority(*outcome);
  }
  write->finish(std::move(outcome));
}

/// I4. Otherwise two replicas could each have one of two concurrent patches, and neither the index
/// row of the merged document.
Task<void> WritePipeline::converge(WritePtr write, Written written) {
  const WriteDemands& demands = write->demands;
  // The rest of the time is for the response of a write that succeeds without this read.
  const Instant now = with_.loop.clock().now();
  const Instant deadline = now + (write->deadline - now) * 3 / 4;
  const Outcome<void> merged =
      co_await reads_.converge(write->order.name, demands.scope, demands.origin, deadline);
  if (!merged && demands.quorums.largest().is_strict()) {
    const Failure& cause = merged.error();
    Failure failure = cause.code == FailureCode::timeout
                          ? too_late(cause.acknowledged, demands.w, true)
                          : quorum_not_met(cause.acknowledged, demands.w, true);
    failure.detail = "the write took effect, but queries may miss it: retry it";
    co_return write->finish(std::move(failure));
  }
  if (!merged) deny_majority(written);
  write->finish(std::move(written));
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
  } while (!cluster::takes_values(*placed.bucket) ||
           requests_mark(with_.metadata, write->order, placed));
  const Outcome<WriteDemands> demands = settle_terms(write->order, placed);
  if (!demands || placed.data_key != write->placed.data_key || is_removed(placed, with_.self))
    co_return write->finish(changed);
  const Deadline until{&with_.loop.clock(), write->deadline};
  const Result<LocalObject> held = co_await with_.reader.read(placed.arc, placed.data_key, until);
  if (!held || write->phase == writing::Phase::done) co_return write->finish(changed);
  // Once the arc was given away, nothing here tells what became of the write.
  if (!held->seen.contains(write->local.dot)) co_return write->finish(changed);
  const WritePtr renewed = write->successor();
  renewed->local.record_head = {};
  renewed->placed = std::move(placed);
  renewed->demands = *demands;
  renewed->local.frame = {
      held->object.live, filled_context(held->object, held->seen), {write->local.dot}};
  // The new frame covers values that have arrived here since, so no other vote would report them.
  writing::Answer own{with_.self, {}};
  const auto is_missed = [&write](const Sibling& value) {
    return !value.removed && !is_same_or_later_write(value.dot, write->local.dot);
  };
  if (write->lookup == Lookup::votes && std::ranges::any_of(held->object.live, is_missed))
    own.context = renewed->local.frame.context;
  replicate(renewed, with_.loop.clock().now());
  on_answer(renewed, own);
}

}  // namespace ouro::kv
