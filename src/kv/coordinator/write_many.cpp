// Writes that go together: one message for each node, one batch for each disk.
//
// What is out of the ordinary is left to the way that single writes take, which knows what to do:
// wholly, if nothing was done for it yet, and else from the replica on that did not take it.
#include "kv/coordinator/write_parts.hpp"
#include "kv/coordinator/write_path.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/hints/stand_ins.hpp"
#include "kv/model/failure.hpp"
#include "kv/wire/bundle.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace ouro::kv {
using namespace writing;

/// One whose coordinator is known.
struct WritePath::Planned {
  WriteOrder order;
  Placed placed;
  WriteDemands demands;
};

/// Some of many writes, by their places, and who carries them out.
struct WritePath::Part {
  std::vector<std::size_t> places;
  std::vector<Planned> writes;
  std::optional<NodeId> elsewhere;  // none: this node
};

namespace writing {

/// An answer to one write of a group.
struct Heard {
  std::size_t write = 0;
  Answer answer;
};

/// Writes whose keys have one home on this node, which coordinates them. Shared by all who bring
/// them to a disk.
struct Group {
  Group(HintCollaborators collaborators, Tracer& spans, TraceContext trace, Instant until)
      : with(collaborators), tracer(spans), deadline(until), answers(with.loop.clock()) {
    journey.trace = trace;
  }

  HintCollaborators with;
  Tracer& tracer;
  Journey journey;
  Instant deadline;
  Inbox<std::vector<Heard>> answers;
  // By write:
  std::vector<std::optional<Spreading>> jobs;  // nothing: it was refused here
  std::vector<Message> frames;
  std::vector<std::shared_ptr<StandIns>> stand_ins;  // null: nobody needed one yet
};

}  // namespace writing

namespace {

/// More at once would make others wait for their turn on the event loop.
constexpr std::size_t group_max = 128;
constexpr Duration grace = std::chrono::seconds(1);

/// Another replica can do it: this one did nothing. A node that is busy says so at once, for a
/// hundred writes that go alone are more work than those that it has no time for.
bool leaves_to_others(const Error& error) {
  const Failure failure = local_failure(error);
  const bool unfit = failure.code == FailureCode::storage || failure.code == FailureCode::no_space;
  return not_let_in(error) || (unfit && !failure.indeterminate);
}

using ManyBegun = Inbox<std::vector<Result<Coordinated>>>;

Task<void> write_here(std::shared_ptr<Group> group, std::vector<LocalWrite> writes,
                      std::shared_ptr<ManyBegun> begun) {
  const HintCollaborators& with = group->with;
  const Instant began = with.loop.clock().now();
  OpenSpan span = group->tracer.begin(group->journey.trace, "storage");
  HomeStore::Announce announce = [begun](std::vector<Result<Coordinated>> local) {
    begun->send(std::move(local));
  };
  const std::vector<Status> here =
      co_await with.homes.coordinate_all(std::move(writes), std::move(announce));
  span.end();
  with.statistics.latency[Operation::put][Stage::storage].record(with.loop.clock().now() - began);
  std::vector<Heard> heard;
  for (std::size_t i = 0; i < here.size(); ++i) heard.push_back({i, {with.self, here[i]}});
  group->answers.send(std::move(heard));
}

std::shared_ptr<StandIns> stand_ins_of(Group& group, std::size_t write) {
  const Spreading& job = *group.jobs[write];
  std::shared_ptr<StandIns>& stand_ins = group.stand_ins[write];
  if (!stand_ins)
    stand_ins = std::make_shared<StandIns>(group.with, job.placed, job.local.dot, job.local.frame,
                                           job.demands.sloppy);
  return stand_ins;
}

Hear hear_of(std::shared_ptr<Group> group, std::size_t write) {
  return [group = std::move(group), write](Answer answer) {
    std::vector<Heard> heard;
    heard.push_back({write, std::move(answer)});
    group->answers.send(std::move(heard));
  };
}

/// The way of single writes, for one that a replica did not take with the others: tries once more,
/// then keeps it for the replica.
void send_alone(const std::shared_ptr<Group>& group, NodeId node, std::size_t write) {
  Letter letter{node, group->frames[write], group->deadline, group->tracer, group->journey.trace};
  group->with.nursery.spawn(
      send(group->with, std::move(letter), stand_ins_of(*group, write), hear_of(group, write)));
}

/// For the replicas that have not answered yet.
void stand_in_early(const std::shared_ptr<Group>& group, const std::vector<NodeId>& nodes,
                    std::size_t write) {
  for (const NodeId node : nodes)
    group->with.nursery.spawn(writing::stand_in_early(stand_ins_of(*group, write), node,
                                                      group->deadline, hear_of(group, write)));
}

Task<void> send_together(std::shared_ptr<Group> group, NodeId node,
                         std::vector<std::size_t> writes) {
  const HintCollaborators& with = group->with;
  std::vector<Message> replies;
  if (with.loop.peers().reachable(node) && !with.watch.mute(node)) {
    const OpenSpan span = group->tracer.begin(group->journey.trace, "replica", SpanKind::client);
    std::vector<Message> frames;
    for (const std::size_t write : writes) frames.push_back(group->frames[write]);
    add_trace(frames.front(), span.context());  // of the bundle
    Message message = bundle(BundleKind::together, frames);
    const Instant began = with.loop.clock().now();
    PeerWatch::Call call(with.watch, node, PeerWatch::Call::Kind::apply);
    const auto reply = co_await with.loop.peers().call(node, PeerLane::foreground,
                                                       std::move(message), group->deadline);
    if (reply) {
      call.answered();
      with.statistics.latency[Operation::put][Stage::replica].record(with.loop.clock().now() -
                                                                     began);
      Result<std::vector<Message>> parts = unbundle(BundleKind::answers, *reply);
      if (parts && parts->size() == writes.size()) replies = std::move(*parts);
    }
  }
  std::vector<Heard> heard;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    Heard each{writes[i], {node, Error{ErrorCode::unreachable, ""}}};
    if (!replies.empty()) each.answer.status = decode_apply_reply(replies[i]);
    if (each.answer.status) {
      heard.push_back(std::move(each));
    } else {
      send_alone(group, node, writes[i]);
    }
  }
  if (!heard.empty()) group->answers.send(std::move(heard));
}

/// Sends the frames of all writes that are on their way here to their other replicas.
void send_to_others(const std::shared_ptr<Group>& group) {
  std::map<NodeId, std::vector<std::size_t>> writes;
  for (std::size_t i = 0; i < group->jobs.size(); ++i) {
    const std::optional<Spreading>& job = group->jobs[i];
    if (!job) continue;
    const std::vector<NodeId> nodes = others(job->placed.replicas, group->with.self);
    if (!nodes.empty()) group->frames[i] = encode(apply_order(*job));
    for (const NodeId node : nodes) writes[node].push_back(i);
  }
  for (auto& [node, some] : writes)
    group->with.nursery.spawn(send_together(group, node, std::move(some)));
}

/// Some of many writes have ended.
struct EndedPart {
  std::vector<std::size_t> places;
  ManyWritten outcomes;
};

Task<void> tell(Task<ManyWritten> task, std::vector<std::size_t> places,
                std::shared_ptr<Inbox<EndedPart>> ended) {
  ManyWritten outcomes = co_await std::move(task);
  EndedPart part{std::move(places), std::move(outcomes)};
  ended->send(std::move(part));
}

}  // namespace

/// Nothing for what must go alone; its order is as it was.
std::optional<WritePath::Planned> WritePath::plan(WriteOrder& order) const {
  if (check_name(order.name) || !order.terms.idempotency_key.empty()) return std::nullopt;
  Placed placed = place(with_.metadata.view(), order.name);
  if (placed.view->strong(order.name.bucket) != nullptr) return std::nullopt;
  if (!placed.replicas.joint.empty() || check_sizes(order, *placed.bucket)) return std::nullopt;
  const auto demands =
      settle_terms(order.w, order.terms, *placed.bucket, placed.replicas.writes.size());
  if (!demands) return std::nullopt;
  return Planned{std::move(order), std::move(placed), *demands};
}

/// Puts writes that one message or one batch can carry next to each other.
class WritePath::Sorter {
 public:
  Sorter(const Homes& homes, NodeId self) : homes_(homes), self_(self) {}

  void add(std::size_t place, Planned write, NodeId coordinator) {
    const bool here = coordinator == self_;
    const std::size_t home = here ? homes_.loop_of(write.placed.arc) : 0;
    Part& part = open_[{coordinator, home}];
    if (!here) part.elsewhere = coordinator;
    part.places.push_back(place);
    part.writes.push_back(std::move(write));
    if (part.places.size() == group_max) parts_.push_back(std::exchange(part, {}));
  }

  std::vector<Part> take() {
    for (auto& [where, part] : open_)
      if (!part.places.empty()) parts_.push_back(std::move(part));
    return std::move(parts_);
  }

 private:
  const Homes& homes_;
  NodeId self_;
  std::map<std::pair<NodeId, std::size_t>, Part> open_;
  std::vector<Part> parts_;
};

Task<ManyWritten> WritePath::write_all(std::vector<WriteOrder> orders, Instant deadline,
                                       TraceContext trace) {
  Sorter sorter(with_.homes, with_.self);
  for (std::size_t i = 0; i < orders.size(); ++i) {
    std::optional<Planned> write = plan(orders[i]);
    if (!write) continue;
    write->order.epoch = write->placed.view->changed_at(write->placed.arc.arc);
    const auto candidates = coordinators(write->placed, write->demands);
    if (!candidates || candidates->empty()) continue;
    write->order.last_resort = candidates->size() == 1;
    sorter.add(i, std::move(*write), candidates->front());
  }
  return carry_out(sorter.take(), orders.size(), deadline, trace);
}

Task<ManyWritten> WritePath::coordinate_all_for(std::vector<WriteOrder> orders, Instant deadline,
                                                TraceContext trace) {
  Epoch epoch = 0;
  for (const WriteOrder& order : orders) epoch = std::max(epoch, order.epoch);
  Task<bool> reached = reach_epoch(with_.metadata, with_.loop.clock(), epoch, deadline);
  ManyWritten none(orders.size());
  if (!co_await std::move(reached)) co_return none;
  Sorter sorter(with_.homes, with_.self);
  for (std::size_t i = 0; i < orders.size(); ++i) {
    std::optional<Planned> write = plan(orders[i]);
    if (!write) continue;
    const Placed& placed = write->placed;
    const bool current = write->order.epoch >= placed.view->changed_at(placed.arc.arc) &&
                         placed.replicas.contains(with_.self);
    if (current) sorter.add(i, std::move(*write), with_.self);
  }
  std::vector<Part> parts = sorter.take();
  co_return co_await carry_out(std::move(parts), orders.size(), deadline, trace);
}

Task<ManyWritten> WritePath::carry_out(std::vector<Part> parts, std::size_t count, Instant deadline,
                                       TraceContext trace) {
  const auto ended = std::make_shared<Inbox<EndedPart>>(with_.loop.clock());
  ManyWritten outcomes(count);
  std::vector<bool> waits(count);
  for (Part& part : parts) {
    for (const std::size_t place : part.places) waits[place] = true;
    Task<ManyWritten> task =
        part.elsewhere ? forward_all(*part.elsewhere, std::move(part.writes), deadline, trace)
                       : coordinate_all(std::move(part.writes), deadline, trace);
    with_.nursery.spawn(tell(std::move(task), std::move(part.places), ended));
  }
  for (std::size_t left = parts.size(); left > 0; --left) {
    // Each ends by the deadline, if the node does not end before.
    std::optional<EndedPart> part = co_await ended->next(deadline + grace);
    if (!part) break;
    for (std::size_t i = 0; i < part->places.size(); ++i) {
      outcomes[part->places[i]] = std::move(part->outcomes[i]);
      waits[part->places[i]] = false;
    }
  }
  for (std::size_t i = 0; i < count; ++i)
    if (waits[i]) outcomes[i] = too_late(0, 1, true);
  co_return outcomes;
}

Task<ManyWritten> WritePath::forward_all(NodeId to, std::vector<Planned> writes, Instant deadline,
                                         TraceContext trace) {
  const OpenSpan span = tracer_.begin(trace, "forward", SpanKind::client);
  std::vector<Message> orders;
  for (const Planned& write : writes) orders.push_back(encode(write.order));
  add_trace(orders.front(), span.context());  // of the bundle
  Message message = bundle(BundleKind::together, orders);
  PeerWatch::Call call(with_.watch, to, PeerWatch::Call::Kind::other);
  const auto reply =
      co_await with_.loop.peers().call(to, PeerLane::foreground, std::move(message), deadline);
  ManyWritten outcomes(writes.size());
  if (!reply) {
    if (const auto failure = lost_on_its_way(reply.error()))
      std::ranges::fill(outcomes, Outcome<Written>(*failure));
    co_return outcomes;
  }
  call.answered();
  const Result<std::vector<Message>> parts = unbundle(BundleKind::answers, *reply);
  // A node that does not know bundles has refused it.
  if (!parts || parts->size() != writes.size()) co_return outcomes;
  for (std::size_t i = 0; i < parts->size(); ++i) {
    if (is_left_out((*parts)[i])) continue;
    with_.statistics.forwarded.add();
    Result<Outcome<Written>> outcome = decode_write_reply((*parts)[i]);
    outcomes[i] = outcome ? std::move(*outcome) : Outcome<Written>(unreadable(outcome.error()));
  }
  co_return outcomes;
}

Task<ManyWritten> WritePath::coordinate_all(std::vector<Planned> writes, Instant deadline,
                                            TraceContext trace) {
  ManyWritten outcomes(writes.size());
  std::vector<LocalWrite> local;
  std::vector<std::size_t> places;  // of `local`
  if (with_.clocks.in_doubt()) co_await with_.clocks.confirm(deadline);
  for (std::size_t i = 0; i < writes.size(); ++i) {
    Outcome<LocalWrite> write = local_write(writes[i].order, writes[i].placed, writes[i].demands);
    if (!write) outcomes[i] = write.error();
    if (!write) continue;
    write->time = with_.clocks.span();
    // Who must look first goes alone.
    if (looks_first(writes[i].order, writes[i].placed)) continue;
    write->deadline = deadline;
    local.push_back(std::move(*write));
    places.push_back(i);
  }
  if (local.empty()) co_return outcomes;
  const auto group = std::make_shared<Group>(with_, tracer_, trace, deadline);
  const auto begun = std::make_shared<ManyBegun>(with_.loop.clock());
  with_.nursery.spawn(write_here(group, std::move(local), begun));
  std::optional<std::vector<Result<Coordinated>>> told = co_await begun->next(deadline);
  if (!told)
    for (const std::size_t i : places) outcomes[i] = too_late(0, writes[i].demands.w, true);
  if (!told) co_return outcomes;

  for (std::size_t k = 0; k < places.size(); ++k) {
    Planned& write = writes[places[k]];
    Result<Coordinated>& result = (*told)[k];
    group->jobs.emplace_back();
    if (result)
      group->jobs.back() = Spreading{std::move(write.order.name),
                                     {write.order.w, std::move(write.order.terms)},
                                     std::move(write.placed),
                                     write.demands,
                                     std::move(*result),
                                     deadline,
                                     nullptr,
                                     &group->journey,
                                     write.order.removes};
    else if (result.error().code == ErrorCode::timeout)
      outcomes[places[k]] = too_late(0, write.demands.w, false);
    else if (!leaves_to_others(result.error()))
      outcomes[places[k]] = local_failure(result.error());
  }
  ManyWritten spread = co_await spread_all(group);
  for (std::size_t k = 0; k < places.size(); ++k)
    if (spread[k]) outcomes[places[k]] = std::move(spread[k]);
  co_return outcomes;
}

Task<ManyWritten> WritePath::spread_all(std::shared_ptr<Group> group) {
  const std::size_t count = group->jobs.size();
  group->frames.resize(count);
  group->stand_ins.resize(count);
  std::vector<std::optional<Tally>> tallies(count);
  std::size_t open = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const std::optional<Spreading>& job = group->jobs[i];
    if (!job) continue;
    tallies[i].emplace(job->placed, job->asked, job->demands, with_.self);
    ++open;
  }
  send_to_others(group);
  Instant until = time_for_stand_ins(with_.loop.clock().now(), group->deadline);
  while (open > 0) {
    std::optional<std::vector<Heard>> heard = co_await group->answers.next(until);
    if (!heard && until == group->deadline) break;
    if (!heard) {
      until = group->deadline;
      for (std::size_t i = 0; i < count; ++i)
        if (tallies[i] && tallies[i]->open()) stand_in_early(group, tallies[i]->waited_for(), i);
      continue;
    }
    for (const Heard& each : *heard) {
      std::optional<Tally>& tally = tallies[each.write];
      if (!tally || !tally->open()) continue;
      tally->take(each.answer);
      if (!tally->open()) --open;
    }
  }
  ManyWritten outcomes(count);
  for (std::size_t i = 0; i < count; ++i) {
    if (!tallies[i]) continue;
    outcomes[i] = outcome_of(*group->jobs[i], *tallies[i]);
    if (*outcomes[i] || !tallies[i]->stale()) continue;
    // Its replicas have changed: it goes on alone, from what is durable here.
    Spreading job = *group->jobs[i];
    outcomes[i] = co_await spread_anew(std::move(job));
  }
  co_return outcomes;
}

}  // namespace ouro::kv
