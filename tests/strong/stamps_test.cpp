// Commit stamps: the parts up to a resolved stamp are a consistent state, whatever the clocks do.
#include "tests/strong/history_bucket.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::stamps_test {

using namespace fake;
using namespace std::chrono_literals;

Events resolve(HistoryBucket& bucket, unsigned shard) {
  return got<Events>(bucket.start(shard, PollCall{.after = FeedPosition(), .resolve = 0}));
}

TEST_CASE("an open prepare holds the resolved stamp back, also after an election", "[history]") {
  HistoryBucket bucket(2);
  bucket.delays = requests_to<ResolveCall>(1);
  bucket.start(txn_of({put_op(bucket.key_in(0), "1"), put_op(bucket.key_in(1), "1")}));
  const Stamp stamp = resolve(bucket, 0).groups.at(0).stamp;
  bucket.change_leader(1);
  bucket.pass(1s);
  bucket.put(bucket.key_in(1, 1), "later");
  CHECK(resolve(bucket, 1).resolved < stamp);
  bucket.delays = nullptr;
  bucket.pass(1s);
  const Events events = resolve(bucket, 1);
  CHECK(events.groups.at(1).stamp == stamp);
  CHECK(events.resolved > events.groups[0].stamp);
}

TEST_CASE("a shard that was only read dates its next write after the reader", "[history]") {
  HistoryBucket bucket(2);
  bucket.around.wall_error = 10s;
  bucket.put(bucket.key_in(0), "ahead");
  bucket.around.wall_error = {};
  bucket.start(txn_of({put_op(bucket.key_in(0), "1"), get_op(bucket.key_in(1))}));
  bucket.change_leader(1);
  bucket.put(bucket.key_in(1), "2");
  CHECK(bucket.position(1).clock > bucket.position(0).clock);
}

TEST_CASE("an idle leader ticks once a second for a poll that asks", "[history]") {
  HistoryBucket bucket;
  const Stamp first = resolve(bucket, 0).resolved;
  CHECK(first == bucket.wall());
  const Awaited next =
      bucket.start(0, PollCall{.after = FeedPosition(), .wait_ms = 4000, .resolve = first});
  bucket.advance(950ms);
  CHECK(state_of(next) == "waiting");
  bucket.advance(100ms);
  CHECK(got<Events>(next).resolved == first + 1'000'000);
}

TEST_CASE("a clock that stays far ahead is reset, and at once if the lead comes back",
          "[history]") {
  HistoryBucket bucket(2);
  const Txn both = txn_of({put_op(bucket.key_in(0), "1"), put_op(bucket.key_in(1), "1")});
  bucket.around.wall_error = 24h;
  bucket.start(both);
  bucket.around.wall_error = {};
  const FeedPosition ahead = bucket.position();
  bucket.pass({});
  bucket.pass(1min);
  bucket.change_leader(1);  // which waits longer than shard 0
  bucket.pass({});
  CHECK(bucket.status().clock_lead > clock_lead_max);
  CHECK(state_of(bucket.poll(ahead)) == "ok");
  bucket.pass(61s);
  CHECK(state_of(bucket.poll(ahead)) == "cursor_too_old");
  bucket.start(both);
  bucket.pass({});
  CHECK(bucket.status(0).clock_lead == 0);
  bucket.pass(1min);
  CHECK(bucket.status(1).clock_lead == 0);
  const Stamp since = bucket.wall();
  bucket.start(both);
  CHECK(got<Events>(bucket.poll(got<Events>(bucket.seek(since)).position)).groups.size() == 1);
}

TEST_CASE("a parent that has reset its clock reports that no marker leads to its child",
          "[history]") {
  HistoryBucket bucket;
  bucket.around.wall_error = 24h;
  bucket.put("k", "1");
  bucket.around.wall_error = {};
  bucket.grow();
  bucket.finish();
  bucket.pass(1min);
  bucket.change_leader(1);  // which waits longer than shard 0
  bucket.pass({});
  bucket.pass(61s);
  const Stamp since = bucket.status(0).oldest;
  CHECK(got<Events>(bucket.seek(since, 1)).unborn);
  CHECK(got<Events>(bucket.seek(since, 0)).past_markers);
}

/// Copies the logs of a bank piece by piece, and checks each state that they offer.
class BankFollower {
 public:
  BankFollower() : shards_{{0, Shard()}, {1, Shard()}} {}

  void step(HistoryBucket& bucket) {
    for (auto& [number, shard] : shards_) {
      if (shard.poll && state_of(shard.poll) == "waiting") continue;
      if (shard.poll && state_of(shard.poll) == "ok") take(shard, got<Events>(shard.poll));
      shard.poll = bucket.post(
          number, PollCall{.after = shard.position, .values = true, .old = true, .resolve = 0}, 1s);
    }
    Stamp resolved = shards_.at(0).resolved;
    for (const auto& [number, shard] : shards_) resolved = std::min(resolved, shard.resolved);
    for (; !unresolved_.empty() && unresolved_.begin()->first <= resolved;
         unresolved_.erase(unresolved_.begin()))
      replay(unresolved_.begin()->second);
  }

  [[nodiscard]] const std::map<std::string, int>& balances() const { return balances_; }

 private:
  struct Shard {
    Stamp resolved = 0;
    FeedPosition position{};
    Awaited poll{};
  };

  static int number_in(const EventValue& value) {
    return std::stoi(std::string(value.bytes.view()));
  }

  void take(Shard& shard, const Events& events) {
    for (const EventGroup& group : events.groups) {
      REQUIRE(group.stamp > shard.resolved);
      for (const KeyEvent& event : group.events) {
        if (event.is_marker())
          shards_[static_cast<unsigned>(event.etag)].resolved = group.stamp;
        else
          unresolved_[group.stamp].push_back(event);
      }
    }
    shard.position = events.position;
    shard.resolved = std::max(shard.resolved, events.resolved);
  }

  void replay(const std::vector<KeyEvent>& events) {
    int difference = 0;
    for (const KeyEvent& event : events) {
      const int before = event.old ? number_in(event.old->value) : 0,
                after = number_in(event.value.value());
      REQUIRE(balances_[event.key] == before);
      balances_[event.key] = after;
      difference += after - before;
    }
    REQUIRE(difference == 0);
  }

  std::map<unsigned, Shard> shards_;
  std::map<Stamp, std::vector<KeyEvent>> unresolved_;
  std::map<std::string, int> balances_;
};

TEST_CASE("a bank is whole at every resolved stamp, under skew, elections and a doubling",
          "[history]") {
  for (const std::uint64_t seed : Seeds(20)) {
    CAPTURE(seed);
    SeededRandom random(seed);
    HistoryBucket bucket(2);
    BankFollower follower;
    const auto account = [&random] { return "account-" + std::to_string(random.below(12)); };
    for (int round = 1; round <= 200; ++round) {
      const auto shard = static_cast<unsigned>(random.below(bucket.around.bucket.count()));
      if (round == 60) bucket.grow();
      if (random.below(2) == 0)
        bucket.post(txn_of({add_op(account(), round), add_op(account(), -round)}));
      if (random.below(25) == 0) bucket.change_leader(shard, random.below(3));
      if (random.below(40) == 0) bucket.lose(random);
      bucket.faults(shard).cold = random.below(2) == 0;
      for (auto steps = random.below(80); steps > 0 && bucket.step(&random); --steps)
        bucket.around.wall_error = std::chrono::milliseconds(random.below(3000));
      follower.step(bucket);
      bucket.tick();
    }
    REQUIRE(bucket.grown());
    for (int second = 0; second < 15; ++second) {
      bucket.advance(1s);
      follower.step(bucket);
    }
    REQUIRE(!follower.balances().empty());
    for (const auto& [key, balance] : follower.balances())
      CHECK(bucket.read(key) == std::to_string(balance));
  }
}

}  // namespace ouro::strong::stamps_test
