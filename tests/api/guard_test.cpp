#include "api/http/guard.hpp"

#include "api/http/request_cost.hpp"
#include "api/http/router.hpp"
#include "tests/api/bench.hpp"

#include <deque>
#include <string>
#include <utility>

namespace guard_test {

using namespace ouro;
using namespace ouro::api;

namespace {

/// A node with room for as many requests as a test says.
struct Guarded : Bench {
  explicit Guarded(std::size_t room)
      : Bench(kv::AdmissionController::Limits{.window_min = room, .window_max = room}) {}

  auto begin(std::string_view target, bool hung_up = false) {
    requests.emplace_back().head.method = HttpMethod::get;
    requests.back().head.target = target;
    requests.back().received = clock.now();
    requests.back().has_hung_up = [hung_up] { return hung_up; };
    return sim::start(scheduler, life, guard.answer(requests.back()));
  }

  Guard guard{handler, admission, clock};
  std::deque<HttpRequest> requests;
};

TEST_CASE("where too many requests wait clients are told so, and operators still served") {
  Guarded node(0);
  const auto turned_away = node.begin("/v1/kv/b/k");
  const auto operators = node.begin("/v1/ring");
  node.scheduler.run_for(5s);
  REQUIRE(turned_away->has_value());
  CHECK((**turned_away).status == 503);
  CHECK_FALSE((**turned_away).close);
  CHECK((**turned_away).body.view().find("overloaded") != std::string_view::npos);
  CHECK_FALSE(node.coordinator.got.has_value());
  CHECK(node.refused.value() == 1);
  REQUIRE(operators->has_value());
  CHECK((**operators).status == 200);
}

TEST_CASE("a read waits for other clients to take their responses, until its timeout") {
  constexpr std::size_t large = Unsent::small + 1;
  Guarded node(100);
  Handler narrow(node.services(), large);
  Guard guard(narrow, node.admission, node.clock, &narrow.unsent());
  node.coordinator.found->values = {
      {SharedBytes(std::string(large, 'x')), "text/plain", "tag", 0, 0, {}}};
  SharedBytes unread = narrow.unsent().count(SharedBytes(std::string(large, 'y')));
  HttpRequest request;
  request.head.method = HttpMethod::get;
  request.head.target = "/v1/kv/b/k?timeout=10000";
  request.received = node.clock.now();
  const auto response = sim::start(node.scheduler, node.life, guard.answer(request));
  node.scheduler.run_for(7s);
  CHECK_FALSE(response->has_value());
  unsigned expected = 503;
  SECTION("the other client keeps its response") {}
  SECTION("the other client takes its response") {
    unread = SharedBytes();
    expected = 200;
  }
  node.scheduler.run_for(2s);
  REQUIRE(response->has_value());
  CHECK((**response).status == expected);
}

TEST_CASE("a large body may wait for memory as long as its request says") {
  Guarded node(100);
  HttpHead head;
  head.method = HttpMethod::put;
  head.content_length = HttpHandler::small_body + 1;
  for (const auto& [target, timeout] : {std::pair{"/v1/kv/b/k?w=1&timeout=30000", 30s},
                                        {"/v1/kv/b/k", 5s},
                                        {"/v1/kv/b/k?timeout=60001", 5s},
                                        {"/v1/kv/b/k?timeout=1x", 5s}}) {
    head.target = target;
    CHECK(node.guard.admit(head).timeout == timeout);
    CHECK(node.guard.admit(head).body_expansion == 0);
  }
  head.fields.emplace_back("Content-Encoding", "gzip");
  CHECK(node.guard.admit(head).body_expansion == kv::value_size_max);
}

TEST_CASE("where there is no room a large body is not even read") {
  Guarded node(0);
  const auto admitted = [&](std::string_view target, std::uint64_t length, bool chunked = false) {
    HttpHead head;
    head.method = HttpMethod::put;
    head.target = target;
    head.content_length = length;
    head.chunked = chunked;
    return node.guard.admit(head).refusal.status;
  };
  const kv::AdmissionController::Waiter waiter(
      node.admission, {nullptr, node.meter.bucket("b")->work_class, {1000}}, node.clock.now(),
      node.clock.now() + 4s);
  CHECK(admitted("/v1/kv/b/k", Guard::large_body + 1) == 0);  // the queue may yet clear
  node.scheduler.run_for(3s);
  CHECK(admitted("/v1/kv/b/k", Guard::large_body + 1) == 503);
  CHECK(admitted("/v1/kv/b/k", 0, true) == 503);
  CHECK(node.refused.value() == 2);
  CHECK(admitted("/v1/kv/b/k", Guard::large_body) == 0);  // waits with the others
  CHECK(admitted("/v1/buckets/b", 0, true) == 0);
  CHECK(admitted("/v1/kv/b/k", kv::value_size_max + 1) == 413);  // whatever else there is
  CHECK(node.refused.value() == 2);
}

TEST_CASE("nobody hears at once that there is no room, and who finds some meanwhile is served") {
  Guarded node(1);
  auto other = node.admission.try_admit({});
  const auto answer = node.begin("/v1/kv/b/k");
  const auto hurried = node.begin("/v1/kv/b/k?timeout=10");
  node.scheduler.run_for(Guard::outside - 1ms);
  CHECK_FALSE(hurried->has_value());
  node.scheduler.run_for(3s);
  CHECK(hurried->value().status == 503);
  CHECK_FALSE(answer->has_value());
  other = {};
  node.scheduler.run_for(10ms);
  REQUIRE(answer->has_value());
  CHECK((**answer).status != 503);
  CHECK(node.refused.value() == 1);
}

TEST_CASE("a client that has hung up is served unless a queue stands", "[overload]") {
  Guarded node(1);
  auto other = node.admission.try_admit({});
  const auto response = node.begin("/v1/kv/b/k", true);
  const bool stands = GENERATE(false, true);
  node.scheduler.run_for(stands ? 150ms : 50ms);
  other = {};
  node.scheduler.run_for(1s);
  CHECK(response->value().status == (stands ? 503 : 404));
  CHECK(node.coordinator.got.has_value() == !stands);
}

TEST_CASE("an abandoned request frees its connection without a pause", "[overload]") {
  Guarded node(0);
  const auto abandoned = node.begin("/v1/kv/b/k", true);
  const auto expired = node.begin("/v1/kv/b/k?timeout=50");
  node.scheduler.run_for(210ms);
  REQUIRE(abandoned->has_value());
  CHECK(abandoned->value().status == 503);
  CHECK_FALSE(expired->has_value());
  node.scheduler.run_for(Guard::outside);
  CHECK(expired->value().status == 503);
}

TEST_CASE("the cost and the timeout of a batch are estimated from its text", "[overload]") {
  HttpRequest request;
  request.head.method = HttpMethod::post;
  request.head.target = "/v1/batch";
  const auto cost = [&request](std::size_t count, std::string_view operation = R"({"op":"get"})") {
    std::string body = R"({"ops":[)";
    for (std::size_t i = 0; i < count; ++i) body.append(i > 0 ? "," : "").append(operation);
    request.body = SharedBytes(body + "]}");
    return estimate_cost(request, *route_of(request.head));
  };
  CHECK_FALSE(cost(5).is_heavy());
  CHECK(cost(5).memory == 0);
  CHECK(cost(200).work == 201);
  CHECK(cost(200).memory == 200 * 2048);
  CHECK(cost(5000).memory == 1000 * 2048);
  CHECK(estimate_timeout(request) == 5s);
  cost(1, R"({"op":"get","timeout": 30000})");
  CHECK(estimate_timeout(request) == 30s);
  request.head.fields.emplace_back("Content-Encoding", "gzip");
  CHECK(cost(0).memory == 0);
  request.body = SharedBytes(std::string(4000, 'z'));
  CHECK(estimate_cost(request, *route_of(request.head)).memory == 1000 * 2048);
}

}  // namespace

}  // namespace guard_test
