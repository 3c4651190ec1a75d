// The time that a node derives from its own clock and from those of its peers.
#include "kv/model/clock_survey.hpp"

#include "tests/support/catch.hpp"

#include <map>
#include <optional>
#include <vector>

namespace ouro::kv::clock_survey_test {
namespace {

using namespace std::chrono_literals;

/// Node 0 surveys the others. Times are given as their distance from the true time.
class Surveyed {
 public:
  explicit Surveyed(std::size_t members) : errors(members, ClockOffset()) {
    std::vector<NodeId> peers;
    for (std::size_t i = 1; i < members; ++i) peers.push_back(id(i));
    survey.set_peers(peers);
  }
  static NodeId id(std::size_t index) { return NodeId(static_cast<std::uint32_t>(index + 1)); }

  void run(std::chrono::seconds time) {
    for (; time > 0s; --time) {
      now += 1s;
      survey.read_local(wall(0), now);
      for (std::size_t i = 1; i < errors.size(); ++i)
        if (errors[i]) survey.read_peer(id(i), wall(i), now, now);
      estimate = survey.estimate(now);
    }
  }
  void set_all(ClockOffset error) { errors.assign(errors.size(), error); }
  WallTime wall(std::size_t index) const { return at(*errors[index]); }
  WallTime at(ClockOffset error) const {
    const auto running = std::chrono::duration_cast<ClockOffset>(now.time_since_epoch());
    return static_cast<WallTime>((1'700'000'000s + running + error).count());
  }
  TimeSpan span() const { return estimate.span(wall(0), now); }
  WallTime commit() const { return commit_time(span(), survey.reference()); }
  bool goes_by(ClockOffset earliest, ClockOffset latest) const {
    return span().earliest == at(earliest) && span().latest == at(latest);
  }

  std::vector<std::optional<ClockOffset>> errors;  ///< Nothing: the node is down.
  Instant now{1h};
  ClockSurvey survey{id(0)};
  TimeEstimate estimate;
};

TEST_CASE("a node that has heard no peer goes by its own clock and drops nothing") {
  Surveyed t(3);
  t.errors = {0s, std::nullopt, std::nullopt};
  t.run(200s);
  CHECK(t.goes_by(0s, 0s));
  CHECK(t.span().steady == 0);
  CHECK_FALSE(t.survey.compare(t.now).majority_heard);
}

TEST_CASE("peer offsets are relative to the local clock, and end when a peer is silent") {
  Surveyed t(3);
  t.errors = {1s, 3s, -2s};
  t.run(2s);
  const std::map<NodeId, Duration> both{{Surveyed::id(1), 2s}, {Surveyed::id(2), -3s}};
  CHECK((t.survey.peer_offsets(t.now) == both));
  t.errors[2].reset();
  t.run(10s);
  const std::map<NodeId, Duration> one{{Surveyed::id(1), 2s}};
  CHECK((t.survey.peer_offsets(t.now) == one));
}

TEST_CASE("a clock within the tolerance of the others is used as it is") {
  Surveyed t(3);
  t.errors = {400ms, 0s, 0s};
  t.run(1s);
  CHECK(t.goes_by(400ms, 400ms));
}

TEST_CASE("every node follows the majority, whichever clock is wrong") {
  const ClockOffset error = GENERATE(ClockOffset(2s), ClockOffset(-50s), ClockOffset(87600h));
  const std::size_t wrong = GENERATE(0U, 1U);
  Surveyed t(3);
  t.errors[wrong] = error;
  t.run(200s);
  CHECK(t.goes_by(0s, 0s));
  CHECK(t.span().steady <= t.at(0s));
  CHECK(t.survey.compare(t.now).skews.at(Surveyed::id(wrong)) == error);
  CHECK(t.survey.compare(t.now).skews.at(Surveyed::id(2)) == 0s);
}

TEST_CASE("a wrong minority of the members does not decide among those that are heard") {
  Surveyed t(5);
  t.errors = {24h, 24h, 0s, std::nullopt, std::nullopt};
  t.run(200s);
  CHECK(t.goes_by(0s, 24h));
  CHECK(t.span().steady == t.at(0s));
}

TEST_CASE("of two clocks that contradict each other either may be right") {
  Surveyed t(2);
  t.errors[1] = 24h;
  t.run(1s);
  CHECK(t.goes_by(0s, 24h));
  t.errors[1] = -24h;
  t.run(1s);
  CHECK(t.goes_by(-24h, 0s));
}

TEST_CASE("a time is steady after two minutes, and not before") {
  Surveyed t(GENERATE(1U, 2U, 5U));
  t.run(120s);
  CHECK(t.span().steady == 0);
  t.run(10s);
  CHECK(t.span().steady == t.at(0s));
  t.set_all(24h);
  t.run(120s);
  CHECK(t.goes_by(24h, 24h));
  CHECK(t.span().steady == t.at(0s));
  t.run(10s);
  CHECK(t.span().steady == t.at(24h));
}

TEST_CASE("the steady time goes back at once with the local clock") {
  Surveyed t(3);
  t.set_all(24h);
  t.run(200s);
  t.errors[0] = 0s;
  CHECK(t.span().steady == t.at(0s));
}

TEST_CASE("nothing has expired before it has by this node's own clock") {
  Surveyed t(3);
  t.errors = {0s, 24h, 24h};
  t.run(200s);
  CHECK(t.span().steady == t.at(0s));
}

TEST_CASE("commits are dated correctly during and after every tolerated error") {
  for (const ClockOffset error : {-24h, 24h}) {
    for (const bool on_all : {false, true}) {
      CAPTURE(error.count(), on_all);
      Surveyed t(3);
      const auto check_for = [&t](std::chrono::seconds time) {
        for (; time > 0s; --time) {
          t.run(1s);
          REQUIRE(t.commit() == t.at(0s));
        }
      };
      check_for(130s);
      t.errors[0] = error;
      if (on_all) t.set_all(error);
      check_for(on_all ? 119s : 300s);
      t.set_all(0s);
      check_for(300s);
    }
  }
}

TEST_CASE("commits follow a lasting step, and any step right after a start") {
  for (const ClockOffset step : {-24h, 24h}) {
    Surveyed t(3);
    t.run(60s);
    t.set_all(step);
    for (const std::chrono::seconds time : {1s, 90s, 90s}) {
      t.run(time);
      CHECK(t.commit() == t.at(step));
    }
    t.set_all(0s);
    t.run(130s);
    CHECK(t.commit() == t.at(0s));
  }
}

TEST_CASE("commits follow a step that happened during a pause") {
  Surveyed t(3);
  t.run(130s);
  t.now += 1min;
  t.set_all(24h);
  t.run(1s);
  CHECK(t.commit() == t.at(24h));
}

TEST_CASE("two errors with an unobserved gap between them are not one steady time") {
  Surveyed t(3);
  t.set_all(24h);
  t.run(100s);
  t.errors = {24h, std::nullopt, std::nullopt};
  t.run(20s);
  t.set_all(24h);
  t.run(100s);
  CHECK(t.span().steady == 0);
}

TEST_CASE("until peers are heard again a local step may be an error or a suspend") {
  Surveyed t(3);
  t.run(1s);
  t.errors[0] = 1h;
  CHECK(t.estimate.stepped(t.wall(0), t.now));
  CHECK(t.goes_by(0s, 1h));
  SECTION("an error") {
    t.run(1s);
    CHECK(t.goes_by(0s, 0s));
  }
  SECTION("a suspend") {
    t.set_all(1h);
    t.run(1s);
    CHECK(t.goes_by(1h, 1h));
  }
}

TEST_CASE("an isolated node remembers the steady time, and believes a clock that is set right") {
  Surveyed t(3);
  t.run(200s);
  t.errors = {24h, std::nullopt, std::nullopt};
  t.run(600s);
  CHECK(t.goes_by(0s, 24h));
  t.errors[0] = 0s;
  t.run(1s);
  CHECK(t.goes_by(0s, 0s));
}

TEST_CASE("after all clocks were set back TTLs start at the old time until the new one is steady") {
  Surveyed t(GENERATE(1U, 3U));
  t.run(200s);
  t.set_all(-1h);
  t.run(120s);
  CHECK(t.goes_by(-1h, 0s));
  t.run(10s);
  CHECK(t.goes_by(-1h, -1h));
}

TEST_CASE("a majority that is set back shortens no TTL on a node that has just started") {
  Surveyed t(3);
  t.run(1s);
  t.errors = {0s, -1h, -1h};
  t.run(120s);
  CHECK(t.goes_by(-1h, 0s));
  t.run(10s);
  CHECK(t.goes_by(-1h, -1h));
}

TEST_CASE("slow replies and replies of former members do not count") {
  Surveyed t(3);
  t.errors = {0s, std::nullopt, std::nullopt};
  t.run(10s);
  t.survey.read_peer(Surveyed::id(1), t.at(0s), t.now - 3s, t.now);
  t.survey.read_peer(Surveyed::id(7), t.at(0s), t.now, t.now);
  CHECK_FALSE(t.survey.compare(t.now).majority_heard);
  t.survey.set_peers({});
  CHECK(t.survey.compare(t.now).agreed);
}

}  // namespace
}  // namespace ouro::kv::clock_survey_test
