#include "api/monitoring/events/event_log.hpp"
#include "api/monitoring/events/event_queue.hpp"
#include "api/monitoring/events/events_json.hpp"
#include "api/monitoring/events/facts.hpp"
#include "api/monitoring/vitals/readings.hpp"
#include "kv/flow/statistics.hpp"
#include "tests/api/fake_administration.hpp"

#include <nlohmann/json.hpp>

#include <string>

namespace ouro::api::events_test {
namespace {

using nlohmann::json;

TEST_CASE("a client goes on after the last event that it knows") {
  EventLog log("run");
  for (int i = 0; i < 5; ++i) log.add(Topic::events, "fact", std::to_string(i));
  const auto rest = log.since("run:3");
  REQUIRE(rest.has_value());
  REQUIRE(rest->size() == 2);
  CHECK(*rest->front().text == "id: run:4\nevent: fact\ndata: 3\n\n");
  CHECK(log.since("run:5")->empty());
}

TEST_CASE("events of another run, trimmed ones and nonsense are not known") {
  EventLog log("run");
  for (std::size_t i = 0; i < EventLog::count_max + 10; ++i) log.add(Topic::events, "fact", "x");
  CHECK_FALSE(log.since("other:300").has_value());
  CHECK_FALSE(log.since("run:9").has_value());
  CHECK(log.since("run:10")->size() == EventLog::count_max);
  CHECK_FALSE(log.since("run:9999").has_value());
  CHECK_FALSE(log.since("run:1x").has_value());
  CHECK_FALSE(log.since("").has_value());
}

TEST_CASE("the log of events holds a megabyte at most") {
  EventLog log("run");
  for (int i = 0; i < 20; ++i) log.add(Topic::events, "fact", std::string(100'000, 'x'));
  CHECK(log.since("run:10")->size() == 10);
  CHECK_FALSE(log.since("run:9").has_value());
}

TEST_CASE("a client that is too slow loses everything, and is told once") {
  EventLog log("run");
  EventQueue queue(static_cast<std::uint8_t>(Topic::events));
  for (std::size_t i = 0; i < EventQueue::count_max; ++i)
    queue.push(log.add(Topic::events, "fact", "x"));
  CHECK_FALSE(queue.take_lost());
  queue.push(log.add(Topic::events, "fact", "x"));
  CHECK(queue.take_lost());
  CHECK_FALSE(queue.take_lost());
  CHECK(queue.take().empty());
}

TEST_CASE("a client hears of its topics only") {
  EventLog log("run");
  EventQueue queue(static_cast<std::uint8_t>(Topic::metrics));
  queue.push(log.add(Topic::overview, "patch", "{}"));
  CHECK(queue.take().empty());
  queue.push(log.add(Topic::metrics, "sample", "{}"));
  CHECK(queue.take().find("event: sample") != std::string::npos);
}

TEST_CASE("a patch has what changed, and restless numbers only when they are asked for") {
  const std::string before = R"({"epoch":1,"hints":{"count":1,"bytes":5},"nodes":[{"uptime":1}]})";
  const std::string later = R"({"epoch":1,"hints":{"count":1,"bytes":9},"nodes":[{"uptime":2}]})";
  CHECK(overview_patch(before, later, false).empty());
  CHECK(json::parse(overview_patch(before, later, true)) ==
        json::parse(R"({"hints":{"bytes":9},"nodes":[{"uptime":2}]})"));
  const std::string changed = R"({"epoch":2,"nodes":[{"uptime":2}]})";
  const std::string patch = overview_patch(before, changed, false);
  json patched = json::parse(before);
  patched.merge_patch(json::parse(patch));
  CHECK(patched == json::parse(changed));
}

struct Moments {
  ClusterMoment before, after;

  Moments() {
    auto state = std::make_shared<cluster::State>(three_founders());
    auto liveness = std::make_shared<cluster::LivenessView>();
    for (std::uint32_t i = 2; i <= 3; ++i) liveness->members.emplace_back().id = NodeId(i);
    before = {state, liveness, NodeId(1), 0, 5};
    after = before;
  }
  cluster::State& state() { return own(after.state); }
  cluster::LivenessView& liveness() { return own(after.liveness); }
  std::vector<std::string> kinds() const {
    std::vector<std::string> kinds;
    for (const Fact& fact : facts_between(before, after))
      kinds.push_back(fact.kind + " " + fact.node);
    return kinds;
  }

 private:
  template <class T>
  static T& own(std::shared_ptr<const T>& shared) {
    auto copy = std::make_shared<T>(*shared);
    shared = copy;
    return *copy;
  }
};

using Kinds = std::vector<std::string>;

TEST_CASE("nothing happened: no facts") { CHECK(Moments().kinds().empty()); }

TEST_CASE("a node that falls silent and comes back makes facts") {
  Moments moments;
  moments.liveness().members[0].state = cluster::swim::State::suspect;
  CHECK(moments.kinds() == Kinds{"suspect n2"});
  moments.before = moments.after;
  moments.liveness().members[0].state = cluster::swim::State::dead;
  CHECK(moments.kinds() == Kinds{"dead n2"});
  moments.before = moments.after;
  moments.liveness().members[0].state = cluster::swim::State::alive;
  CHECK(moments.kinds() == Kinds{"alive n2"});
}

TEST_CASE("members that come, go or start again make facts") {
  Moments moments;
  cluster::State& state = moments.state();
  state.members[NodeId(4)].name = "n4";
  state.members.erase(NodeId(3));
  moments.before.state = [&] {
    auto before = std::make_shared<cluster::State>(*moments.before.state);
    before->members.at(NodeId(2)).run = 7;
    return before;
  }();
  CHECK(moments.kinds() == Kinds{"restart n2", "joined n4", "left n3"});
}

TEST_CASE("new epochs, a plan's course, leaders and dropped hints make facts") {
  Moments moments;
  cluster::State& state = moments.state();
  state.audit.push_back({state.epoch + 1, "n3 got weight 2", {}});
  state.epoch += 1;
  state.change.emplace();
  moments.after.leader = NodeId(2);
  moments.after.hints_dropped = 3;
  CHECK(moments.kinds() == Kinds{"epoch ", "plan ", "leader n2", "hints "});
}

TEST_CASE("hints that other owners took are not reported as dropped") {
  kv::Statistics loop;
  loop.hints_dropped[kv::HintDrop::old].add(100);
  CHECK(take_readings({&loop}, Instant()).hints_dropped == 0);
  loop.hints_dropped[kv::HintDrop::full].add(2);
  loop.hints_dropped[kv::HintDrop::damaged].add(1);
  CHECK(take_readings({&loop}, Instant()).hints_dropped == 3);
}

}  // namespace
}  // namespace ouro::api::events_test
