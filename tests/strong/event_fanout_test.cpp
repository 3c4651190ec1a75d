// The distribution of events to readers, and the leader's side of waiting requests.
#include "strong/model/event_fanout.hpp"

#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

#include <deque>

namespace ouro::strong::event_fanout_test {

using namespace fake;
using namespace std::chrono_literals;

/// One group for each key.
Events events_after(std::uint64_t count, const std::vector<std::string>& keys) {
  Events events;
  for (const std::string& key : keys) events.groups.push_back({++count, {{key, 1}}});
  events.position.count = count;
  return events;
}

/// A bucket of one shard whose head is at 10.
struct Stage {
  explicit Stage(std::size_t buffer_bytes = 1 << 20) : fanout(1, buffer_bytes) {
    fanout.restart(0, {0, 10});
  }

  EventFanout::Reader& add(const std::string& prefix, std::uint64_t count = 10) {
    readers.push_back(
        {prefix, {{0, {0, count}}}, [this, prefix] { woken.append("<").append(prefix) += '>'; }});
    fanout.add(readers.back());
    return readers.back();
  }
  bool append(const std::vector<std::string>& keys) {
    return fanout.append(0, events_after(fanout.head(0)->count, keys));
  }
  std::string read(EventFanout::Reader& reader) {
    const Events events = fanout.read(reader.places[0], reader.prefix);
    fanout.advance(reader.places[0], events.position);
    std::string keys;
    for (const EventGroup& group : events.groups) keys += group.events.at(0).key + " ";
    return keys;
  }

  EventFanout fanout;
  std::deque<EventFanout::Reader> readers;
  std::string woken;
};

TEST_CASE("an event wakes the readers of its key's prefixes and no others") {
  Stage stage;
  for (const char* prefix : {"a", "aa", "ab", "aba", "abc", "abcd", "b", "\xff"}) stage.add(prefix);
  CHECK(!stage.append({"c", "0"}));
  CHECK(stage.woken.empty());
  stage.add("", 12);
  CHECK(stage.append({"abc"}));
  CHECK(stage.woken == "<abc><ab><a><>");
}

TEST_CASE("an idle reader moves with the head, and stops before its first event") {
  Stage stage;
  EventFanout::Reader& reader = stage.add("a");
  stage.append({"x", "y"});
  CHECK(stage.fanout.position(reader.places[0]).count == 12);
  stage.append({"x", "a1", "y", "a2"});
  stage.append({"a3", "z"});
  CHECK(stage.fanout.position(reader.places[0]).count == 13);
  CHECK(stage.woken == "<a>");
  CHECK(stage.read(reader) == "a1 a2 a3 ");
  CHECK(stage.fanout.position(reader.places[0]).count == 18);
}

TEST_CASE("a reader ahead of the head skips what it has seen") {
  Stage stage;
  EventFanout::Reader& reader = stage.add("a", 13);
  stage.append({"a1"});
  CHECK(stage.woken.empty());
  stage.append({"a2", "a3", "a4"});
  CHECK(stage.read(reader) == "a4 ");
}

TEST_CASE("a slow reader falls out of the buffer, and a fast one never does") {
  Stage stage(1);
  EventFanout::Reader &slow = stage.add("a"), &fast = stage.add("a");
  stage.append({"a1", "a2"});
  CHECK(stage.read(fast) == "a1 a2 ");
  stage.append({"a3"});
  CHECK(stage.read(fast) == "a3 ");
  CHECK(stage.fanout.gap(slow.places[0]) == 2);
  stage.fanout.advance(slow.places[0], {0, 12});
  CHECK(stage.read(slow) == "a3 ");
}

TEST_CASE("the buffer is extended backwards only by events that reach it") {
  Stage stage;
  EventFanout::Reader& reader = stage.add("a", 7);
  stage.append({"a11"});
  stage.fanout.backfill(0, {0, 7}, events_after(7, {"a8", "a9"}));
  CHECK(stage.fanout.gap(reader.places[0]) == 3);
  stage.fanout.backfill(0, {0, 7}, events_after(7, {"a8", "b9", "a10", "a11", "a12"}));
  CHECK(stage.read(reader) == "a8 a10 a11 ");
}

TEST_CASE("a restart leaves readers where they were") {
  Stage stage;
  EventFanout::Reader& reader = stage.add("a");
  stage.append({"x"});
  SECTION("in the same era") { stage.fanout.restart(0, {0, 20}); }
  SECTION("in a later era") { stage.fanout.restart(0, {1, 0}); }
  CHECK(stage.woken == "<a>");
  CHECK(stage.fanout.position(reader.places[0]).count == 11);
  CHECK(stage.fanout.gap(reader.places[0]) > 0);
}

TEST_CASE("only the leader can serve a position whose clock differs from the buffer's") {
  Stage stage;
  Events events = events_after(10, {"a"});
  events.groups[0].previous_clock = 100;
  events.groups[0].clock = events.position.clock = 110;
  stage.fanout.append(0, events);
  const auto gap_at = [&stage](std::uint64_t count, Stamp clock) {
    stage.readers.push_back({"", {{.position = {0, count, clock}, .unverified = true}}, [] {}});
    stage.fanout.add(stage.readers.back());
    return stage.fanout.gap(stage.readers.back().places[0]);
  };
  CHECK(gap_at(10, 100) == 0);
  CHECK(gap_at(11, 110) == 0);
  CHECK(gap_at(10, 0) == 0);
  CHECK(gap_at(10, 99) > 0);
  CHECK(gap_at(11, 109) > 0);
  CHECK(gap_at(12, 120) > 0);
}

TEST_CASE("a reader is resolved up to its slowest shard, once it has read its events") {
  Stage stage;
  stage.fanout.restart(1, {});
  EventFanout::Reader reader{"a", {{0, {0, 10}}, {1, {}}}, [] {}};
  stage.fanout.add(reader);
  Events events = events_after(10, {"a"});
  events.resolved = 50;
  stage.fanout.append(0, events);
  stage.fanout.append(1, {.resolved = 40});
  CHECK(stage.fanout.resolved(reader) == 0);
  stage.fanout.advance(reader.places[0], events.position);
  CHECK(stage.fanout.resolved(reader) == 40);
  stage.fanout.append(1, {.resolved = 60});
  CHECK(stage.fanout.resolved(reader) == 50);
  stage.fanout.remove(reader);
}

TEST_CASE("a deposed leader does not report that nothing has happened") {
  FakeBucket bucket(1, true);
  const PollCall poll{got<Events>(bucket.start(0, PollCall{})).position, "", 100};
  bucket.depose(0, 0);
  const Awaited stale = bucket.start_at_deposed(0, poll), current = bucket.start(0, poll);
  bucket.advance(1s);
  CHECK(state_of(stale) == "waiting");
  CHECK(state_of(current) == "ok");
}

TEST_CASE("parked polls do not use the memory that admits writes") {
  FakeBucket bucket(1, true);
  const PollCall poll{got<Events>(bucket.start(0, PollCall{})).position, std::string(1 << 20, 'p'),
                      1000};
  for (int i = 0; i < 40; ++i) CHECK(state_of(bucket.start(0, poll)) == "waiting");
  CHECK(state_of(bucket.start(txn_of({put_op("a", "1")}))) == "ok");
}

}  // namespace ouro::strong::event_fanout_test
