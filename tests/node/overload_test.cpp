// What many clients at once get from a simulated cluster: answers, and no refusals.
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node::overload_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1};

/// Clients that all ask the same node before any of them is answered.
struct Crowd {
  Crowd() {
    const auto all_ready = [&] {
      return std::ranges::all_of(cluster.nodes(), [&](NodeId node) { return cluster.ready(node); });
    };
    REQUIRE(cluster.wait(30s, all_ready));
    cluster.scheduler().run_for(3s);
  }

  void ask(HttpMethod method, std::string target, std::string body = {}) {
    sim::SimWorld& world = cluster.machine(n1).world();
    HttpRequest& request = requests.emplace_back();
    request.head.method = method;
    request.head.target = targets.emplace_back(std::move(target));
    request.body = SharedBytes(std::move(body));
    request.received = world.loop(0).clock().now();
    request.has_hung_up = [gone = hung_up] { return gone; };
    answers.push_back(
        sim::start(cluster.scheduler(), world.life(), cluster.node(n1).http(0).answer(request)));
  }
  /// How many were answered so.
  std::ptrdiff_t answered(unsigned status) {
    cluster.scheduler().run_for(10s);
    return std::ranges::count_if(
        answers, [status](const auto& answer) { return *answer && (**answer).status == status; });
  }

  SimCluster cluster{1, {.nodes = 3, .n = 3, .loops = 1, .arcs = 16}};
  bool hung_up = false;  // the clients of the next requests
  std::deque<std::string> targets;
  std::deque<HttpRequest> requests;
  std::vector<std::shared_ptr<const std::optional<HttpResponse>>> answers;
};

std::string batch_of(int count, int client) {
  std::string body = "{\"ops\":[";
  for (int i = 0; i < count; ++i) {
    if (i > 0) body += ",";
    body += R"({"op":"put","bucket":"b","value":"v","key":")" + std::to_string(client) + "-" +
            std::to_string(i) + "\"}";
  }
  return body + "]}";
}

TEST_CASE("batches wait for their turn, and all are carried out") {
  Crowd crowd;
  constexpr int clients = 64;  // with more operations than may be under way
  for (int client = 0; client < clients; ++client)
    crowd.ask(HttpMethod::post, "/v1/batch", batch_of(130, client));
  CHECK(crowd.answered(200) == clients);
  for (const auto& answer : crowd.answers) {
    REQUIRE(answer->has_value());
    CHECK((**answer).body.view().find("overloaded") == std::string_view::npos);
  }
}

TEST_CASE("writes that wait for silent replicas hold up no other request", "[admission]") {
  Crowd crowd;
  for (const NodeId other : {NodeId(2), NodeId(3)}) crowd.cluster.network().stall(other, 500ms);
  for (int client = 0; client < 600; ++client)
    crowd.ask(HttpMethod::put, "/v1/kv/b/k" + std::to_string(client));
  crowd.cluster.scheduler().run_for(200ms);
  crowd.ask(HttpMethod::get, "/v1/kv/b/other?r=1");
  crowd.cluster.scheduler().run_for(50ms);
  CHECK_FALSE(crowd.answers.front()->has_value());
  REQUIRE(crowd.answers.back()->has_value());
  CHECK((**crowd.answers.back()).status == 404);
  CHECK(crowd.answered(201) == 600);
}

TEST_CASE("abandoned batches in a standing queue are rejected, and write nothing", "[admission]") {
  Crowd crowd;
  constexpr int clients = 40;
  crowd.hung_up = true;
  for (int client = 0; client < clients; ++client)
    crowd.ask(HttpMethod::post, "/v1/batch", batch_of(130, client));
  for (const NodeId other : {NodeId(2), NodeId(3)}) crowd.cluster.network().stall(other, 500ms);
  const std::ptrdiff_t served = crowd.answered(200);
  CHECK(served > 0);
  CHECK(served < clients);
  CHECK(crowd.answered(503) == clients - served);
  for (int client = 0; client < clients; ++client)
    crowd.ask(HttpMethod::get, "/v1/kv/b/" + std::to_string(client) + "-0");
  CHECK(crowd.answered(404) == clients - served);
}

TEST_CASE("large values wait for the engines of all replicas, and all are written and read") {
  Crowd crowd;
  constexpr int clients = 12;  // each value fills a memtable, and four full ones stop writes
  for (int client = 0; client < clients; ++client)
    crowd.ask(HttpMethod::put, "/v1/kv/b/k" + std::to_string(client) + "?w=3&timeout=9000",
              std::string(1 << 20, 'v'));
  CHECK(crowd.answered(201) == clients);
  for (int client = 0; client < clients; ++client)
    crowd.ask(HttpMethod::get, "/v1/kv/b/k" + std::to_string(client));
  CHECK(crowd.answered(200) == clients);
}

TEST_CASE("a long poll ends when requests are interrupted, and never keeps a node from closing") {
  Crowd crowd;
  crowd.ask(HttpMethod::put, "/v1/buckets/w", R"({"watch":true})");
  crowd.cluster.scheduler().run_for(2s);
  crowd.ask(HttpMethod::get, "/v1/watch/w?feed=longpoll&timeout=600000");
  crowd.cluster.scheduler().run_for(2s);
  const auto poll = crowd.answers.back();
  REQUIRE_FALSE(poll->has_value());
  Node& node = crowd.cluster.node(n1);
  const sim::Life life = crowd.cluster.machine(n1).world().life();
  REQUIRE(sim::run(crowd.cluster.scheduler(), life, node.close(), 30s));
  crowd.cluster.scheduler().run_for(1s);
  CHECK_FALSE(poll->has_value());
  REQUIRE(sim::run(crowd.cluster.scheduler(), life, node.interrupt_requests(), 1s));
  crowd.cluster.scheduler().run_for(1s);
  REQUIRE(poll->has_value());
  CHECK((**poll).status == 200);
}

TEST_CASE("lists wait for their turn, and all are answered") {
  Crowd crowd;
  crowd.ask(HttpMethod::post, "/v1/batch", batch_of(50, 0));
  CHECK(crowd.answered(200) == 1);
  constexpr int clients = 100;
  for (int client = 0; client < clients; ++client) crowd.ask(HttpMethod::get, "/v1/kv/b?limit=10");
  CHECK(crowd.answered(200) == 1 + clients);
}

TEST_CASE("some plans wait for their turn, and who comes later is refused") {
  Crowd crowd;
  constexpr int clients = 40;
  for (int client = 0; client < clients; ++client)
    crowd.ask(HttpMethod::post, "/v1/ring/what-if", R"({"join":[{}]})");
  const std::ptrdiff_t served = crowd.answered(200);
  CHECK(served >= 4);  // one and three that wait, and more as these get done
  CHECK(served < clients);
  REQUIRE(crowd.answered(503) == clients - served);
  const auto refused =
      std::ranges::find(crowd.answers, 503u, [](const auto& answer) { return (**answer).status; });
  CHECK((**refused)->body.view().find("overloaded") != std::string_view::npos);
  crowd.ask(HttpMethod::post, "/v1/ring/what-if", R"({"join":[{}]})");
  CHECK(crowd.answered(200) == served + 1);
}

}  // namespace
}  // namespace ouro::node::overload_test
