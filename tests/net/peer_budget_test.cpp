// Parked requests and the consensus lane on real connections.
#include "runtime/peer_budget.hpp"

#include "tests/net/peer_test_node.hpp"

#include <chrono>
#include <deque>
#include <optional>

namespace ouro::net::peer_budget_test {
namespace {

using namespace std::chrono_literals;

/// Answers "echo" at once and holds everything else. "park" parks.
class Sorting final : public PeerHandler {
 public:
  Task<Message> answer(NodeId from, Message request, Instant deadline) override {
    PeerHandler& handler = request.meta == "echo" ? static_cast<PeerHandler&>(echo) : holding;
    return handler.answer(from, std::move(request), deadline);
  }
  bool parks(const Message& request) const override { return request.meta == "park"; }

  Echo echo;
  Holding holding;
};

using Answer = std::optional<Result<Message>>;

Task<void> call_into(TestNode& from, PeerLane lane, Message request, Answer& answer) {
  answer =
      co_await from.transport.call(NodeId(2), lane, std::move(request), from.clock.now() + 30s);
}

struct Stage {
  Stage(const PeerOptions& caller, const PeerOptions& server)
      : one(loop, NodeId(1), caller), two(loop, NodeId(2), server) {
    two.transport.serve(handler);
    one.transport.set_addresses({two.address()});
  }
  Stage(const Stage&) = delete;
  Stage& operator=(const Stage&) = delete;
  ~Stage() {
    handler.holding.answer_all_backwards();
    loop.run_until([this] { return std::ranges::all_of(answers, &Answer::has_value); });
  }

  Answer& start(const std::string& meta, PeerLane lane = PeerLane::foreground) {
    Message request = message_of(meta);
    request.parks = handler.parks(request);
    loop.spawn(call_into(one, lane, std::move(request), answers.emplace_back()));
    return answers.back();
  }
  void hold(const std::string& meta, std::size_t count) {
    const std::size_t expected = handler.holding.held.size() + count;
    for (std::size_t i = 0; i < count; ++i) start(meta);
    loop.run_until([&] { return handler.holding.held.size() == expected; });
  }
  /// The reply, or the name of the error.
  std::string ask(const std::string& meta, PeerLane lane = PeerLane::foreground) {
    const Answer& answer = start(meta, lane);
    loop.run_until([&answer] { return answer.has_value(); });
    return answer.value() ? answer.value()->meta : std::string(name(answer.value().error().code));
  }

  TestLoop loop;
  Sorting handler;
  std::deque<Answer> answers;
  TestNode one, two;
};

TEST_CASE("parked requests have their own budget, and one too many is refused") {
  PeerOptions caller, server;
  caller.calls_max = server.served.working_max = 2;
  SECTION("by the caller") { caller.parked_calls_max = 5; }
  SECTION("by the server") { server.served.parked_max = 5; }
  Stage stage(caller, server);
  stage.hold("park", 5);
  CHECK(stage.ask("park") == "busy");
  CHECK(stage.ask("echo") == "echo");
  stage.handler.holding.answer_all_backwards();
  CHECK(stage.ask("echo") == "echo");
  stage.hold("park", 5);
}

TEST_CASE("the consensus lane is served while the foreground lane is full") {
  PeerOptions options;
  options.calls_max = options.served.working_max = 2;
  Stage stage(options, options);
  stage.hold("work", 2);
  CHECK(stage.ask("echo") == "busy");
  CHECK(stage.ask("echo", PeerLane::consensus) == "echo");
}

TEST_CASE("large parked requests neither shut out small ones nor stop the reading") {
  ServedBudget budget({.working_bytes_max = 10, .parked_max = 10, .parked_bytes_max = 1000});
  REQUIRE(budget.admit({1000, true}));
  CHECK(!budget.admit({101, true}));
  CHECK(budget.admit({100, true}));
  CHECK(budget.has_room(0));
  budget.release({1000, true});
  CHECK(budget.admit({101, true}));
}

}  // namespace
}  // namespace ouro::net::peer_budget_test
