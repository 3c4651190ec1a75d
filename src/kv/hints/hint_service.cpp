#include "kv/hints/hint_service.hpp"

#include "cluster/fan_out.hpp"
#include "cluster/state/holder_sets.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/hints/arc_sync.hpp"
#include "kv/hints/hint_route.hpp"
#include "kv/wire/call.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace ouro::kv {
namespace {

/// Of the time that a member has, for its answer to reach who asked.
constexpr Duration answer_time = std::chrono::milliseconds(250);

Task<HintReport> report_of(const HintSender& sender) { co_return sender.report(); }

Task<Status> pause_at(HintSender& sender, std::optional<NodeId> target, bool paused) {
  sender.pause(target, paused);
  co_return Status();
}

Task<Result<Lacking>> level_at(HintService::Shard at, NodeId target, Instant until,
                               std::stop_token stop) {
  Task<Lacking> waiting =
      on_executor(at.loop->executor(), at.wait_for_level(target, until, std::move(stop), {}));
  co_return co_await std::move(waiting);
}

void add(HintReport& sum, HintReport part) {
  for (HintTarget& target : part.targets) sum.targets.push_back(std::move(target));
  sum.stored_total += part.stored_total;
  sum.delivered_total += part.delivered_total;
  sum.dropped_total += part.dropped_total;
  sum.paused = sum.paused || part.paused;
}

/// Of a target that has not got everything. `hints`: whether some still wait for it.
std::string what_is_missing(const Status& hints, const Lacking& lacking) {
  std::string text = hints ? std::string() : hints.error().message;
  const auto add = [&text](const std::string& more) { text += (text.empty() ? "" : "; ") + more; };
  if (lacking.away) add("it cannot be reached");
  if (lacking.writes > 0)
    add("it lacks " + std::to_string(lacking.writes) +
        (lacking.writes == 1 ? " write" : " writes"));
  else if (lacking.unknown > 0)
    add("its state is not known yet for " + std::to_string(lacking.unknown) +
        (lacking.unknown == 1 ? " arc" : " arcs"));
  return text;
}

}  // namespace

const HintService::Shard& HintService::shard_of(NodeId target) const {
  return parts_.shards[to_integer(target) % parts_.shards.size()];
}

// Counted before the look at the view: whoever sees there that this node leaves, and then that it
// keeps nothing, is right.
Task<Status> HintService::keep(Hint hint) {
  const Result<HintKey> key = parse_hint_key(hint_key(hint));
  if (!key) co_return key.error();
  hint = mergeable(std::move(hint));
  const std::string data_key = hint.data_key;
  parts_.reader.changed(1);
  parts_.reader.note_arrival();
  Status kept =
      Error{ErrorCode::denied, "this node is leaving or has not joined yet: use another node"};
  if (parts_.metadata.view()->stays(parts_.self)) kept = check_may_keep(*key, data_key);
  if (kept) {
    const Shard& at = shard_of(hint.target);
    Task<Status> keeping = on_executor(at.loop->executor(), at.store->keep(std::move(hint)));
    kept = co_await std::move(keeping);
  }
  parts_.reader.changed(-1);
  // If the assignment has ended meanwhile, check_settled() may have missed the row, so it is no
  // vote.
  if (kept) kept = check_may_keep(*key, data_key);
  co_return kept;
}

Status HintService::check_may_keep(const HintKey& key, const std::string& data_key) const {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const ArcId id = present_arc(*view, key, data_key);
  if (view->is_assigned(parts_.self, id.arc, id.n)) return {};
  return Error{ErrorCode::denied, "this node is no fallback node of the arc: use another node"};
}

Task<Status> HintService::check_settled(std::shared_ptr<const cluster::View> view) {
  for (const Shard& at : parts_.shards) {
    Task<bool> asking = on_executor(at.loop->executor(), at.has_left_arcs());
    const bool has_arcs = co_await std::move(asking);
    if (has_arcs) co_return Error{ErrorCode::busy, "former arcs are not handed over yet"};
  }
  const auto left = view->parts().leftovers.find(parts_.self);
  if (left == view->parts().leftovers.end()) co_return Status();
  const Result<cluster::ArcBitmap> stray =
      co_await parts_.reader.hinted_arcs(view, left->second, parts_.self);
  if (!stray) co_return stray.error();
  if (!stray->empty())
    co_return Error{ErrorCode::busy, "hints of former arcs are not delivered yet"};
  co_return Status();
}

Task<HintReport> HintService::report() {
  HintReport sum;
  for (const Shard& at : parts_.shards) {
    Task<HintReport> asking = on_executor(at.loop->executor(), report_of(*at.sender));
    add(sum, co_await std::move(asking));
  }
  std::ranges::sort(sum.targets, {}, &HintTarget::target);
  co_return sum;
}

Task<Status> HintService::pause(std::optional<NodeId> target, bool paused, Instant deadline) {
  HintControl order;
  order.verb = paused ? HintControl::Verb::pause : HintControl::Verb::resume;
  order.target = target.value_or(NodeId{});
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  std::set<NodeId> members;
  // A member that holds nothing is told if it is up, because it may become a holder.
  for (const cluster::Node& node : view->nodes())
    if (view->may_hold(node) || (!node.lost && parts_.loop.peers().reachable(node.id)))
      members.insert(node.id);
  return everywhere(order, std::move(members), deadline);
}

Task<Status> HintService::sync(NodeId target, SyncMode mode, Instant deadline) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const cluster::ArcBitmap all = cluster::ArcBitmap::full(view->ring().arc_count());
  std::set<NodeId> asked, silent, former;
  std::string silent_names;
  for (const auto& [node, arcs] : cluster::arcs_by_holder(*view, all, target)) {
    if (node == target) continue;
    if (mode == SyncMode::quorum && node != parts_.self && !parts_.loop.peers().reachable(node)) {
      silent_names += (silent.empty() ? "" : ", ") + view->node(node)->name;
      silent.insert(node);
      continue;
    }
    asked.insert(node);
    if (view->parts().leftovers.contains(node)) former.insert(node);
  }
  if (cluster::may_hide_write(*view, target, silent))
    co_return Error{ErrorCode::unreachable,
                    "unreachable nodes (" + silent_names +
                        ") are enough for a write quorum of one of the node's arcs, so they may "
                        "have the only copies of a write: start them, or declare them lost"};
  const HintControl order{HintControl::Verb::sync, target};
  // These go first, because they may hand an arc to another owner than the target.
  if (!former.empty()) {
    const Status handed_over = co_await everywhere(order, std::move(former), deadline);
    if (!handed_over) co_return handed_over;
  }
  co_return co_await everywhere(order, std::move(asked), deadline);
}

Task<Status> HintService::sync_owners(cluster::ArcBitmap arcs, NodeId without, Epoch epoch,
                                      Instant deadline) {
  const Result<std::shared_ptr<const cluster::View>> view =
      co_await view_with_holders_of(parts_, epoch, deadline);
  if (!view) co_return view.error();
  if ((*view)->target()) co_return Error{ErrorCode::busy, "a topology change is running"};
  ArcSync syncing(parts_, *view, {epoch, std::move(arcs), NodeId{}, true}, without);
  for (const ArcSync::Round round : ArcSync::usual_rounds)
    if (syncing.pending().arcs.empty()) co_await syncing.run(round, deadline);
  if (syncing.pending().arcs.empty()) co_return Status();
  co_return Error{ErrorCode::busy, syncing.pending().reason};
}

Task<Status> HintService::everywhere(HintControl order, std::set<NodeId> nodes, Instant deadline) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  cluster::FanOut<void> fan_out(parts_.loop, parts_.nursery, parts_.self, deadline);
  for (const NodeId node : nodes)  // Nobody keeps hints for itself.
    if (node != parts_.self && node != order.target)
      fan_out.start(node, call(parts_.loop.peers(), node, PeerLane::foreground, order, deadline));
  Status first = co_await carry_out(order, deadline);
  std::string undone;
  const auto note = [&](NodeId at, const Status& status) {
    const cluster::Node* const node = view->node(at);
    undone += (undone.empty() ? "" : ", ") + (node != nullptr ? node->name : "this node") + " (" +
              status.error().message + ")";
  };
  if (!first) note(parts_.self, first);
  const cluster::WaitPolicy until_shutdown{.stop = parts_.shutdown};
  co_await fan_out.wait(until_shutdown);
  const std::size_t asked = fan_out.pending().size();
  if (asked > 0 && parts_.shutdown.stop_requested())
    co_return Error{ErrorCode::closed, "this node is shutting down: use another node"};
  for (const auto& [node, request, status] : fan_out.responses()) {
    if (status) continue;
    note(node, status);
    if (first) first = status;
  }
  if (asked > 0 && first)
    first =
        Error{ErrorCode::timeout, std::to_string(asked) + (asked == 1 ? " member" : " members") +
                                      " did not respond in time"};
  if (first) co_return first;
  if (undone.empty()) co_return first;
  const bool sync = order.verb == HintControl::Verb::sync;
  const std::string what =
      sync ? "the node has not caught up yet, as reported by " : "not completed on ";
  co_return Error{first.error().code, what + undone};
}

Task<Status> HintService::carry_out(HintControl order, Instant deadline) {
  if (order.verb == HintControl::Verb::sync) co_return co_await bring_level(order.target, deadline);
  if (order.verb == HintControl::Verb::dropped) {
    parts_.receiver.hear_of_dropped();
    co_return Status();
  }
  std::optional<NodeId> target;
  if (order.target != NodeId{}) target = order.target;
  const bool paused = order.verb == HintControl::Verb::pause;
  for (const Shard& at : parts_.shards) {
    Task<Status> pausing = on_executor(at.loop->executor(), pause_at(*at.sender, target, paused));
    const Status done = co_await std::move(pausing);
    if (!done) co_return done;
  }
  co_return Status();
}

// Hints may have been refused for want of room, or given to another owner: that none is left proves
// nothing. The clocks tell.
Task<Status> HintService::bring_level(NodeId target, Instant deadline) {
  const Duration time = deadline - parts_.loop.clock().now();
  const Instant until = deadline - std::min(answer_time, time / 4);
  const Shard& at = shard_of(target);
  Task<Status> syncing =
      on_executor(at.loop->executor(), at.sender->sync(target, until, parts_.shutdown));
  const Status delivered = co_await std::move(syncing);
  if (target == parts_.self) co_return delivered;
  Lacking all;
  // All loops at once: each takes a round of comparisons.
  cluster::FanOut<Lacking> loops(parts_.loop, parts_.nursery, parts_.self, deadline);
  for (const Shard& part : parts_.shards)
    loops.start(parts_.self, level_at(part, target, until, parts_.shutdown));
  const auto responses = co_await loops.collect();
  for (const auto& [node, request, some] : responses) {
    if (!some) co_return Error{ErrorCode::timeout, "this node is too busy to respond"};
    all.away = all.away || some->away;
    all.writes += some->writes;
    all.unknown += some->unknown;
  }
  if (delivered && all == Lacking()) co_return Status();
  co_return Error{ErrorCode::timeout, what_is_missing(delivered, all)};
}

Task<Message> HintService::answer(Message request, Instant deadline) {
  if (is_kind_of<KeepOrder>(request.kind))
    return serve<KeepOrder>(std::move(request), std::bind_front(&HintService::keep_for, this),
                            deadline);
  if (is_kind_of<HintControl>(request.kind))
    return serve<HintControl>(std::move(request), std::bind_front(&HintService::carry_out, this),
                              deadline);
  if (is_kind_of<ArcSyncOrder>(request.kind))
    return serve<ArcSyncOrder>(std::move(request), std::bind_front(pass_on_arcs, std::cref(parts_)),
                               deadline);
  return serve<DeliverOrder>(std::move(request), [this, deadline](DeliverOrder order) {
    return parts_.receiver.take(std::move(order), deadline);
  });
}

// The write's quorum is of lists that were good at its epoch.
Task<Status> HintService::keep_for(KeepOrder order, Instant deadline) {
  Task<bool> reached = reach_epoch(parts_.metadata, parts_.loop.clock(), order.epoch, deadline);
  const bool caught_up = co_await std::move(reached);
  if (!caught_up)
    co_return Error{ErrorCode::stale_epoch, "this node has not reached the request's epoch"};
  const Result<HintKey> key = parse_hint_key(hint_key(order.hint));
  const auto check_fence = [&]() -> Status {
    const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
    if (order.epoch >= view->changed_at(view->arc_of(key->token))) return {};
    return Error{ErrorCode::stale_epoch, "the arc has changed: retry at the latest epoch"};
  };
  Status kept = check_fence();
  if (kept) kept = co_await keep(std::move(order.hint));
  // A proof (P6) that began while the row was on its way to the disk may have missed it.
  if (kept && parts_.metadata.view()->parts().forbids_single_copy) kept = check_fence();
  co_return kept;
}

}  // namespace ouro::kv
