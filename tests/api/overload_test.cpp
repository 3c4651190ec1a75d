// How much does a node get done when far more is wanted of it than it can do?
//
// A model of one event loop: its processor does one thing after the other, and a request is a few
// pieces of work with waits for the disk and for other nodes in between. The door and the guard
// before it are the real ones.
#include "api/http/guard.hpp"

#include "base/check.hpp"
#include "runtime/coroutine.hpp"
#include "sim/clock.hpp"
#include "sim/scheduler.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <exception>

namespace ouro::api::overload_test {
namespace {

using namespace std::chrono_literals;

constexpr int pieces = 10;
constexpr Duration piece = 100us;    // so 1,000 requests a second are all it can do
constexpr Duration elsewhere = 1ms;  // between two pieces
constexpr Duration one_look = 10us;  // reading a request and saying no to it
constexpr Duration road = 100us;     // until a client that was answered is back

class Processor {
 public:
  explicit Processor(Clock& clock) : clock_(clock) {}

  Task<void> work(Duration time) {
    free_at_ = std::max(free_at_, clock_.now()) + time;
    return sleep_until(clock_, free_at_);
  }

 private:
  Clock& clock_;
  Instant free_at_{};
};

class Worker final : public HttpHandler {
 public:
  Worker(Processor& processor, Clock& clock) : processor_(processor), clock_(clock) {}

  Admission admit(const HttpHead&) override { return {}; }
  Task<HttpResponse> answer(HttpRequest&) override {
    for (int i = 0; i < pieces; ++i) {
      co_await processor_.work(piece);
      co_await sleep_until(clock_, clock_.now() + elsewhere);
    }
    co_return HttpResponse();
  }
  HttpResponse refuse(unsigned status, std::string_view, std::string_view) override {
    HttpResponse response;
    response.status = status;
    return response;
  }

 private:
  Processor& processor_;
  Clock& clock_;
};

/// With clients that ask again as soon as they were answered, whatever the answer was.
struct FloodedNode {
  FloodedNode() { begin(watch()); }
  ~FloodedNode() { scheduler.kill(life); }

  /// Requests served in a second, once so many clients have wanted something for a while.
  double goodput(std::size_t clients, Duration since, Duration time) {
    wanted = clients;
    for (; begun < clients; ++begun) begin(ask_on(begun));
    begun = clients;
    scheduler.run_for(since);
    served = 0;
    slowest = {};
    scheduler.run_for(time);
    return static_cast<double>(served) / std::chrono::duration<double>(time).count();
  }

  void begin(Task<void> task) {
    asio::co_spawn(scheduler.executor(life), std::move(task),
                   [](std::exception_ptr escaped) { check(escaped == nullptr); });
  }
  Task<void> ask_on(std::size_t number) {
    while (number < wanted) {
      const Instant asked = clock.now();
      co_await processor.work(one_look);
      HttpRequest request;
      request.head.method = HttpMethod::put;
      request.head.target = "/v1/kv/b/k";
      const HttpResponse response = co_await guard.answer(request);
      if (response.status == 200) {
        ++served;
        slowest = std::max(slowest, clock.now() - asked);
      }
      co_await sleep_until(clock, clock.now() + road);
    }
  }
  // As a node's loop does for its door.
  Task<void> watch() {
    while (true) {
      const Instant due = clock.now() + kv::Door::interval / 4;
      co_await sleep_until(clock, due);
      co_await processor.work(Duration());
      door.turn(clock.now(), clock.now() - due);
    }
  }

  sim::Scheduler scheduler{1};
  sim::Life life = scheduler.new_life();
  sim::SimClock clock{scheduler, life};
  Processor processor{clock};
  Worker worker{processor, clock};
  Counter refused;
  kv::Door door{refused};
  Guard guard{worker, door, clock};
  std::size_t wanted = 0, begun = 0, served = 0;
  Duration slowest{};
};

TEST_CASE("a node that is flooded serves as many as ever, in time, and all when the flood is over",
          "[overload]") {
  FloodedNode node;
  const double most = node.goodput(64, 1s, 5s);
  CHECK(most > 900);
  // All that one loop lets connect. The first of them are let in, for nobody can know yet.
  CHECK(node.goodput(4096, 5s, 10s) > 0.9 * most);
  CHECK(node.slowest < 2s);
  const std::uint64_t turned_away = node.refused.value();
  CHECK(turned_away > 0);
  CHECK(node.goodput(64, 1s, 1s) > 0.9 * most);
  CHECK(node.slowest < 2s);
  CHECK(node.refused.value() - turned_away < 4096);
}

}  // namespace
}  // namespace ouro::api::overload_test
