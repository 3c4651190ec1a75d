#include "tests/node/outage.hpp"

#include "base/check.hpp"
#include "base/feature.hpp"
#include "sim/link_faults.hpp"
#include "tests/node/quorum_probes.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/node/waiting_clients.hpp"
#include "tests/node/watch_audit.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <optional>
#include <set>
#include <utility>

namespace ouro::node {

using namespace std::chrono_literals;

class Outage::Phase {
 public:
  Phase(SimCluster& cluster, std::uint64_t seed, CheckLog& log, std::string strong_bucket)
      : cluster_(cluster),
        transport_(cluster),
        random_(seed),
        log_(log),
        buckets_{"outage", std::move(strong_bucket)} {}

  void run(const std::function<void(Duration)>& work) {
    const std::vector<NodeId> nodes = cluster_.nodes();
    const auto all_serve = [&] { return cluster_.serving().size() == nodes.size(); };
    if (!cluster_.wait(30s, all_serve)) return log_.report(healthy, "a founder is not ready");
    transport_.complete(prepare());
    cluster_.scheduler().run_for(1s);  // until every node knows the bucket
    const std::vector<NodeId> voters = cluster_.group(nodes.front()).configuration.voters;
    if (!random_.one_in(3))
      note("delays " + sim::add_random_delays(cluster_.network(), nodes, random_));
    add_watches();
    cluster_.scheduler().run_for(3s + Duration(random_.below(2'000'000'000)));

    const std::optional<NodeId> down = inject(nodes);
    const Duration time = 20s + Duration(random_.below(5'000'000'000));
    QuorumProbes probes(cluster_, random_.next(), log_, {buckets_, voters});
    WatchAudit audit(cluster_, random_.next(), log_, probes, *waiting_);
    probes.start(time);
    audit.start(time);
    work(time);
    check(cluster_.wait(1min, [&] { return !probes.running() && !audit.running(); }));
    cluster_.network().heal();
    if (down) cluster_.start(*down);
    note("the outage ends");
  }

  void finish() {
    if (!waiting_) return;
    waiting_.reset();
    // A watched bucket retains dot logs, so the cluster would not become whole.
    transport_.complete(unwatch());
  }

  const std::vector<std::string>& faults() const { return faults_; }

 private:
  static constexpr const char* healthy = "a cluster without faults serves requests";

  void note(const std::string& what) {
    faults_.push_back(simulated_time(cluster_.clock().now()) + " " + what);
  }

  /// Returns the body of the response.
  Task<std::string> demand(const char* method, std::string target, std::string body) {
    const consistency::RestRequest request(method, target, std::move(body));
    consistency::RestResponse response;
    for (int attempt = 0; attempt < 60; ++attempt) {
      response = co_await transport_.send(random_.next(), request);
      if (response.status / 100 == 2) co_return response.body;
      co_await transport_.delay(500ms);
    }
    log_.report(healthy, target + ": " + response.body);
    co_return "";
  }

  Task<void> unwatch() { co_await demand("PUT", "/v1/buckets/" + buckets_.ordinary, "{}"); }

  Task<std::string> grant_lease() {
    const std::string body =
        co_await demand("POST", "/v1/leases/" + buckets_.strong, R"({"ttl":3600})");
    co_return body.empty() ? body : nlohmann::json::parse(body).at("lease").get<std::string>();
  }

  Task<void> prepare() {
    waiting_.emplace(cluster_);
    co_await demand("PUT", "/v1/buckets/" + buckets_.ordinary, R"({"watch":true})");
    if (buckets_.strong.empty()) co_return;
    const std::string lock = "/v1/locks/" + buckets_.strong + "/outage";
    const std::string holder = co_await grant_lease();
    co_await demand("POST", lock, R"({"lease":")" + holder + "\"}");
    for (std::uint64_t waiters = 1 + random_.below(20); waiters > 0; --waiters) {
      const std::string lease = co_await grant_lease();
      waiting_->add_lock_waiter(any_node(), lock, lease);
    }
  }

  NodeId any_node() { return cluster_.nodes()[random_.below(cluster_.nodes().size())]; }

  void add_watches() {
    const std::uint64_t idle = random_.one_in(3) ? 200 + random_.below(200) : 6;
    // On one node, they compete for the same peer connections.
    const bool crowded = random_.one_in(2);
    const NodeId favorite = any_node();
    std::vector<std::string> buckets{buckets_.ordinary};
    if (!buckets_.strong.empty()) buckets.push_back(buckets_.strong);
    for (const std::string& bucket : buckets) {
      for (const NodeId node : cluster_.nodes()) {
        waiting_->add_watch(node, {bucket, WatchAudit::busy_prefix, std::nullopt});
        waiting_->add_watch(node, {bucket, WatchAudit::busy_prefix, random_.one_in(2) ? 2s : 30s});
      }
      for (std::uint64_t count = 0; count < idle / buckets.size(); ++count) {
        WatchRequest request{bucket, WatchAudit::idle_prefix, std::nullopt};
        if (random_.one_in(4)) request.poll_timeout = 30s;
        waiting_->add_watch(crowded ? favorite : any_node(), std::move(request));
      }
    }
    note(std::to_string(idle) + " idle watches" +
         (crowded ? " on node " + std::to_string(to_integer(favorite)) : ""));
  }

  /// Returns the node that it took down, if any.
  std::optional<NodeId> inject(const std::vector<NodeId>& nodes) {
    const std::uint64_t kind = random_.below(10);
    if (nodes.size() == 1 || kind == 0) {
      note("outage without a fault");
    } else if (kind <= 2) {
      cut_off({any_node()});
    } else if (kind == 3) {
      cut_off({any_node(), any_node()});
    } else if (kind == 4) {
      return take_down();
    } else {
      break_link();
      if (kind == 5) break_link();
      if (kind == 6) return take_down();
    }
    return std::nullopt;
  }

  void cut_off(const std::set<NodeId>& some) {
    std::set<NodeId> others(cluster_.nodes().begin(), cluster_.nodes().end());
    std::string text = "outage: partition of";
    for (const NodeId node : some) {
      others.erase(node);
      text += " " + std::to_string(to_integer(node));
    }
    cluster_.network().partition(some, others);
    note(text + " from the others");
  }

  void break_link() {
    note("outage: broken link, " +
         sim::break_random_link(cluster_.network(), cluster_.nodes(), random_, 1h));
  }

  NodeId take_down() {
    const NodeId node = any_node();
    cluster_.power_loss(node, sim::random_crash_policy(random_));
    note("outage: power loss of " + std::to_string(to_integer(node)));
    return node;
  }

  SimCluster& cluster_;
  SimTransport transport_;
  SeededRandom random_;
  CheckLog& log_;
  ProbedBuckets buckets_;
  std::optional<WaitingClients> waiting_;
  std::vector<std::string> faults_;
};

Outage::Outage(SimCluster& cluster, std::uint64_t seed, CheckLog& log, std::string strong_bucket)
    : phase_(std::make_unique<Phase>(cluster, seed, log, std::move(strong_bucket))) {}

Outage::~Outage() = default;

void Outage::run(const std::function<void(Duration)>& work) { phase_->run(work); }

void Outage::finish() { phase_->finish(); }

const std::vector<std::string>& Outage::faults() const { return phase_->faults(); }

std::string Outage::shortcomings(const CheckCounts& counts, bool strong) {
  return QuorumProbes::shortcomings(counts, strong) + counts.missing(WatchAudit::checks(strong));
}

}  // namespace ouro::node
