// The order of tenants' work: in a FairQueue, on a loop and on a peer connection.
#include "base/fair_queue.hpp"

#include "base/random.hpp"
#include "runtime/frame.hpp"
#include "runtime/loop_queue.hpp"
#include "runtime/peer_budget.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/virtual_time.hpp"

#include <boost/asio/io_context.hpp>

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ouro::fair_queue_test {
namespace {

using namespace std::chrono_literals;

constexpr WorkClass heavy{100}, light{101};

/// Random arrivals and costs, with a record of what each class was given.
class Model {
 public:
  explicit Model(std::uint64_t seed) : random_(seed) { queue_.set_background_weight(8); }

  void run() {
    for (int phase = 0; phase < 20; ++phase) {
      for (const WorkClass of : classes)
        for (auto count = random_.one_in(3) ? 0 : random_.below(100); count > 0; --count) push(of);
      used_.clear();
      for (auto count = random_.below(300); count > 0 && !queue_.empty(); --count) pop();
    }
    while (!queue_.empty()) pop();
    CHECK((pushed_ == popped_));
  }

 private:
  using Line = std::pair<WorkClass, WorkStage>;
  static constexpr std::array classes{WorkClass::background, heavy, light, WorkClass{102}};
  static constexpr std::int64_t credit = 50, cost_max = 100;

  void push(WorkClass of) {
    const WorkStage stage = random_.one_in(2) ? WorkStage::fresh : WorkStage::begun;
    queue_.push(of, stage, {stage, pushed_[{of, stage}]++});
  }

  void pop() {
    const auto announced = queue_.front();
    const auto [of, item] = queue_.pop();
    if (item != announced) FAIL("front() named another item");
    if (item.second != popped_[{of, item.first}]++) FAIL("an item was overtaken");
    for (const WorkClass other : classes)
      // NOLINTNEXTLINE(readability-container-size-empty): empty() covers all classes.
      if (queue_.size(other) > 0 && used_[of] - used_[other] > credit + 2 * cost_max)
        FAIL("a class got more than its share");
    const auto cost = static_cast<std::int64_t>(random_.below(of == light ? 10 : cost_max));
    queue_.charge(of, Duration(cost));
    used_[of] += of == WorkClass::background ? 2 * cost : cost;
  }

  SeededRandom random_;
  FairQueue<std::pair<WorkStage, int>> queue_{Duration(credit)};
  std::map<Line, int> pushed_, popped_;
  std::map<WorkClass, std::int64_t> used_;  // since the last arrivals
};

TEST_CASE("waiting classes get their shares, in order, whatever they did before", "[fair]") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    Model(seed).run();
  }
}

TEST_CASE("begun work passes fresh work of its class, but does not starve it", "[fair]") {
  FairQueue<char> queue(0ns);
  queue.push(heavy, WorkStage::fresh, 'f');
  for (int i = 0; i < 100; ++i) queue.push(heavy, WorkStage::begun, 'b');
  std::string order;
  while (!queue.empty()) order += queue.pop().second;
  CHECK(order.find('f') == FairQueue<char>::passes_max);
}

struct Looped : VirtualTime {
  bool runs_inline(WorkClass of, StepSize size = StepSize::large) {
    const WorkScope scope(of);
    return queue.try_inline(size);
  }
  void push(WorkClass of, std::move_only_function<void()> step) {
    const WorkScope scope(of);
    queue.push(std::move(step));
  }

  LoopQueue queue{scheduler.executor(life), clock};
};

TEST_CASE("large steps wait only while a loop is shared, and no step passes its class", "[fair]") {
  Looped loop;
  CHECK(loop.runs_inline(heavy));
  CHECK(loop.runs_inline(light, StepSize::small));
  CHECK_FALSE(loop.runs_inline(heavy));
  loop.push(heavy, [] {});
  CHECK_FALSE(loop.runs_inline(heavy, StepSize::small));
  CHECK(loop.runs_inline(WorkClass::none));
  SECTION("the other tenant leaves") {
    loop.scheduler.run_for(2s);
    loop.push(heavy, [] {});
    loop.scheduler.run_for(1ms);
  }
  SECTION("fairness is turned off") { loop.queue.configure({.fair = false}); }
  CHECK(loop.runs_inline(heavy));
}

TEST_CASE("a tenant that follows an idle one has the loop to itself", "[fair]") {
  Looped loop;
  CHECK(loop.runs_inline(light));
  loop.scheduler.run_for(2s);
  CHECK(loop.runs_inline(heavy));
  CHECK_FALSE(loop.runs_inline(light));
}

TEST_CASE("a mark waits for the earlier steps of all classes, and not for later ones", "[fair]") {
  Looped loop;
  loop.queue.set_step_time(10ms);
  int done = 0;
  for (int i = 0; i < 10; ++i) loop.push(WorkClass::background, [&done] { ++done; });
  loop.queue.tracker().mark();
  const WorkTracker::Mark mark = loop.queue.tracker().mark();
  for (int i = 0; i < 1000; ++i) loop.push(heavy, [] {});
  REQUIRE(loop.scheduler.run_until([&mark] { return mark.expired(); }, 1s));
  CHECK(done == 10);
  CHECK((loop.queue.take_longest_wait() > 100ms));
}

/// Only work advances it.
struct WorkClock final : Clock {
  explicit WorkClock(Clock& of) : timers(of) {}
  Instant now() const override { return time; }
  WallTime wall() const override { return 0; }
  std::unique_ptr<Timer> make_timer() override { return timers.make_timer(); }

  Clock& timers;
  Instant time{};
};

/// Two tenants that always have a step of 50 µs waiting, beside work outside the queue.
struct BusyLoop : VirtualTime {
  /// The tenants' part of the time, if each poll serves 100 requests of the class `of` in 5 ms.
  double share_beside(WorkClass of) {
    for (const WorkClass tenant : {heavy, light, heavy}) {
      const WorkScope scope(tenant);
      if (!queue.try_inline()) step();
    }
    poll(of);
    context.run();
    return static_cast<double>(in_steps.count()) / static_cast<double>(used().count());
  }
  Duration used() const { return work.time.time_since_epoch(); }
  void step() {
    queue.push([this] {
      work.time += 50us;
      in_steps += 50us;
      if (used() < 1s) step();
    });
  }
  void poll(WorkClass of) {
    const WorkScope scope(of);
    for (int i = 0; i < 100; ++i) queue.try_inline();
    work.time += 5ms;
    if (used() < 1s) post_to(context.get_executor(), [this, of] { poll(of); });
  }

  asio::io_context context{1};  // unlike the scheduler, it runs posts in order
  WorkClock work{clock};
  LoopQueue queue{context.get_executor(), work};
  Duration in_steps{};
};

TEST_CASE("queued steps get half of a loop beside exempt work", "[fair]") {
  const double share = BusyLoop().share_beside(WorkClass::none);
  CHECK((share > 0.45 && share < 0.55));
}

TEST_CASE("the tenants' own work outside the queue does not lengthen turns", "[fair]") {
  const double share = BusyLoop().share_beside(heavy);
  CHECK((share > 0 && share < 0.01));
}

TEST_CASE("waiting steps are destroyed with their world", "[fair]") {
  Looped loop;
  const auto owned = std::make_shared<int>();
  loop.push(heavy, [owned] { ++*owned; });
  loop.scheduler.kill(loop.life);
  CHECK((owned.use_count() == 1 && *owned == 0));
}

Task<WorkClass> class_after_reply(std::optional<Reply<int>>& reply) {
  current_work_class = light;
  Task<int> waiting = await_reply<int>([&reply](Reply<int> own) { reply.emplace(std::move(own)); });
  co_await std::move(waiting);
  co_return current_work_class;
}

TEST_CASE("a task keeps its class when another class resumes it", "[fair]") {
  Looped loop;
  std::optional<Reply<int>> reply;
  const auto found = sim::start(loop.scheduler, loop.life, class_after_reply(reply));
  loop.scheduler.run_for(1ms);
  loop.push(heavy, [&reply] { reply.value()(0); });
  loop.scheduler.run_for(1ms);
  CHECK((*found == light));
}

TEST_CASE("only small bundles mix classes", "[fair]") {
  WorkClass bundle = WorkClass::none;
  CHECK((join_bundle(bundle, 0, heavy) && join_bundle(bundle, 100, heavy)));
  CHECK((!join_bundle(bundle, 100, light) && bundle == heavy));
  CHECK((join_bundle(bundle, 3, light) && bundle == WorkClass::mixed));
  CHECK_FALSE(join_bundle(bundle, 16, heavy));
}

TEST_CASE("a stream number carries a class, and a call of any number", "[fair]") {
  CHECK(stream_of_call(0x10002, heavy) == 0x8064'0000'0001'0002);
  constexpr std::uint64_t wrap = std::uint64_t{1} << 48;
  for (const std::uint64_t call : {std::uint64_t{1}, wrap - 1, wrap, 100 * wrap + 7}) {
    const std::uint64_t stream = stream_of_call(call, WorkClass::last_tenant);
    CHECK(class_of_stream(stream) == WorkClass::last_tenant);
    CHECK(call_of_stream(stream, call + 5) == call);
    CHECK(class_of_stream(call) == WorkClass::none);  // from an earlier release
  }
}

TEST_CASE("no tenant fills a connection that another one uses", "[fair]") {
  ServedBudget budget({.working_max = 8, .working_bytes_max = 800});
  std::size_t size = 1;
  SECTION("with many requests") {}
  SECTION("with large ones") { size = 200; }
  const ServedBudget::Request large{size, false, heavy}, small{1, false, light};
  while (budget.has_room(0)) REQUIRE(budget.admit(large));  // alone, it is never refused
  budget.release(large);
  CHECK((budget.admit(small) && budget.admit(large)));
  CHECK_FALSE(budget.admit(large));
  CHECK((budget.has_room(0) && budget.admit(small)));
}

}  // namespace
}  // namespace ouro::fair_queue_test
