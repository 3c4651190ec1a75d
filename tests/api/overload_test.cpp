// How much does a node get done when far more is wanted of it than it can do?
//
// A model of one event loop: its processor does one thing after the other, and a request is a few
// pieces of work with waits for the disk and for other nodes in between. Admission control and
// the guard are the real ones.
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
      request.received = clock.now();
      const HttpResponse response = co_await guard.answer(request);
      if (response.status == 200) {
        ++served;
        slowest = std::max(slowest, clock.now() - asked);
      }
      co_await sleep_until(clock, clock.now() + road);
    }
  }
  /// Requests served in time in a second, if so many arrive whose clients leave after 400 ms.
  double impatient_goodput(int per_second, Duration time) {
    served = 0;
    for (const Instant end = clock.now() + time; clock.now() < end; scheduler.run_for(1ms))
      for (int i = 0; i < per_second / 1000; ++i) begin(ask_once());
    return static_cast<double>(served) / std::chrono::duration<double>(time).count();
  }
  Task<void> ask_once() {
    const Instant leaves = clock.now() + 400ms;
    co_await processor.work(one_look);
    HttpRequest request;
    request.head.method = HttpMethod::put;
    request.head.target = "/v1/kv/b/k";
    request.received = clock.now();
    request.has_hung_up = [this, leaves] { return clock.now() >= leaves; };
    const HttpResponse response = co_await guard.answer(request);
    if (response.status == 200 && clock.now() < leaves) ++served;
  }
  // As a node's loop does.
  Task<void> watch() {
    while (true) {
      const Instant due = clock.now() + kv::AdmissionController::tick_interval;
      co_await sleep_until(clock, due);
      co_await processor.work(Duration());
      admission.tick(clock.now(), clock.now() - due);
    }
  }

  sim::Scheduler scheduler{1};
  sim::Life life = scheduler.new_life();
  sim::SimClock clock{scheduler, life};
  Processor processor{clock};
  Worker worker{processor, clock};
  Counter refused;
  kv::AdmissionController admission{refused, {}};
  Guard guard{worker, admission, clock};
  std::size_t wanted = 0, begun = 0, served = 0;
  Duration slowest{};
};

TEST_CASE("a node that is flooded serves as many as ever, in time, and all when the flood is over",
          "[overload]") {
  FloodedNode node;
  const double most = node.goodput(64, 1s, 5s);
  CHECK(most > 900);
  CHECK(node.goodput(8192, 5s, 10s) > 0.9 * most);
  CHECK(node.slowest < 5s);
  const std::uint64_t turned_away = node.refused.value();
  CHECK(turned_away > 0);
  CHECK(node.goodput(64, 5s, 1s) > 0.9 * most);
  CHECK(node.slowest < 1s);
  CHECK(node.refused.value() - turned_away < 8192);
}

TEST_CASE("a pool of patient clients forms a queue and loses nothing", "[overload]") {
  FloodedNode node;
  CHECK(node.goodput(3000, 3s, 6s) > 900);
  CHECK(node.refused.value() == 0);
}

TEST_CASE("at ten times its capacity a node serves clients that give up early", "[overload]") {
  FloodedNode node;
  node.impatient_goodput(10'000, 2s);
  CHECK(node.impatient_goodput(10'000, 4s) > 700);
}

}  // namespace
}  // namespace ouro::api::overload_test
