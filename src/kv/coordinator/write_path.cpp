#include "kv/coordinator/write_path.hpp"

#include "cluster/state/names.hpp"
#include "kv/coordinator/catch_up.hpp"
#include "kv/coordinator/write_parts.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/hints/stand_ins.hpp"
#include "kv/hints/standing_in.hpp"
#include "kv/model/context.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/targets.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {
using namespace writing;

Task<void> writing::send(HintCollaborators with, Letter letter, std::shared_ptr<StandIns> stand_ins,
                         Hear hear) {
  const NodeId node = letter.node;
  Answer answer{node, {}};
  if (with.loop.peers().reachable(node) && !with.watch.mute(node)) {
    const Instant began = with.loop.clock().now();
    PeerWatch::Call call(with.watch, node, PeerWatch::Call::Kind::apply);
    const OpenSpan span = letter.tracer.begin(letter.trace, "replica", SpanKind::client);
    add_trace(letter.frame, span.context());
    const auto reply = co_await with.loop.peers().call(node, PeerLane::foreground,
                                                       std::move(letter.frame), letter.deadline);
    answer.time = with.loop.clock().now() - began;
    if (reply) {
      call.answered();
      with.statistics.latency[Operation::put][Stage::replica].record(answer.time);
      answer.status = decode_apply_reply(*reply);
    } else {
      answer.status = reply.error();
    }
  } else {
    answer.status = Error{ErrorCode::unreachable, "the node cannot be reached"};
  }
  if (!answer.status && answer.status.error().code != ErrorCode::stale_epoch) {
    Task<Result<NodeId>> keeping = StandIns::keep_for(std::move(stand_ins), node, letter.deadline);
    const Result<NodeId> holder = co_await std::move(keeping);
    if (holder) answer.holder = *holder;
  }
  hear(std::move(answer));
}

Task<void> writing::stand_in_early(std::shared_ptr<StandIns> stand_ins, NodeId node,
                                   Instant deadline, Hear hear) {
  Task<Result<NodeId>> keeping = StandIns::keep_early(std::move(stand_ins), node, deadline);
  const Result<NodeId> holder = co_await std::move(keeping);
  if (!holder) co_return;
  Answer answer{node, Error{ErrorCode::timeout, "the node has not answered yet"}};
  answer.holder = *holder;
  answer.early = true;
  hear(std::move(answer));
}

namespace {

using Begun = Inbox<Result<Coordinated>>;

// Of a write that looks first what others have.
constexpr Duration patience = std::chrono::milliseconds(500);

// The write on this node. `begun` hears of it as soon as its frame may go out, or that it will not;
// this node's own vote comes with the others'.
Task<void> write_here(HintCollaborators with, LocalWrite write, OpenSpan span,
                      std::shared_ptr<Begun> begun, std::shared_ptr<Answers> answers) {
  const bool removes = !write.value || write.value->removed;
  const Operation kind = removes ? Operation::remove : Operation::put;
  const Instant began = with.loop.clock().now();
  const auto told = std::make_shared<bool>(false);
  write.announce = [begun, told](Coordinated local) {
    *told = true;
    begun->send(std::move(local));
  };
  Result<Coordinated> local = co_await with.homes.coordinate(std::move(write));
  span.end();
  Answer own{with.self, {}};
  own.time = with.loop.clock().now() - began;
  with.statistics.latency[kind][Stage::storage].record(own.time);
  if (!local) own.status = local.error();
  answers->send(std::move(own));
  if (!*told) begun->send(std::move(local));
}

Failure stale_epoch(Epoch epoch, bool indeterminate) {
  Failure failure;
  failure.code = FailureCode::stale_epoch;
  failure.retryable = true;
  failure.indeterminate = indeterminate;
  failure.detail = "the cluster changed while the request was under way (it began at epoch " +
                   std::to_string(epoch) + "): ";
  failure.detail += indeterminate
                        ? "the write may still take effect; read the key, or write it again"
                        : "nothing was done; try again";
  return failure;
}

// One who has been there all the time need not ask around.
Failure still_behind() {
  Failure failure = stale_epoch(0, false);
  failure.detail = "the coordinating node was away and still lacks writes of this arc: try again";
  return failure;
}

/// Refused for that reason, and nothing happened.
bool is_refused(const Outcome<Written>& outcome, FailureCode why) {
  return !outcome && outcome.error().code == why && !outcome.error().indeterminate;
}
bool is_stale(const Outcome<Written>& outcome) {
  return is_refused(outcome, FailureCode::stale_epoch);
}
bool is_busy(const Outcome<Written>& outcome) {
  return is_refused(outcome, FailureCode::overloaded);
}
// The coordinator is well but takes no more for now.
bool is_full(const Outcome<Written>& outcome) {
  return is_busy(outcome) || is_refused(outcome, FailureCode::no_space);
}
// Or its disk cannot say what the key has.
bool is_unfit(const Outcome<Written>& outcome) {
  return is_full(outcome) || is_refused(outcome, FailureCode::storage);
}

}  // namespace

Task<Outcome<Written>> WritePath::write(WriteOrder order, Instant deadline, Journey& journey) {
  if (auto wrong = check_name(order.name)) co_return std::move(*wrong);
  // It may have waited for its turn until nobody waits for it.
  if (with_.loop.clock().now() >= deadline) co_return too_late(0, 1, false);
  while (true) {
    order.epoch = with_.metadata.view()->epoch();
    Outcome<Written> outcome = co_await write_once(order, deadline, journey);
    if (!is_stale(outcome)) co_return outcome;
    Task<bool> newer = reach_epoch(with_.metadata, with_.loop.clock(), order.epoch + 1, deadline);
    if (!co_await std::move(newer)) co_return outcome;
  }
}

Task<Outcome<Written>> WritePath::write_once(WriteOrder order, Instant deadline, Journey& journey) {
  Placed placed = place(with_.metadata.view(), order.name);
  if (placed.view->strong(order.name.bucket) != nullptr) co_return strong_bucket(order.name.bucket);
  order.epoch = placed.view->changed_at(placed.arc.arc);  // what others must have heard of
  if (auto wrong = check_sizes(order, *placed.bucket)) co_return std::move(*wrong);
  const auto demands =
      settle_terms(order.w, order.terms, *placed.bucket, placed.replicas.writes.size());
  if (!demands) co_return demands.error();

  const Outcome<std::vector<NodeId>> candidates = coordinators(placed, *demands);
  if (!candidates) co_return candidates.error();

  // A node that has just started may not coordinate yet; one that is ahead of this one knows of
  // other replicas; one has a damaged or full disk. None has done anything, so the next is asked.
  Outcome<Written> outcome = quorum_not_met(0, demands->w, false);
  bool busy = false;
  std::vector<NodeId> order_of_asking = *candidates;
  std::optional<NodeId> left_to_others;
  for (std::size_t i = 0; i < order_of_asking.size(); ++i) {
    const NodeId candidate = order_of_asking[i];
    order.last_resort = i + 1 >= candidates->size();
    bool delivered = true;
    if (candidate == with_.self) {
      outcome = co_await coordinate(order, placed, *demands, deadline, journey);
    } else {
      outcome = co_await forward(candidate, order, deadline, &delivered, journey);
      if (delivered) with_.statistics.forwarded.add();
      if (!delivered) outcome = quorum_not_met(0, demands->w, false);
    }
    if (delivered && !is_stale(outcome) && !is_unfit(outcome)) co_return outcome;
    // Where two have too much to do a third is not asked: refusals are work as well.
    if (is_busy(outcome) && std::exchange(busy, true)) co_return outcome;
    // Who left it to the others does it after all if the last of them is gone or unable.
    if ((!delivered || is_unfit(outcome)) && order.last_resort && left_to_others)
      order_of_asking.push_back(*std::exchange(left_to_others, std::nullopt));
    if (is_stale(outcome) && !order.last_resort) left_to_others = candidate;
  }
  // None of the key's own nodes can do it: whoever was asked stands in (R11). Not for nodes that
  // are there and full: readers ask them, and would not find the write.
  const bool stands_in = demands->sloppy && !is_stale(outcome) && !is_full(outcome) &&
                         !placed.replicas.contains(with_.self);
  if (stands_in)
    co_return co_await coordinate(std::move(order), placed, *demands, deadline, journey);
  co_return outcome;
}

// Who may coordinate it, best first. Asked before anything is written: a write that cannot succeed
// leaves no trace.
Outcome<std::vector<NodeId>> WritePath::coordinators(const Placed& placed,
                                                     const WriteDemands& demands) {
  const auto reachable = [this](NodeId node) { return with_.loop.peers().reachable(node); };
  std::vector<NodeId> candidates =
      write_coordinators(placed.replicas.writes, with_.self, reachable);
  std::ranges::stable_partition(candidates, [this](NodeId node) {
    return node == with_.self || !(with_.watch.silent(node) || with_.watch.slow(node));
  });
  const std::size_t votes = votes_possible(placed, with_.self, demands.sloppy, reachable);
  if (votes < demands.w) return quorum_not_met(votes, demands.w, false);
  if (candidates.size() < demands.pw) return quorum_not_met(candidates.size(), demands.pw, false);
  return candidates;
}

Task<Outcome<Written>> WritePath::coordinate_for(WriteOrder order, Instant deadline,
                                                 Journey& journey) {
  if (auto wrong = check_name(order.name)) co_return std::move(*wrong);
  Task<bool> caught_up = reach_epoch(with_.metadata, with_.loop.clock(), order.epoch, deadline);
  if (!co_await std::move(caught_up)) co_return stale_epoch(order.epoch, false);
  Placed placed = place(with_.metadata.view(), order.name);
  if (order.epoch < placed.view->changed_at(placed.arc.arc) ||
      !placed.replicas.contains(with_.self) || placed.view->strong(order.name.bucket) != nullptr)
    co_return stale_epoch(order.epoch, false);
  if (auto wrong = check_sizes(order, *placed.bucket)) co_return std::move(*wrong);
  const auto demands =
      settle_terms(order.w, order.terms, *placed.bucket, placed.replicas.writes.size());
  if (!demands) co_return demands.error();
  co_return co_await coordinate(std::move(order), std::move(placed), *demands, deadline, journey);
}

// `delivered` tells whether the outcome is final; if not, the order certainly was not carried out.
Task<Outcome<Written>> WritePath::forward(NodeId to, WriteOrder order, Instant deadline,
                                          bool* delivered, Journey& journey) {
  *delivered = true;
  const OpenSpan span = tracer_.begin(journey.trace, "forward", SpanKind::client);
  Message message = encode(order);
  add_trace(message, span.context());
  PeerWatch::Call call(with_.watch, to, PeerWatch::Call::Kind::other);
  const auto reply =
      co_await with_.loop.peers().call(to, PeerLane::foreground, std::move(message), deadline);
  if (reply) call.answered();
  if (!reply) {
    const std::optional<Failure> lost = lost_on_its_way(reply.error());
    *delivered = lost.has_value();
    co_return lost.value_or(quorum_not_met(0, 1, false));
  }
  Result<Outcome<Written>> outcome = decode_write_reply(*reply, &journey);
  if (!outcome) co_return unreadable(outcome.error());
  co_return std::move(*outcome);
}

/// It replaces what is there, and this node may not have that yet.
bool WritePath::looks_first(const WriteOrder& order, const Placed& placed) const {
  const auto reachable = [this](NodeId node) { return with_.loop.peers().reachable(node); };
  return !order.context && with_.homes.behind(placed.arc, reachable);
}

Task<Outcome<Written>> WritePath::coordinate(WriteOrder order, Placed placed, WriteDemands demands,
                                             Instant deadline, Journey& journey) {
  Outcome<LocalWrite> made = local_write(order, placed, demands);
  if (!made) co_return made.error();
  LocalWrite& write = *made;
  write.deadline = deadline;
  if (with_.clocks.in_doubt()) co_await with_.clocks.confirm(deadline);
  write.time = with_.clocks.span();
  const bool stands_in = !placed.replicas.contains(with_.self);
  const std::size_t majority = quorum_size(0, placed.replicas.reads.size());
  if (stands_in) write.elsewhere = co_await held_elsewhere(with_, placed, deadline);
  if (!order.terms.idempotency_key.empty() && !stands_in) {
    // An earlier attempt may have gone through another node.
    const auto caught_up = co_await catch_up(with_, placed, majority, deadline);
    if (!caught_up) co_return caught_up.error();
  } else if (!stands_in && looks_first(order, placed)) {
    if (!order.last_resort) co_return still_behind();
    // Whoever is later is left out: then there is one sibling more, and nothing is lost.
    const Instant until = std::min(deadline, with_.loop.clock().now() + patience);
    static_cast<void>(co_await catch_up(with_, placed, majority, until));
  }
  const auto begun = std::make_shared<Begun>(with_.loop.clock());
  const auto answers = std::make_shared<Answers>(with_.loop.clock());
  with_.nursery.spawn(
      write_here(with_, std::move(write), tracer_.begin(journey.trace, "storage"), begun, answers));
  std::optional<Result<Coordinated>> told = co_await begun->next(deadline);
  if (!told) co_return too_late(0, demands.w, true);
  Result<Coordinated>& local = *told;
  if (!local && not_let_in(local.error())) co_return stale_epoch(placed.view->epoch(), false);
  if (!local && local.error().code == ErrorCode::timeout) co_return too_late(0, demands.w, false);
  if (!local) co_return local_failure(local.error());
  Spreading job{std::move(order.name),
                {order.w, std::move(order.terms)},
                std::move(placed),
                demands,
                std::move(*local),
                deadline,
                answers,
                &journey,
                order.removes};
  co_return co_await spread(std::move(job));
}

Task<Outcome<Written>> WritePath::spread(Spreading job) {
  bool stale = false;
  Outcome<Written> outcome = co_await spread_once(job, &stale);
  if (outcome || !stale) co_return outcome;
  co_return co_await spread_anew(std::move(job));
}

// After a replica refused it because of the epoch.
Task<Outcome<Written>> WritePath::spread_anew(Spreading job) {
  while (true) {
    const Epoch epoch = job.placed.view->epoch();
    Task<bool> newer = reach_epoch(with_.metadata, with_.loop.clock(), epoch + 1, job.deadline);
    if (!co_await std::move(newer)) co_return stale_epoch(epoch, true);
    const Status renewed = co_await renew(job);
    if (!renewed) co_return stale_epoch(epoch, true);
    bool stale = false;
    Outcome<Written> outcome = co_await spread_once(job, &stale);
    if (outcome || !stale) co_return outcome;
  }
}

// The write belongs to other replicas since: it is told to them as a new operation of the new
// epoch, made of what is durable here now.
Task<Status> WritePath::renew(Spreading& job) {
  Placed placed = place(with_.metadata.view(), job.name);
  while (!cluster::takes_values(*placed.bucket)) {
    const Epoch next = placed.view->epoch() + 1;
    Task<bool> newer = reach_epoch(with_.metadata, with_.loop.clock(), next, job.deadline);
    const bool released = co_await std::move(newer);
    if (!released) co_return Error{ErrorCode::timeout, "the bucket is being configured"};
    placed = place(with_.metadata.view(), job.name);
  }
  const auto demands =
      settle_terms(job.asked.w, job.asked.terms, *placed.bucket, placed.replicas.writes.size());
  if (!demands || placed.data_key != job.placed.data_key)
    co_return Error{ErrorCode::stale_epoch, "the bucket was changed or dropped"};
  const Patience patient{&with_.loop.clock(), job.deadline};
  Result<LocalObject> held = co_await with_.reader.read(placed.arc, placed.data_key, patient);
  if (!held) co_return held.error();
  // Once the arc was given away nothing here tells what became of the write.
  if (!held->seen.contains(job.local.dot))
    co_return Error{ErrorCode::stale_epoch, "this node does not hold the arc any more"};
  job.local.frame = {held->object.live, filled_context(held->object, held->seen), {job.local.dot}};
  job.placed = std::move(placed);
  job.demands = *demands;
  job.answers = std::make_shared<Answers>(with_.loop.clock());
  job.answers->send({with_.self, {}});
  co_return Status();
}

// `stale`: a replica refused because of the epoch.
Task<Outcome<Written>> WritePath::spread_once(const Spreading& job, bool* stale) {
  Tally tally(job.placed, job.asked, job.demands, with_.self);
  const std::shared_ptr<Answers>& answers = job.answers;
  const std::vector<NodeId> nodes = tally.waited_for();
  const auto hear = [answers](Answer answer) { answers->send(std::move(answer)); };
  std::shared_ptr<StandIns> stand_ins;
  if (!nodes.empty()) {
    const Message frame = encode(apply_order(job));
    stand_ins = std::make_shared<StandIns>(with_, job.placed, job.local.dot, job.local.frame,
                                           job.demands.sloppy);
    for (const NodeId node : nodes)
      with_.nursery.spawn(send(
          with_, Letter{node, frame, job.deadline, tracer_, job.journey->trace}, stand_ins, hear));
  }
  Instant until = time_for_stand_ins(with_.loop.clock().now(), job.deadline);
  while (tally.open()) {
    const std::optional<Answer> answer = co_await answers->next(until);
    if (!answer && until == job.deadline) break;
    if (!answer) {
      until = job.deadline;
      for (const NodeId node : tally.waited_for())
        with_.nursery.spawn(stand_in_early(stand_ins, node, job.deadline, hear));
      continue;
    }
    if (!answer->early)
      (answer->node == with_.self ? job.journey->storage : job.journey->replica) = answer->time;
    tally.take(*answer);
  }
  *stale = tally.stale();
  co_return outcome_of(job, tally);
}

Outcome<Written> WritePath::outcome_of(const Spreading& job, const Tally& tally) const {
  const WriteQuorum& quorum = tally.quorum().critical();
  if (tally.open()) return too_late(quorum.acknowledged(), quorum.required(), true);
  if (tally.quorum().state() == WriteState::lost)
    return quorum_not_met(quorum.acknowledged(), quorum.required(), true);
  return written(job, quorum);
}

Written WritePath::written(const Spreading& job, const WriteQuorum& quorum) const {
  if (job.local.siblings > 1) with_.statistics.siblings_created.add();
  if (quorum.primaries_acknowledged() < quorum.acknowledged()) with_.statistics.sloppy_writes.add();
  Written written;
  written.existed = job.local.existed;
  written.siblings = static_cast<unsigned>(job.local.siblings);
  const DotSet context = client_context(job.local.context, DotSet{job.local.dot});
  written.context = encode_context(job.placed.key_hash, context);
  if (!job.removes) written.etag = to_string(job.local.dot);
  written.acknowledged = static_cast<unsigned>(quorum.acknowledged());
  written.primaries = static_cast<unsigned>(quorum.primaries_acknowledged());
  written.replicas = static_cast<unsigned>(job.placed.replicas.writes.size());
  written.epoch = job.placed.view->epoch();
  return written;
}

}  // namespace ouro::kv
