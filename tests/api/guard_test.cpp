#include "api/http/guard.hpp"

#include "tests/api/bench.hpp"

#include <deque>
#include <optional>
#include <utility>

namespace guard_test {

using namespace ouro;
using namespace ouro::api;

namespace {

/// A node with room for as many requests as a test says.
struct Guarded : Bench {
  explicit Guarded(std::size_t room) : Bench(kv::Door::Limits{.requests = room}) {}

  auto begin(std::string_view target) {
    requests.emplace_back().head.method = HttpMethod::get;
    requests.back().head.target = target;
    return sim::start(scheduler, life, guard.answer(requests.back()));
  }

  Guard guard{handler, door, clock};
  std::deque<HttpRequest> requests;
};

TEST_CASE("where too many requests wait clients are told so, and operators still served") {
  Guarded node(0);
  const auto turned_away = node.begin("/v1/kv/b/k");
  const auto operators = node.begin("/v1/ring");
  node.scheduler.run_for(1s);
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
  Guard guard(narrow, node.door, node.clock, &narrow.unsent());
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
  std::optional<kv::Door::Visit> other(std::in_place, node.door);
  const auto answer = node.begin("/v1/kv/b/k");
  node.scheduler.run_for(Guard::outside - 1ms);
  CHECK_FALSE(answer->has_value());
  other.reset();
  node.scheduler.run_for(1s);
  REQUIRE(answer->has_value());
  CHECK((**answer).status != 503);
  CHECK(node.refused.value() == 0);
}

}  // namespace

}  // namespace guard_test
