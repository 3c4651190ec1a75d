#include "tests/node/strong_phases.hpp"

#include "base/check.hpp"
#include "cluster/state/view.hpp"
#include "sim/run.hpp"
#include "strong/model/plan.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t roomy_memtable_bytes = std::size_t{4} << 20;

class StrongPhaseRun {
 public:
  explicit StrongPhaseRun(const StrongPhaseParts& parts)
      : parts_(parts), cluster_(parts.cluster), transport_(parts.cluster), random_(parts.seed) {}

  std::vector<std::string> run(StrongPhase phase) {
    for (const NodeId node : cluster_.nodes()) await_readiness(node);
    pass(6s);  // until pauses have ended
    if (phase == StrongPhase::blackout) blackout();
    if (phase == StrongPhase::shard_outage) shard_outage();
    if (phase == StrongPhase::rolling_restart) rolling_restart();
    if (phase == StrongPhase::full_disks) full_disks();
    return std::move(faults_);
  }

 private:
  using Request = consistency::RestRequest;
  using Response = consistency::RestResponse;
  using Document = nlohmann::json;

  void pass(Duration time) { cluster_.scheduler().run_for(time); }
  void note(const std::string& what) {
    faults_.push_back(simulated_time(cluster_.clock().now()) + " " + what);
  }
  void note(const std::string& what, NodeId node) {
    note(what + " " + std::to_string(to_integer(node)));
  }
  void expect(const Response& response, const std::set<unsigned>& statuses,
              const std::string& rule) {
    parts_.log.expect(statuses.contains(response.status), rule,
                      std::to_string(response.status) + " " + response.body);
  }

  Request request(const char* method, const std::string& area, const std::string& rest,
                  std::string body = "") const {
    const char* const separator = !rest.contains('?') ? "?" : "&";
    return {method, "/v1/" + area + "/" + parts_.bucket + rest + separator + "timeout=1500",
            std::move(body)};
  }

  /// Tries random nodes until one responds below 500, or `patience` has passed.
  Task<Response> retry(Request sent, Duration patience) {
    const Duration end = transport_.elapsed() + patience;
    for (;;) {
      Response response = co_await transport_.send(random_.next(), sent);
      if ((response.status != 0 && response.status < 500) || transport_.elapsed() >= end)
        co_return response;
      const Duration pause = response.delivered ? 100ms : 10ms;
      co_await transport_.delay(pause);
    }
  }
  Response ask(Request sent, Duration patience = 30s) {
    return *sim::run(cluster_.scheduler(), sim::outside, retry(std::move(sent), patience), 1h);
  }
  /// For a cluster without faults. Returns the body.
  std::string demand(Request sent) {
    Response response = ask(std::move(sent));
    expect(response, {200, 201, 204}, "a cluster without faults serves requests");
    return std::move(response.body);
  }

  std::string grant(unsigned ttl) {
    const std::string body = demand(request("POST", "leases", "", Document{{"ttl", ttl}}.dump()));
    return body.empty() ? body : Document::parse(body).value("lease", "");
  }
  void attach(const std::string& key, const std::string& lease) {
    Request put = request("PUT", "kv", "/" + key, "x");
    put.fields.emplace_back("Ouro-Lease", lease);
    demand(std::move(put));
  }

  /// One for each shard, in their order.
  std::vector<std::string> probe_keys() {
    const auto view = cluster_.node(cluster_.nodes().front()).metadata().view();
    const unsigned first_shards = view->parts().strong.at(parts_.bucket).first_shards();
    strong::KeyLayout layout{parts_.bucket, "", view->hash_seed(), first_shards};
    for (unsigned child = first_shards; child < parts_.shards; ++child) layout.learn(child);
    std::vector<std::string> keys;
    for (unsigned number = 0; keys.size() < parts_.shards; ++number)
      if (std::string key = "probe/" + std::to_string(number); layout.shard_of(key) == keys.size())
        keys.push_back(std::move(key));
    return keys;
  }

  void await_readiness(NodeId node) {
    const Duration end = transport_.elapsed() + 2min;
    const auto probe = [&] {
      return *sim::run(cluster_.scheduler(), sim::outside,
                       transport_.send(to_integer(node) - 1, Request("GET", "/readyz")), 1min);
    };
    Response response = probe();
    for (; response.status != 200 && transport_.elapsed() < end; response = probe()) pass(200ms);
    expect(response, {200}, "a node becomes ready");
  }

  void stop(NodeId node, bool reboots) {
    note(reboots ? "power loss of" : "kill", node);
    if (reboots)
      cluster_.power_loss(node, sim::random_crash_policy(random_));
    else
      cluster_.kill(node);
  }
  void start(NodeId node) {
    note("start", node);
    cluster_.start(node);
  }

  void blackout() {
    const std::string lease = grant(10);
    attach("probe/leased", lease);
    demand(request("PUT", "leases", "/" + lease));
    pass(1ms * random_.below(2000));
    std::vector<NodeId> down = cluster_.nodes();
    if (down.size() >= 3 && random_.one_in(3))
      down.erase(down.begin() + static_cast<std::ptrdiff_t>(random_.below(down.size())));
    const std::uint64_t reboots = random_.below(3);  // of no machine, of some, or of all
    for (const NodeId node : down) stop(node, reboots == 2 || (reboots == 1 && random_.one_in(2)));
    pass(11s + 1ms * random_.below(5000));
    for (const NodeId node : down) start(node);
    const std::string rule = "a lease survives an outage of its shard";
    expect(ask(request("PUT", "leases", "/" + lease)), {200}, rule);
    expect(ask(request("GET", "kv", "/probe/leased")), {200}, rule);
    pass(4s);  // for the workloads, whose keys have expired meanwhile
  }

  /// For each shard, whether it keeps a majority without these two nodes.
  static std::vector<bool> survivors(const Document& shards, NodeId one, NodeId other) {
    std::vector<bool> survives;
    for (const Document& shard : shards) {
      const Document& voters = shard.at("voters");
      const auto count = [&voters](NodeId node) {
        return std::count(voters.begin(), voters.end(), "n" + std::to_string(to_integer(node)));
      };
      survives.push_back(2 * (count(one) + count(other)) < std::ssize(voters));
    }
    return survives;
  }

  void shard_outage() {
    const std::string body = demand(request("GET", "shards", ""));
    if (body.empty()) return;
    const Document shards = Document::parse(body).value("shards", Document::array());
    // The voters of a shard without a leader are not known.
    if (shards.empty() || std::any_of(shards.begin(), shards.end(), [](const Document& shard) {
          return shard.at("state") != "ok";
        }))
      return;
    for (const NodeId one : cluster_.nodes()) {
      for (const NodeId other : cluster_.nodes()) {
        const std::vector<bool> survives = survivors(shards, one, other);
        if (one < other && survives[0] && std::ranges::find(survives, false) != survives.end())
          return end_lease_without(one, other, survives);
      }
    }
  }

  void end_lease_without(NodeId one, NodeId other, const std::vector<bool>& survives) {
    const std::vector<std::string> keys = probe_keys();
    const std::string lease = grant(600);
    for (const std::string& key : keys) attach(key, lease);
    // A read waits until the write has reached the key's shard.
    for (const std::string& key : keys) demand(request("GET", "kv", "/" + key));
    for (const NodeId node : {one, other}) stop(node, random_.one_in(2));
    const std::string rule = "a lease ends in the other shards while one is unavailable";
    for (std::size_t shard = 0; shard < keys.size(); ++shard)
      if (survives[shard]) expect(ask(request("GET", "kv", "/" + keys[shard])), {200}, rule);
    expect(ask(request("DELETE", "leases", "/" + lease)), {204, 404}, rule);
    for (std::size_t shard = 0; shard < keys.size(); ++shard)
      if (survives[shard]) expect(ask(request("GET", "kv", "/" + keys[shard])), {404}, rule);
    for (const NodeId node : {one, other}) start(node);
    for (const std::string& key : keys) expect(ask(request("GET", "kv", "/" + key)), {404}, rule);
  }

  /// Of 60 KB, which is more than a simulated node's log keeps.
  Request ballast(unsigned number) const {
    Document body;
    for (unsigned index = 0; index < 30; ++index)
      body["then"].push_back({{"op", "put"},
                              {"key", "probe/ballast/" + std::to_string(30 * number + index)},
                              {"value", std::string(2000, 'x')}});
    return request("POST", "txn", "", body.dump());
  }

  void rolling_restart() {
    // Snapshots then take seconds.
    for (unsigned number = 0; number < 5; ++number) demand(ballast(number));
    const Duration round_trip = random_.one_in(3) ? 2ms : 120ms;
    for (const NodeId one : cluster_.nodes())
      for (const NodeId other : cluster_.nodes())
        if (one < other) cluster_.network().set_round_trip(one, other, round_trip);
    bool restarting = true;
    const auto pause =
        sim::start(cluster_.scheduler(), sim::outside, longest_write(probe_keys(), restarting));
    for (const NodeId node : cluster_.nodes()) restart(node);
    restarting = false;
    check(cluster_.wait(2min, [&pause] { return pause->has_value(); }));
    // Of fewer nodes, a shard needs every one.
    if (cluster_.nodes().size() >= 3)
      parts_.log.expect(**pause < 5s, "a rolling restart does not stop writes",
                        "a write took " + std::to_string(**pause / 1ms) + " ms");
    cluster_.network().heal();
  }

  /// Writes the keys in turn, each until it succeeds.
  Task<Duration> longest_write(std::vector<std::string> keys, const bool& goes_on) {
    Duration longest{};
    std::size_t turn = 0;
    while (goes_on) {
      const Duration began = transport_.elapsed();
      Request put = request("PUT", "kv", "/" + keys[turn++ % keys.size()], "x");
      put.timeout = 2s;  // a node that stops does not respond
      co_await retry(std::move(put), 1min);
      longest = std::max(longest, transport_.elapsed() - began);
      co_await transport_.delay(100ms);
    }
    co_return longest;
  }

  void restart(NodeId node) {
    sim::run(cluster_.scheduler(), cluster_.machine(node).world().life(),
             cluster_.node(node).retire(), 10s);
    stop(node, random_.one_in(3));
    pass(1ms * random_.below(9000));
    start(node);
    await_readiness(node);
  }

  void full_disks() {
    const std::vector<std::string> keys = probe_keys();
    for (const std::string& key : keys) demand(request("PUT", "kv", "/" + key, "x"));
    const std::string lease = grant(600);
    const std::vector<NodeId>& nodes = cluster_.nodes();
    const std::uint64_t all = (std::uint64_t{1} << nodes.size()) - 1;
    const std::uint64_t subset = 1 + random_.below(all);
    for (std::size_t index = 0; index < nodes.size(); ++index)
      if ((subset >> index & 1) != 0) fill(nodes[index]);
    pass(2s);
    // If a leader has room, this is more than its followers take into their reserve.
    const Request large = request("PUT", "kv", "/probe/large", std::string(200'000, 'x'));
    int written = 0;
    while (written < 12 && ask(large, 1s).status / 100 == 2) ++written;
    note(std::to_string(written) + " large values were written");
    pass(2s);
    expect(ask(request("PUT", "leases", "/" + lease), 8s), {200}, "full disks allow renewals");
    for (const std::string& key : keys)
      expect(ask(request("DELETE", "kv", "/" + key), 8s), {204, 404}, "full disks allow deletes");
    expect(ask(request("GET", "kv", "?prefix=probe/"), 8s), {200}, "full disks allow scans");
    for (const NodeId node : nodes) cluster_.machine(node).disk().set_capacity(UINT64_MAX);
    note("all disks have room");
    pass(2s);
  }

  /// Leaves seven eighths of the reserve, which is two memtables.
  void fill(NodeId node) {
    constexpr std::uint64_t large = std::uint64_t{1} << 40;
    sim::FileSystem& disk = cluster_.machine(node).disk();
    disk.set_capacity(large);
    disk.set_capacity(large - *disk.free_space("/") + roomy_memtable_bytes * 7 / 4);
    note("full disk of", node);
  }

  const StrongPhaseParts& parts_;
  SimCluster& cluster_;
  SimTransport transport_;
  SeededRandom random_;
  std::vector<std::string> faults_;
};

}  // namespace

void configure_for_full_disks(NodeId /*machine*/, NodeConfig& config) {
  config.memtable_bytes = roomy_memtable_bytes;
  config.memory_bytes = 32 * roomy_memtable_bytes;
}

std::vector<std::string> run_strong_phase(StrongPhase phase, const StrongPhaseParts& parts) {
  return StrongPhaseRun(parts).run(phase);
}

}  // namespace ouro::node
