#include "kv/repair/anti_entropy.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration answer_within = 2s;
/// One pull goes on where it was after this; it bounds how long a change of the ring goes
/// unnoticed.
constexpr Duration pull_time = 60s;
/// Arcs in one message.
constexpr std::ptrdiff_t compared_at_once = 32;
/// For so many intervals after a start, a node that has not caught up compares more often.
constexpr int catch_up_intervals = 10;
constexpr int catch_up_speed = 4;
/// A node takes closed boots in within a round. One that has just started and still lacks them
/// after this has lost a part of their writes.
constexpr Duration closing_time_at_start = 3s;

std::vector<NodeId> without(std::span<const NodeId> nodes, NodeId self) {
  std::vector<NodeId> others(nodes.begin(), nodes.end());
  std::erase(others, self);
  return others;
}

void add_new(std::vector<NodeId>& nodes, std::span<const NodeId> more, NodeId self) {
  for (const NodeId node : more)
    if (node != self && std::ranges::find(nodes, node) == nodes.end()) nodes.push_back(node);
}

}  // namespace

AntiEntropy::AntiEntropy(Parts parts)
    : parts_(std::move(parts)),
      timer_(parts_.loop.clock().make_timer()),
      nursery_(parts_.loop.executor(), parts_.loop.clock()) {}

AntiEntropy::~AntiEntropy() = default;

void AntiEntropy::begin_catch_up() {
  look_at_ring();
  for (const auto& [peer, arcs] : shared_) startup_lag_.look(peer, arcs, parts_.loop.clock().now());
  startup_lag_.publish();
}

// In the first interval connections are still being made.
bool AntiEntropy::catching_up() const {
  const Duration age = parts_.loop.clock().now() - started_;
  return age < catch_up_intervals * parts_.limits.interval &&
         startup_lag_.any_behind([&](NodeId peer) {
           return age < parts_.limits.interval || parts_.loop.peers().reachable(peer);
         });
}

void AntiEntropy::start() {
  started_ = parts_.loop.clock().now();
  nursery_.spawn(run());
}

Task<void> AntiEntropy::close() {
  closing_ = true;
  timer_->wake();
  co_await nursery_.close();
}

Task<void> AntiEntropy::run() {
  while (!closing_) {
    if (!paused_) {
      look_at_ring();
      compare_all();
      begin_pulls();
      if (!std::exchange(keeping_logs_, true)) nursery_.spawn(keep_logs());
      if (!std::exchange(closing_boots_, true)) nursery_.spawn(close_boots());
    }
    const Duration pause = parts_.limits.interval / (catching_up() ? catch_up_speed : 1);
    co_await timer_->wait_until(parts_.loop.clock().now() + pause);
  }
}

// Who owns what, anew whenever the cluster changed.
void AntiEntropy::look_at_ring() {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  if (view == view_) return;
  view_ = view;
  closed_at_ = 0;  // there may be arcs that came with clocks of before the closing
  owners_.clear();
  shared_.clear();
  const std::vector<unsigned> families = view->families();
  const std::uint32_t arc_count = view->ring().arc_count();
  for (ring::Arc arc = 0; arc < arc_count; ++arc) {
    for (const unsigned n : families) {
      const ArcId id{arc, n, arc_count};
      if (!parts_.home.state().at_home(id)) continue;
      const cluster::Replicas replicas = view->replicas(arc, n);
      // Who does not count for reads yet has not got all of the arc: the mover sees to it.
      if (std::ranges::find(replicas.reads, parts_.self) == replicas.reads.end()) continue;
      Owners& owners = owners_[id];
      owners.readers = owners.others = without(replicas.reads, parts_.self);
      add_new(owners.others, replicas.writes, parts_.self);
      add_new(owners.others, replicas.joint, parts_.self);
      for (const NodeId reader : owners.readers) shared_[reader].push_back(id);
      ledgers_[id].keep(owners.readers);
    }
  }
  std::erase_if(ledgers_, [&](const auto& entry) { return !owners_.contains(entry.first); });
  lag_.keep(shared_);
  startup_lag_.keep(shared_);
  startup_lag_.publish();
}

void AntiEntropy::compare_all() {
  for (const auto& [peer, arcs] : shared_) lag_.look(peer, arcs, parts_.loop.clock().now());
  lag_.publish();
  for (const auto& [peer, arcs] : shared_) {
    if (!parts_.loop.peers().reachable(peer)) {
      miss(peer);
    } else if (comparing_.insert(peer).second) {
      nursery_.spawn(compare(peer, next_arcs(peer)));
    }
  }
}

std::vector<ArcId> AntiEntropy::next_arcs(NodeId peer) {
  const std::vector<ArcId>& shared = shared_.at(peer);
  if (shared.size() <= parts_.limits.marks) return shared;
  std::vector<ArcId> arcs;
  std::size_t& turn = turn_[peer];
  for (std::size_t i = 0; i < parts_.limits.marks; ++i)
    arcs.push_back(shared[turn++ % shared.size()]);
  return arcs;
}

// Bit by bit, for while arcs differ each costs both sides a few microseconds, and clients wait.
Task<void> AntiEntropy::compare(NodeId peer, std::vector<ArcId> arcs) {
  const auto times = static_cast<Duration::rep>(arcs.size() / compared_at_once + 1);
  const Duration pause = catching_up() ? Duration() : parts_.limits.interval * 3 / 4 / times;
  const std::shared_ptr<const cluster::View> view = view_;
  bool answered = true;
  for (auto next = arcs.begin(); next != arcs.end() && answered && !closing_ && view == view_;) {
    if (next != arcs.begin())
      co_await sleep_until(parts_.loop.clock(), parts_.loop.clock().now() + pause);
    const auto end = next + std::min<std::ptrdiff_t>(compared_at_once, arcs.end() - next);
    Task<bool> comparing = compare_some(peer, std::vector<ArcId>(next, end));
    answered = co_await std::move(comparing);
    next = end;
  }
  comparing_.erase(peer);
  Statistics* const statistics = parts_.statistics;
  if (statistics != nullptr)
    (answered ? statistics->exchanges : statistics->exchanges_failed).add();
  if (!answered) co_return;
  ++rounds_;
  begin_pulls();
}

Task<bool> AntiEntropy::compare_some(NodeId peer, std::vector<ArcId> arcs) {
  std::vector<ArcClock> sent;
  CompareOrder order;
  order.arc_count = view_->ring().arc_count();
  for (const ArcId arc : arcs) {
    Result<DotSet> clock = parts_.home.streams().visible_clock(arc);
    if (!clock) continue;
    order.marks.push_back({arc, clock->hash()});
    sent.push_back({arc, std::move(*clock)});
  }
  const Instant asked = parts_.loop.clock().now();
  const Result<Message> reply =
      co_await parts_.loop.peers().call(peer, PeerLane::bulk, encode(order), asked + answer_within);
  if (!reply) co_return false;
  Result<Compared> compared = decode_compare_reply(*reply);
  if (!compared) co_return false;
  take(peer, asked, std::move(sent), std::move(*compared));
  co_return true;
}

bool AntiEntropy::reads_there(ArcId arc, NodeId node) const {
  const auto owners = owners_.find(arc);
  return owners != owners_.end() && std::ranges::count(owners->second.readers, node) > 0;
}

void AntiEntropy::take(NodeId peer, Instant asked, std::vector<ArcClock> sent, Compared compared) {
  const Instant now = parts_.loop.clock().now();
  const WallTime wall = parts_.loop.clock().wall();
  std::map<ArcId, DotSet> different;
  for (ArcClock& theirs : compared.different) different[theirs.arc] = std::move(theirs.clock);
  for (ArcClock& own : sent) {
    const auto ledger = ledgers_.find(own.arc);
    if (ledger == ledgers_.end() || !reads_there(own.arc, peer)) continue;  // the ring has changed
    // What came in since is not missing.
    const Result<DotSet> mine = parts_.home.streams().visible_clock(own.arc);
    if (!mine) continue;
    const auto theirs = different.find(own.arc);
    DotSet seen = theirs != different.end() ? std::move(theirs->second) : std::move(own.clock);
    ledger->second.compared(peer, std::move(seen), *mine, now, wall);
    OwnerRecord& record = ledger->second.peers[peer];
    record.asked = asked;
    lag_.compared(peer, own.arc, record.here, now);
    // Writes of closed boots are not in `here`, and a disk that was rolled back may lack them too.
    if (record.closed.empty()) startup_lag_.compared(peer, own.arc, record.here, now);
  }
  lag_.publish();
  startup_lag_.publish();
}

// Nobody answers: what it is known to lack grows, and others bring what it had.
void AntiEntropy::miss(NodeId peer) {
  const Instant now = parts_.loop.clock().now();
  for (const ArcId arc : shared_.at(peer)) {
    ArcLedger& ledger = ledgers_[arc];
    const auto record = ledger.peers.find(peer);
    const Result<DotSet> mine = parts_.home.streams().visible_clock(arc);
    if (record != ledger.peers.end() && mine) record->second.update(*mine, now);
  }
}

// Those that failed come last: they would keep the others from their turn.
std::vector<AntiEntropy::DuePull> AntiEntropy::due_pulls() const {
  const Instant now = parts_.loop.clock().now();
  const auto reachable = [this](NodeId node) { return parts_.loop.peers().reachable(node); };
  const bool hints_come = parts_.arrivals != nullptr && parts_.arrivals->suffice(now);
  const Duration grace = hints_come ? parts_.limits.grace_for_hints : parts_.limits.grace;
  std::vector<DuePull> due;
  for (const auto& [arc, ledger] : ledgers_) {
    if (now < ledger.rests_until) continue;
    const Duration closing =
        startup_lag_.behind(arc, reachable) ? closing_time_at_start : ArcLedger::closing_time;
    const NodeId source = ledger.source(now, grace, reachable, closing);
    if (source == NodeId{}) continue;
    const Instant failed = std::max(ledger.peers.at(source).failed, ledger.failed_here);
    due.push_back({failed, arc, source});
  }
  std::ranges::stable_sort(due, {}, &DuePull::failed);
  return due;
}

void AntiEntropy::begin_pulls() {
  for (const auto& [failed, arc, source] : due_pulls()) {
    if (closing_ || paused_ || pulling_.size() >= parts_.limits.pulls) return;
    if (pulling_.insert(arc).second) nursery_.spawn(pull(arc, source, false));
  }
  for (auto& [arc, sources] : rests_wanted_) {
    if (closing_ || paused_ || pulling_.size() >= parts_.limits.pulls) return;
    if (sources.empty() || !ledgers_.contains(arc) || !pulling_.insert(arc).second) continue;
    nursery_.spawn(pull(arc, sources.back(), true));
    sources.pop_back();
  }
}

Task<void> AntiEntropy::pull(ArcId arc, NodeId source, bool with_rests) {
  PullOrder order;
  order.arc = arc;
  order.source = source;
  order.epoch = view_->changed_at(arc.arc);
  const Instant began = parts_.loop.clock().now();
  order.deadline = began + pull_time;
  order.may_stream = ledgers_[arc].peers[source].log_is_cut;
  order.with_rests = with_rests;
  const bool streamed = order.may_stream;
  bool source_failed = false;
  const Result<Pulled> pulled = co_await parts_.receiver.pull(std::move(order), &source_failed);
  pulling_.erase(arc);
  const auto ledger = ledgers_.find(arc);
  if (ledger == ledgers_.end() || !ledger->second.peers.contains(source)) co_return;
  OwnerRecord& record = ledger->second.peers[source];
  if (!pulled) {
    const Instant now = parts_.loop.clock().now();
    (source_failed ? record.failed : ledger->second.failed_here) = now;
    if (!source_failed) ledger->second.rests_until = now + rest_after(pulled.error(), now - began);
    co_return;  // tried again after the next look
  }
  record.failed = ledger->second.failed_here = Instant();
  keys_repaired_ += pulled->keys;
  if (parts_.statistics != nullptr) {
    parts_.statistics->differing_keys.add(pulled->keys);
    parts_.statistics->repaired_keys.add(pulled->keys);
  }
  record.log_is_cut = pulled->stream_needed;
  if (!pulled->stream_needed) {
    record.here = Missing();
    arcs_streamed_ += streamed && pulled->rounds > 0 ? 1 : 0;
  }
  begin_pulls();
}

void AntiEntropy::hurry(std::optional<ring::Arc> arc) {
  for (auto& [id, ledger] : ledgers_) {
    if (arc && id.arc != *arc) continue;
    ledger.rests_until = Instant();
    for (auto& [peer, record] : ledger.peers) record.urgent = true;
  }
  timer_->wake();
}

}  // namespace ouro::kv
