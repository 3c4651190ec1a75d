#include "node/clock_monitor.hpp"

#include "api/monitoring/documents/documents_wire.hpp"
#include "api/monitoring/documents/node_documents.hpp"
#include "runtime/coroutine.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <string>
#include <utility>

namespace ouro::node {
namespace {

/// How soon a local step, or a peer that has become reachable, is noticed.
constexpr Duration monitor_tick = std::chrono::milliseconds(100);
constexpr Duration publish_interval = std::chrono::seconds(1);
/// Between probes of a peer that did not reply, and of all peers for hurry_time after a local step.
constexpr Duration quick_probe_interval = std::chrono::milliseconds(200);
constexpr Duration hurry_time = std::chrono::seconds(2);

void write_clock_line(bool warning, const std::string& line) {
  spdlog::log(warning ? spdlog::level::warn : spdlog::level::info, "{}", line);
}

std::string member_name(const cluster::View& view, NodeId id) {
  const cluster::Node* const member = view.node(id);
  return member != nullptr ? member->name : std::to_string(to_integer(id));
}

/// Both clocks at one instant. A thread that is suspended between the two would see a step.
std::pair<WallTime, Instant> read_both_clocks(const Clock& clock) {
  while (true) {
    const Instant before = clock.now();
    const WallTime wall = clock.wall();
    const Instant after = clock.now();
    if (after - before < monitor_tick) return {wall, after};
  }
}

Task<std::string> empty_clock_document() { co_return "{}"; }

}  // namespace

class ClockMonitor::ClusterLoop final : public Loop {
 public:
  ClusterLoop(Loop& local, const Published<kv::TimeEstimate>& estimates)
      : local_(local), clock_(local.clock(), local.peers(), estimates) {}

  asio::any_io_executor executor() override { return local_.executor(); }
  kv::ClusterClock& clock() override { return clock_; }
  Peers& peers() override { return local_.peers(); }
  Random& random() override { return local_.random(); }
  LoopQueue& queue() override { return local_.queue(); }
  WorkerRegistry& workers() override { return local_.workers(); }

 private:
  Loop& local_;
  kv::ClusterClock clock_;
};

ClockMonitor::ClockMonitor(World& world, const cluster::Metadata& metadata, NodeId self,
                           kv::ExpiryHorizon& horizon)
    : Worker("clock_monitor", world.loop(0)),
      world_(world),
      loop_(world.loop(0)),
      metadata_(metadata),
      self_(self),
      horizon_(horizon),
      survey_(self),
      log_(write_clock_line, [this](NodeId id) { return member_name(*view_, id); }) {
  for (std::size_t i = 0; i < world.loop_count(); ++i)
    loops_.push_back(std::make_unique<ClusterLoop>(world.loop(i), estimates_));
  follow_members();
  read_local();
  publish();
}

ClockMonitor::~ClockMonitor() = default;

Loop& ClockMonitor::loop(std::size_t index) { return *loops_.at(index); }
kv::ClusterClock& ClockMonitor::clock(std::size_t index) { return loops_.at(index)->clock(); }

TimeState ClockMonitor::state(std::size_t index) {
  const kv::TimeSpan time = clock(index).span();
  const kv::ClockOffset settled = settled_;
  if (settled != kv::ClockOffset::min() &&
      kv::StepDetector::is_step(settled, kv::clock_offset(time.earliest, time.at)))
    return TimeState::stepped;
  return time.steady != 0 ? TimeState::steady : TimeState::unconfirmed;
}

void ClockMonitor::provide(api::NodeDocuments& documents) {
  documents.provide("clock", [](const api::DocumentRequest&) { return empty_clock_document(); });
}

Task<WorkerStep> ClockMonitor::step() {
  follow_members();
  read_local();
  send_probes();
  if (!agreed_ || loop_.clock().now() >= publish_due_) publish();
  co_return WorkerStep::idle(monitor_tick);
}

void ClockMonitor::follow_members() {
  std::shared_ptr<const cluster::View> view = metadata_.view();
  if (view == view_) return;
  view_ = std::move(view);
  std::vector<NodeId> peers;
  std::map<NodeId, Probe> probes;
  for (const cluster::Node& member : view_->nodes()) {
    const bool out = member.weight == 0 && view_->parts().out.contains(member.id);
    if (member.id == self_ || member.lost || out) continue;
    peers.push_back(member.id);
    probes[member.id] = probes_[member.id];
  }
  probes_ = std::move(probes);
  survey_.set_peers(peers);
  agreed_ = false;
}

void ClockMonitor::read_local() {
  const auto [wall, now] = read_both_clocks(loop_.clock());
  const std::optional<kv::ClockOffset> step = survey_.read_local(wall, now);
  if (!step) return;
  log_.stepped(*step, now);
  agreed_ = false;
  hurry_until_ = now + hurry_time;
  for (auto& [peer, state] : probes_) state = {now, state.sent};
}

void ClockMonitor::send_probes() {
  const Instant now = loop_.clock().now();
  for (auto& [peer, state] : probes_) {
    if (state.sent) continue;
    if (!loop_.peers().reachable(peer)) {
      state = Probe();
    } else if (now >= state.due) {
      state.sent = now;
      state.due = now + (now < hurry_until_ ? quick_probe_interval : survey_.probe_interval());
      spawn(probe(peer));
    }
  }
}

Task<void> ClockMonitor::probe(NodeId peer) {
  const api::DocumentRequest request{"clock"};
  Message message = api::encode_document_request(request);
  const Instant sent = loop_.clock().now();
  const Result<Message> reply = co_await loop_.peers().call(
      peer, PeerLane::foreground, std::move(message), sent + kv::ClockSurvey::round_trip_max);
  const auto found = probes_.find(peer);
  if (found == probes_.end()) co_return;
  Probe& state = found->second;
  const Instant now = loop_.clock().now();
  state.sent.reset();
  state.failed = true;
  if (reply) {
    const api::NodeDocument document = api::decode_document({}, *reply);
    state.failed = !document.error.empty();
    if (!state.failed) survey_.read_peer(peer, document.as_of, sent, now);
  }
  if (state.failed) state.due = now + quick_probe_interval;
  // Requests may be waiting for this reply; otherwise the next tick is soon enough.
  publish_due_ = now;
  if (agreed_) co_return;
  read_local();
  publish();
}

void ClockMonitor::publish() {
  const Instant now = loop_.clock().now();
  kv::TimeEstimate estimate = survey_.estimate(now);
  const kv::ClockComparison comparison = survey_.compare(now);
  agreed_ = comparison.agreed;
  for (const auto& [peer, state] : probes_) {
    if (!view_->same_region(peer, self_)) continue;  // no request waits for another region
    const bool overdue = state.sent && now - *state.sent > kv::ClusterClock::confirm_within;
    if (!agreed_ && !state.failed && !overdue && !survey_.has_heard(peer, now))
      estimate.awaited.push_back(peer);
  }
  const auto [wall, instant] = read_both_clocks(loop_.clock());
  horizon_.advance(estimate.span(wall, instant).steady);
  const WallTime time = estimate.span(wall, instant).earliest;
  if (agreed_ || settled_.load() != kv::ClockOffset::min())
    settled_ = steps_.observe(kv::clock_offset(time, instant), instant);
  reference_ = survey_.reference();
  estimates_.publish(std::make_shared<const kv::TimeEstimate>(std::move(estimate)));
  offsets_.publish(std::make_shared<const std::map<NodeId, Duration>>(survey_.peer_offsets(now)));
  publish_due_ = now + publish_interval;
  log_.compared(comparison, now);
}

}  // namespace ouro::node
