// Access control in a simulated cluster, through the nodes' HTTP handlers.
#include "kv/model/context.hpp"
#include "kv/model/placed.hpp"
#include "kv/scan/list_cursor.hpp"
#include "runtime/http_deferral.hpp"
#include "sim/clock_faults.hpp"
#include "sim/run.hpp"
#include "tests/node/access_workload.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node::access_sim_test {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

constexpr NodeId n1{1}, n2{2}, n3{3};

struct Sent {
  HttpMethod method = HttpMethod::get;
  std::string target, token, body{}, context{};
  const HttpPeer* peer = nullptr;
};

/// Status 0: the node did not respond.
struct Received {
  unsigned status = 0;
  std::string body;

  json document() const { return json::parse(body); }
  bool undecided() const { return status == 0 || body.contains("auth_unavailable"); }
  bool served() const { return !undecided() && status != 401 && status != 403; }
};

Task<Received> exchange(HttpHandler& handler, Clock& clock, Sent sent) {
  const std::string authorization = "Bearer " + sent.token;
  HttpRequest request;
  request.head.method = sent.method;
  request.head.target = sent.target;
  request.head.peer = sent.peer;
  if (!sent.token.empty()) request.head.fields.emplace_back("Authorization", authorization);
  if (!sent.context.empty()) request.head.fields.emplace_back("Ouro-Context", sent.context);
  request.head.content_length = sent.body.size();
  request.body = SharedBytes(std::move(sent.body));
  request.received = clock.now();
  HttpHandler::Admission admission = handler.admit(request.head);
  request.head.route = admission.route;
  HttpResponse response = std::move(admission.refusal);
  if (response.status == 0) response = co_await handler.answer(request);
  Received received{response.status, std::string(response.body.view())};
  co_return received;
}

SimClusterOptions secure_options(unsigned nodes, std::optional<Duration> staleness) {
  SimClusterOptions options;
  options.nodes = nodes;
  options.configure = [staleness](NodeId, NodeConfig& config) {
    config.access = {security::AuthMode::required, sim_admin_token(), staleness};
  };
  return options;
}

struct SecureCluster {
  explicit SecureCluster(std::uint64_t seed = 1, unsigned nodes = 3,
                         std::optional<Duration> staleness = {})
      : world(seed, secure_options(nodes, staleness)) {
    await_all();
  }

  void await_all() {
    REQUIRE(world.wait(60s, [&] { return world.serving().size() == world.nodes().size(); }));
    world.scheduler().run_for(3s);
  }
  Received send(NodeId at, Sent sent) {
    if (!world.running(at) || !world.ready(at)) return {};
    sim::Machine& machine = world.machine(at);
    const unsigned boots = machine.boots();
    const auto result = sim::start(
        world.scheduler(), machine.world().life(),
        exchange(world.node(at).http(0), machine.world().loop(0).clock(), std::move(sent)));
    world.scheduler().run_until(
        [&] { return result->has_value() || !machine.running() || machine.boots() != boots; }, 60s);
    return result->value_or(Received());
  }
  Received as_admin(NodeId at, HttpMethod method, std::string target, std::string body = {}) {
    return send(at, {method, std::move(target), sim_admin_token(), std::move(body)});
  }
  Received set_role(NodeId at, const std::string& name, const std::set<std::string>& prefixes) {
    json grants = json::array();
    for (const std::string& prefix : prefixes)
      grants.push_back({{"bucket", "b"}, {"prefix", prefix}, {"verbs", {"read", "write", "list"}}});
    return as_admin(at, HttpMethod::put, "/v1/auth/roles/" + name, json{{"grants", grants}}.dump());
  }
  Received issue(NodeId at, const std::string& user) {
    return as_admin(at, HttpMethod::post, "/v1/auth/tokens", json{{"user", user}}.dump());
  }
  Received revoke(NodeId at, const std::string& token) {
    return as_admin(at, HttpMethod::del, "/v1/auth/tokens/" + token.substr(5, 16));
  }
  /// Creates a user with a role of its own, and returns a token.
  std::string add_user(const std::string& name, const std::set<std::string>& prefixes) {
    REQUIRE(set_role(n1, name, prefixes).status == 201);
    const std::string roles = json{{"roles", json::array({name})}}.dump();
    REQUIRE(as_admin(n1, HttpMethod::put, "/v1/auth/users/" + name, roles).status == 201);
    return issue(n1, name).document().at("token").get<std::string>();
  }
  Received get(NodeId at, const std::string& token, const std::string& key) {
    return send(at, {HttpMethod::get, "/v1/kv/b/" + key + "?r=1&timeout=200", token});
  }

  std::vector<sim::WallClock*> clocks() {
    std::vector<sim::WallClock*> all;
    for (const NodeId node : world.nodes()) all.push_back(&world.machine(node).wall());
    return all;
  }

  SimCluster world;
};

TEST_CASE("a node that is cut off is named, keeps its last grants and then catches up") {
  SecureCluster c;
  const std::string token = c.add_user("u", {"a"});
  c.world.network().isolate(n3);
  c.world.scheduler().run_for(5s);
  CHECK(c.revoke(n1, token).document().at("pending").dump() == R"(["n3"])");
  const auto newer = c.issue(n1, "u").document().at("token").get<std::string>();
  CHECK(c.get(n2, token, "a").status == 401);
  CHECK(c.get(n3, token, "a").served());
  CHECK(c.get(n3, newer, "a").undecided());
  c.world.network().heal();
  CHECK(c.world.wait(10s, [&] { return c.world.state(n3)->epoch == c.world.state(n1)->epoch; }));
  CHECK(c.get(n3, token, "a").status == 401);
  CHECK(c.get(n3, newer, "a").served());
}

TEST_CASE("a node that is behind a token decides on a body only once it has caught up") {
  SecureCluster c;
  c.add_user("u", {"a"});
  c.world.network().isolate(n3);
  c.world.scheduler().run_for(5s);
  const auto token = c.issue(n1, "u").document().at("token").get<std::string>();
  const std::string authorization = "Bearer " + token;
  HttpHead head;
  head.method = HttpMethod::put;
  head.target = "/v1/kv/b/a";
  head.fields.emplace_back("Authorization", authorization);
  head.content_length = 1;
  CHECK(c.world.node(n3).http(0).admit(head).refusal.status == http_undecided);

  SimTransport transport(c.world);
  const std::string value(100'000, 'v');
  const auto put = [&](const std::string& bearer) {
    consistency::RestRequest request("PUT", "/v1/kv/b/a?w=1", value);
    request.fields.emplace_back("Authorization", "Bearer " + bearer);
    return sim::start(c.world.scheduler(), sim::outside, transport.send(2, std::move(request)));
  };
  const auto cut_off = put(token);
  c.world.scheduler().run_for(3s);
  CHECK(cut_off->value().body.contains("auth_unavailable"));

  // Requests keep arriving, so that some are waiting at the moment when the node catches up.
  c.world.network().heal();
  std::vector<decltype(put(token))> early;
  while (c.world.state(n3)->epoch < c.world.state(n1)->epoch) {
    early.push_back(put(token));
    c.world.scheduler().run_for(300ms);
    REQUIRE(early.size() < 100);
  }
  c.world.scheduler().run_for(6s);
  CHECK(early.back()->value().status / 100 == 2);
  CHECK(c.get(n3, token, "a").body.contains(value));
  std::string foreign = token + "000";  // another id, and an epoch that is far ahead
  foreign[5] = foreign[5] == '0' ? '1' : '0';
  const auto unknown = put(foreign);
  c.world.scheduler().run_for(3s);
  CHECK(unknown->value().status == 401);
}

TEST_CASE("a node that joins without a vote gets tokens and revocations at once") {
  SecureCluster c;
  const std::string token = c.add_user("u", {"a"});
  const NodeId joined = c.world.add();
  c.await_all();
  CHECK(c.get(joined, token, "a").served());
  c.world.scheduler().run_for(30s);
  CHECK(c.revoke(n1, token).document().at("pending").empty());
  CHECK(c.get(joined, token, "a").status == 401);
}

TEST_CASE("a staleness bound stops a node that is cut off, except for its metrics") {
  SecureCluster c(1, 3, 2s);
  const std::string token = c.add_user("u", {"a"});
  c.world.scheduler().run_for(10s);
  CHECK(c.get(n3, token, "a").served());
  c.world.network().isolate(n3);
  c.world.scheduler().run_for(2100ms);
  CHECK(c.get(n3, token, "a").status == 503);
  CHECK(c.get(n3, token, "a").undecided());
  CHECK(c.as_admin(n3, HttpMethod::get, "/readyz").status == 503);
  c.world.scheduler().run_for(1s);  // the gauge is as of the loop's last timer tick
  const std::string metrics = c.as_admin(n3, HttpMethod::get, "/metrics").body;
  CHECK(metrics.contains("\nouro_auth_grants_current 0"));
  c.world.network().heal();
  c.world.scheduler().run_for(10s);
  CHECK(c.get(n3, token, "a").served());
}

TEST_CASE("by default, a node that is cut off trusts its grants for five minutes") {
  SecureCluster c;
  const std::string token = c.add_user("u", {"a"});
  c.world.scheduler().run_for(10s);
  c.world.network().isolate(n3);
  const bool restarts = GENERATE(false, true);
  if (restarts) c.world.power_loss(n3, sim::CrashPolicy());
  c.world.scheduler().run_for(4min);
  if (restarts) c.world.start(n3);
  c.world.scheduler().run_for(20s);
  CHECK(c.as_admin(n3, HttpMethod::get, "/v1/auth/users").status == 200);
  c.world.scheduler().run_for(50s);
  CHECK(c.as_admin(n3, HttpMethod::get, "/v1/auth/users").status == 503);
  CHECK(c.get(n3, token, "a").body.contains("auth_max_staleness_seconds"));
  for (const char* const path : {"/v1/cluster", "/v1/ring", "/v1/buckets"})
    CHECK(c.as_admin(n3, HttpMethod::get, path).status == 200);
  CHECK(c.get(n1, token, "a").served());
}

TEST_CASE("a revocation survives a power loss on a node that restarts alone") {
  SecureCluster c;
  const std::string revoked = c.add_user("u", {"a"}), kept = c.add_user("v", {"a"});
  CHECK(c.revoke(n1, revoked).document().at("pending").empty());
  for (const NodeId node : {n1, n2, n3}) c.world.power_loss(node, sim::CrashPolicy());
  c.world.start(n3);
  REQUIRE(c.world.wait(60s, [&] { return c.world.ready(n3); }));
  CHECK(c.get(n3, revoked, "a").status == 401);
  CHECK(c.get(n3, kept, "a").served());
}

TEST_CASE("a revoked certificate is rejected by every node, also after a power loss or a join") {
  SecureCluster c;
  c.add_user("u", {"a"});
  const HttpPeer revoked{"10.0.0.7:1", true, "u", {}, std::string(64, 'a')};
  const HttpPeer kept{"10.0.0.7:1", true, "u", {}, std::string(64, 'b')};
  const auto status = [&c](NodeId at, const HttpPeer& peer) {
    return c.send(at, {HttpMethod::get, "/v1/auth/whoami", "", "", "", &peer}).status;
  };
  CHECK(status(n3, revoked) == 200);
  const std::string target = "/v1/auth/revocations/" + revoked.certificate_key;
  CHECK(c.as_admin(n1, HttpMethod::put, target).document().at("pending").empty());
  for (const NodeId node : {n1, n2, n3}) CHECK(status(node, revoked) == 401);
  for (const NodeId node : {n1, n2, n3}) c.world.power_loss(node, sim::CrashPolicy());
  c.world.start(n3);
  REQUIRE(c.world.wait(60s, [&] { return c.world.ready(n3); }));
  CHECK(status(n3, revoked) == 401);
  for (const NodeId node : {n1, n2}) c.world.start(node);
  const NodeId joined = c.world.add();
  c.await_all();
  CHECK(status(joined, revoked) == 401);
  CHECK(status(joined, kept) == 200);
}

TEST_CASE("clocks that are ahead for less than two minutes hide a token but do not delete it") {
  for (const unsigned nodes : {1U, 3U}) {
    CAPTURE(nodes);
    SecureCluster c(1, nodes);
    c.add_user("u", {"a"});
    const auto issue = [&c](unsigned ttl) {
      const std::string body = json{{"user", "u"}, {"ttl", ttl}}.dump();
      const Received issued = c.as_admin(n1, HttpMethod::post, "/v1/auth/tokens", body);
      return issued.document().at("token").get<std::string>();
    };
    const std::string lasting = issue(3600), brief = issue(1);
    c.world.scheduler().run_for(150s);
    CHECK_FALSE(c.world.state(n1)->access.tokens.contains(brief.substr(5, 16)));
    for (sim::WallClock* const clock : c.clocks()) clock->jump(24h);
    c.world.scheduler().run_for(110s);
    CHECK(c.get(n1, lasting, "a").status == 401);
    for (sim::WallClock* const clock : c.clocks()) clock->jump(-24h);
    c.world.scheduler().run_for(10s);
    CHECK(c.get(n1, lasting, "a").served());
  }
}

TEST_CASE("a token that is created while the clocks are set back gets its whole TTL") {
  SecureCluster c;
  c.add_user("u", {"a"});
  c.world.scheduler().run_for(150s);
  for (sim::WallClock* const clock : c.clocks()) clock->jump(-24h);
  c.world.scheduler().run_for(10s);
  const Received issued =
      c.as_admin(n1, HttpMethod::post, "/v1/auth/tokens", R"({"user":"u","ttl":3600})");
  for (sim::WallClock* const clock : c.clocks()) clock->jump(24h);
  c.world.scheduler().run_for(10s);
  CHECK(c.get(n1, issued.document().at("token").get<std::string>(), "a").served());
}

TEST_CASE("a forged cursor or context reaches no key outside the grant") {
  SecureCluster c;
  const std::string token = c.add_user("u", {"m"});
  for (const std::string key : {"a-secret", "m1", "m2", "z-secret"})
    REQUIRE(c.as_admin(n1, HttpMethod::put, "/v1/kv/b/" + key + "?w=3", "v").status == 201);
  const std::shared_ptr<const cluster::View> view = c.world.node(n1).metadata().view();
  for (const bool reverse : {false, true}) {
    kv::List list;
    list.bucket = "b";
    list.start = "m";
    list.end = "n";
    list.reverse = reverse;
    const std::string cursor = view->founding_mark().mark_cursor(
        kv::encode_cursor({true, view->bucket("b").generation, reverse ? "zz" : "a"}, list));
    const std::string query = (reverse ? "reverse=1&cursor=" : "cursor=") + cursor;
    const Received page = c.send(n2, {HttpMethod::get, "/v1/kv/b?start=m&end=n&" + query, token});
    CHECK(page.document().at("items").size() == 2);
    CHECK(!page.body.contains("secret"));
  }
  // Claims the first thousand writes of every node, past and future, in the arc of the key.
  kv::DotSet everything;
  for (const NodeId node : c.world.nodes())
    everything.add(kv::Interval{{node, c.world.node(node).identity().boot}, 1, 1000});
  const auto own = kv::place(view, {"b", "m1"});
  const std::string context = kv::context_token(own, everything);
  CHECK(c.send(n1, {HttpMethod::put, "/v1/kv/b/m1?w=3", token, "w", context}).status < 300);
  std::string victim = "v";
  while (kv::place(view, {"b", victim}).arc != own.arc) victim += 'v';
  REQUIRE(c.as_admin(n1, HttpMethod::put, "/v1/kv/b/" + victim + "?w=3", "kept").status == 201);
  c.world.scheduler().run_for(30s);
  for (const NodeId node : c.world.nodes())
    CHECK(c.get(node, sim_admin_token(), victim).body == "kept");
}

TEST_CASE("grants and revocations hold while nodes crash and networks part", "[access]") {
  const Seeds seeds(20);
  std::map<unsigned, unsigned> decisions;
  for (const std::uint64_t seed : seeds) {
    CAPTURE(seed);
    const Duration staleness = seed % 2 == 0 ? Duration(2s) : Duration();
    SecureCluster c(seed, seed % 3 == 0 ? 5 : 3, staleness);
    AccessWorkload workload(c.world, seed, staleness);
    sim::NemesisOptions trouble;
    trouble.max_down = 1 + seed % 3;
    // The nemesis leaves clocks wrong for longer than a token or value is promised to survive.
    std::optional<sim::ClockFaults> clock_errors;
    if (seed % 4 < 2) {
      for (int i = 0; i < 4; ++i)
        REQUIRE(sim::run(c.world.scheduler(), sim::outside, workload.issue_expiring(), 10min));
      trouble.never = {sim::Trouble::clock};
      clock_errors.emplace(c.world.scheduler(), c.clocks(), seed);
    }
    sim::Nemesis nemesis(c.world.scheduler(), c.world.network(), c.world, c.world.nodes(), seed,
                         trouble);
    SeededRandom pauses(~seed);
    for (int step = 0; step < 250; ++step) {
      REQUIRE(sim::run(c.world.scheduler(), sim::outside, workload.step(), 10min));
      c.world.scheduler().run_for(std::chrono::milliseconds(pauses.below(150)));
    }
    nemesis.heal();
    if (clock_errors) clock_errors->heal();
    c.world.scheduler().run_for(15s);
    c.world.add();
    c.await_all();
    for (const std::string& wrong : workload.verify()) {
      CAPTURE(wrong);
      CHECK(wrong.empty());
    }
    for (const auto& [status, count] : workload.decisions()) decisions[status] += count;
  }
  for (const unsigned status : {200, 401, 403}) CHECK(decisions[status] > 0);
}

}  // namespace
}  // namespace ouro::node::access_sim_test
