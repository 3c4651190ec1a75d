#include "strong/host/leader_calls.hpp"

#include "base/work_class.hpp"
#include "kv/flow/governor.hpp"
#include "raft/quorum.hpp"
#include "strong/host/leader_term.hpp"
#include "strong/throttle.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t large_request_bytes = std::size_t{8} << 10;
/// A shard with fewer uncommitted bytes admits small writes at once.
constexpr std::size_t exempt_backlog_max = std::size_t{128} << 10;
/// Per flow. The budgets of client and peer connections bound their bytes.
constexpr std::size_t waiting_writes_max = 4096;

}  // namespace

struct LeaderCalls::Call {
  Flow flow{};
  SharedBytes request{};
  WorkClass work_class = WorkClass::none;
  Instant deadline{};
  std::unique_ptr<Timer> timer{};  // null after the wait has ended
  std::optional<Instant> started{};
  RequestClass kind = RequestClass::other;
  WorkTracker::Token writing{};
  std::optional<ShardReply> reply{};

  void finish(ShardReply result) {
    writing.reset();
    if (!timer) return;
    reply.emplace(std::move(result));
    timer->wake();
  }
};

/// Ends the wait with an unknown outcome if the machine drops it without a response.
class LeaderCalls::Responder {
 public:
  explicit Responder(std::shared_ptr<Call> call) : call_(std::move(call)) {}
  Responder(Responder&&) = default;
  Responder& operator=(Responder&&) = delete;
  ~Responder() {
    if (call_) (*this)(Error{ErrorCode::connection_lost, "the shard's leader lost its term"});
  }

  void operator()(Result<SharedBytes> result) {
    if (call_) std::exchange(call_, nullptr)->finish({std::move(result)});
  }

 private:
  std::shared_ptr<Call> call_;
};

Task<ShardReply> LeaderCalls::call(NodeId leader, ShardCall request, Instant deadline) {
  const Instant began = host_.now();
  const std::size_t bytes = request.request.size();
  const Flow flow{leader, request.id, bytes >= large_request_bytes};
  const auto call =
      std::make_shared<Call>(Call{flow, std::move(request.request), current_work_class, deadline,
                                  host_.parts.loop.clock().make_timer()});
  if (is_exempt(flow) || (!has_waiting() && has_room(flow)) || !is_write_request(call->request)) {
    start(call);
  } else if (waiting_.items(flow).size() < waiting_writes_max) {
    waiting_.items(flow).push_back({call, bytes});
    host_.request_turn(flow.id);
    const Duration time = std::max(deadline - began, Duration::zero());
    const Instant latest = deadline - std::clamp(links_.write_time(leader), time / 5, time / 2);
    while (!call->started && host_.now() < latest) co_await call->timer->wait_until(latest);
    if (!call->started)
      std::erase_if(waiting_.items(flow), [&call](const Write& each) { return each.call == call; });
  }
  if (!call->started) co_return ShardReply{Error{ErrorCode::busy, std::string(backlog_detail)}};
  const Instant started = *call->started;
  while (!call->reply && host_.now() < deadline) co_await call->timer->wait_until(deadline);
  call->timer.reset();
  const Instant now = host_.now();
  if (flow.large) links_.write_time(leader) = (3 * links_.write_time(leader) + (now - started)) / 4;
  if (call->kind != RequestClass::other) {
    const bool wrote = call->kind == RequestClass::write;
    host_.governor->served(wrote ? kv::Served::write : kv::Served::read, now - began, now);
  }
  if (call->reply) co_return std::move(*call->reply);
  co_return ShardReply{Error{ErrorCode::timeout, "the shard's leader did not finish in time"}};
}

bool LeaderCalls::is_exempt(const Flow& flow) const {
  if (host_.closing) return true;
  if (flow.leader != host_.parts.self) return !flow.large;
  Replica* const replica = replicas_.find(flow.id);
  return replica == nullptr || replica->serving_term() == nullptr ||
         (!flow.large && replica->core().pending_bytes() + unproposed_ < exempt_backlog_max);
}

bool LeaderCalls::has_room(const Flow& flow) {
  if (is_exempt(flow)) return true;
  // A write that is blocked for longer must not keep the links idle.
  std::erase_if(unlogged_, [this](const Write& each) {
    return each.bytes == 0 || each.call->reply ||
           each.call->started < host_.now() - LinkWindow::queueing_target;
  });
  if (flow.leader != host_.parts.self) return links_.room(flow.leader, flow.id) > unproposed_;
  std::size_t admitted = unproposed_;
  if (flow.large)
    for (const Write& each : unlogged_) admitted += each.bytes;
  const raft::Core& core = replicas_.find(flow.id)->core();
  std::set<NodeId> with_room{host_.parts.self};
  for (const auto& [node, progress] : core.followers()) {
    if (progress.next() <= core.commit()) continue;  // the majority does without it
    const std::size_t room = links_.room(node, flow.id);
    std::size_t unsent = admitted;
    for (raft::Index index = progress.next(); index <= core.log().last() && unsent < room; ++index)
      unsent += raft::cost(core.log().at(index));
    if (unsent < room) with_room.insert(node);
  }
  return raft::is_majority(core.log().configuration(), with_room);
}

// In order of arrival alone, a long queue would admit each write too late for it to succeed. So one
// that is short of time goes only when no other can.
void LeaderCalls::admit_waiting() {
  const auto oldest_in_time = [this](const Flow& flow, auto& writes) {
    if (!has_room(flow)) return writes.end();
    const Instant done = host_.now() + 2 * links_.write_time(flow.leader);
    return std::ranges::find_if(
        writes, [&](const Write& each) { return !flow.large || each.call->deadline > done; });
  };
  const auto newest = [this](const Flow& flow, auto& writes) {
    return has_room(flow) ? writes.end() - 1 : writes.end();
  };
  while (has_waiting()) {
    std::optional<Write> next = waiting_.pop(oldest_in_time);
    if (!next) next = waiting_.pop(newest);
    if (!next) return;
    const WorkScope scope(next->call->work_class);
    start(next->call);
  }
}

void LeaderCalls::start(const std::shared_ptr<Call>& call) {
  call->started = host_.now();
  if (call->flow.leader != host_.parts.self) return forward(call);
  const Replica* const replica = replicas_.find(call->flow.id);
  LeaderTerm* const term = replica != nullptr ? replica->serving_term() : nullptr;
  if (term == nullptr)
    return call->finish({Error{ErrorCode::not_leader, "this node does not lead the shard"},
                         replica != nullptr ? replica->leader() : raft::no_node});
  ++host_.counters.requests;
  const std::size_t bytes = call->request.size(), before = unproposed_;
  WorkTracker::Token writing = term->writers().token();
  call->kind =
      term->machine().serve(std::exchange(call->request, {}), call->deadline, Responder(call));
  if (call->kind == RequestClass::write && !call->reply) call->writing = std::move(writing);
  if (call->flow.large && call->kind != RequestClass::read && unproposed_ == before)
    unlogged_.push_back({call, bytes});
}

void LeaderCalls::forward(const std::shared_ptr<Call>& call) {
  const Flow& flow = call->flow;
  const bool counts = flow.large && !host_.closing && is_write_request(call->request);
  PeerLane lane = counts ? PeerLane::consensus : PeerLane::foreground;
  if (!counts && is_lease_request(call->request)) lane = links_.fastest_lane(flow.leader);
  host_.parts.loop.peers().send(flow.leader, lane, to_message(ShardCall{flow.id, call->request}),
                                call->deadline,
                                [weak = std::weak_ptr(call)](const Result<Message>& reply) {
                                  if (const auto alive = weak.lock())
                                    alive->finish(read_reply(reply));
                                });
  if (!counts) return;
  links_.forwarded(flow.leader, call->request.size());
  host_.request_turn(flow.id);
}

void LeaderCalls::logged(ShardId id, std::size_t bytes) {
  unproposed_ += bytes;
  for (Write& each : unlogged_) {
    const std::size_t part = each.call->flow.id == id ? std::min(each.bytes, bytes) : 0;
    each.bytes -= part;
    bytes -= part;
  }
}

}  // namespace ouro::strong
