// The policy of a trigger against models of a handler, in simulated time.
#include "cli/tables/delivery_policy.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <span>

namespace delivery_policy_test {

using namespace ouro;
using namespace ouro::cli;
using namespace std::chrono_literals;
using enum HandlerFailure;
using Numbers = std::vector<int>;
using Time = std::chrono::milliseconds;

/// One shard. A record's number is its index, and its key is that character of `keys`.
struct Shard {
  std::string keys;
  std::function<HandlerFailure(const Numbers&, Time)> handler;
  std::optional<unsigned> retries = 2;
  std::size_t batch = 100;
  int record_bytes = 10;

  std::optional<DeliveryPolicy> policy{};
  HandlerHealth health{};
  Time now{};
  std::size_t read = 0;
  std::vector<Numbers> requests{};
  Numbers passed{};  // accepted or stored, in that order
  std::set<int> letters{};

  /// Continues from the checkpoint, with nothing else remembered.
  void restart() {
    if (policy && !policy->pending().empty()) read = policy->pending().front().at("n");
    policy.emplace(batch, retries);
    health = {};
  }

  /// True if all records are passed before `end`.
  bool run_until(Time end) {
    if (!policy) restart();
    while (now < end) {
      while (read < keys.size() && policy->wants_records()) read_page();
      if (policy->pending().empty()) return true;
      send();
    }
    return false;
  }

  void read_page() {
    std::vector<nlohmann::json> page;
    for (; page.size() < batch && read < keys.size(); ++read)
      page.push_back(
          {{"n", read}, {"dynamodb", {{"Keys", keys[read]}, {"SizeBytes", record_bytes}}}});
    policy->append(page);
  }

  void send() {
    const DeliveryTime sent(now += 1ms);
    DeliveryPolicy::Attempt attempt{.request = policy->next(health, sent), .health = health};
    Numbers& numbers = requests.emplace_back();
    for (const auto& each : policy->pending().subspan(attempt.request.first, attempt.request.count))
      numbers.push_back(each.at("n"));
    const HandlerFailure failure = handler(numbers, now);
    std::size_t handled = failure == none ? numbers.size() : 0;
    while (failure == named && handler({numbers.at(handled)}, now) == none) ++handled;
    attempt.outcome = {handled, "", failure};
    attempt.ended = DeliveryTime(now += 5ms);
    health.note(attempt.outcome, sent, attempt.ended);
    const DeliveryPolicy::Verdict verdict = policy->record(attempt);
    passed.append_range(std::span(numbers).first(verdict.dead_letter ? numbers.size() : handled));
    if (!verdict.dead_letter) {
      now += verdict.pause;
      return;
    }
    letters.insert(numbers.at(0));
    policy->skip();
  }

  /// Whether each record was first passed after all earlier ones of its key.
  bool is_complete_and_in_order() const {
    std::set<int> seen;
    std::map<char, int> latest;
    for (const int number : passed) {
      if (!seen.insert(number).second) continue;
      int& previous = latest[keys.at(number)];
      if (number < std::exchange(previous, number)) return false;
    }
    return seen.size() == keys.size();
  }
};

bool has(const Numbers& numbers, int number) { return std::ranges::count(numbers, number) > 0; }

auto fails_at(int bad, HandlerFailure failure) {
  return [=](const Numbers& numbers, Time) { return has(numbers, bad) ? failure : none; };
}

std::string cycle(std::string_view keys, std::size_t size) {
  std::string text;
  while (text.size() < size) text += keys[text.size() % keys.size()];
  return text;
}

TEST_CASE("a trigger probes with the oldest record of another key, also from a later page") {
  Shard shard{.keys = "aabbcc", .handler = fails_at(0, no_response), .batch = 1};
  REQUIRE(shard.run_until(15s));
  CHECK(shard.requests == std::vector<Numbers>{{0}, {2}, {0}, {3}, {0}, {4}, {0}, {1}, {5}});
  CHECK(shard.letters == std::set{0});
  CHECK(shard.now > 2 * DeliveryPolicy::counted_retry_interval);
}

TEST_CASE("a trigger passes one bad record of a backlog within 15 seconds") {
  for (const HandlerFailure failure : {no_response, rejected, named})
    for (const int bad : {0, 37, 99}) {
      Shard shard{cycle("abcdefg", 150), fails_at(bad, failure)};
      CHECK(shard.run_until(15s));
      CHECK(shard.letters == std::set{bad});
    }
}

TEST_CASE("a trigger sends a named record alone, without searching for it") {
  for (const int bad : {0, 10}) {
    Shard shard{cycle("abcdefg", 100), fails_at(bad, named), 0};
    REQUIRE(shard.run_until(15s));
    CHECK(shard.letters == std::set{bad});
    REQUIRE(shard.requests.size() == 3);
    CHECK(shard.requests[1] == Numbers{bad});
  }
}

TEST_CASE("a trigger without retries halves a batch, and sends nothing past a bad record") {
  Shard shard{"abcd", fails_at(1, rejected), std::nullopt};
  CHECK_FALSE(shard.run_until(10min));
  CHECK(shard.passed == Numbers{0});
}

TEST_CASE("a trigger keeps a halved batch size, and grows it by one") {
  Shard shard{cycle("a", 100), [](const Numbers& numbers, Time) {
                return numbers.size() > 13 ? no_response : none;
              }};
  REQUIRE(shard.run_until(1min));
  Numbers sizes;
  for (const Numbers& each : shard.requests) sizes.push_back(static_cast<int>(each.size()));
  sizes.resize(10);
  CHECK(sizes == Numbers{100, 100, 50, 25, 12, 13, 14, 14, 7, 8});
}

TEST_CASE("a trigger neither halves nor gives up while its handler is unavailable") {
  Shard shard{"abc", fails_at(0, unavailable), 0};
  CHECK_FALSE(shard.run_until(10min));
  CHECK(shard.requests.back() == Numbers{0, 1, 2});
}

TEST_CASE("with one key, only a rejection counts without evidence, after a minute") {
  Shard rejecting{"aaaa", fails_at(1, rejected)};
  CHECK_FALSE(rejecting.run_until(60s));
  CHECK(rejecting.run_until(65s));
  CHECK(rejecting.passed == Numbers{0, 1, 2, 3});

  Shard crashing{"aaaa", fails_at(1, no_response), 0};
  CHECK_FALSE(crashing.run_until(10min));
  crashing.health.accepted = DeliveryTime(crashing.now);  // in another shard
  CHECK(crashing.run_until(11min));
  CHECK(crashing.letters == std::set{1});
}

TEST_CASE("a trigger ignores evidence that is older than a crash in another shard") {
  Shard shard{"a", fails_at(0, no_response), 0};
  CHECK_FALSE(shard.run_until(1min));
  shard.health.note({1}, DeliveryTime(shard.now - 2ms), DeliveryTime(shard.now));
  shard.health.note({0, "", no_response}, {}, DeliveryTime(shard.now - 1ms));
  CHECK_FALSE(shard.run_until(2min));
}

TEST_CASE("the minute of rejections begins again after an outage") {
  Shard shard{"a", [](const Numbers&, Time now) {
                if (now > 5min + 30s) return none;
                return now > 10s && now < 5min ? unavailable : rejected;
              }};
  CHECK(shard.run_until(10min));
  CHECK(shard.letters.empty());
}

TEST_CASE("a trigger holds a bounded number of records and bytes in search of a probe") {
  Shard small{cycle("a", 5000), fails_at(0, no_response)}, large = small;
  large.record_bytes = 10'000;
  CHECK_FALSE((small.run_until(2s) || large.run_until(2s)));
  CHECK(small.read == DeliveryPolicy::lookahead_records);
  CHECK(large.read == 500);
}

TEST_CASE("exactly the bad records become letters, in order, through an outage and restarts") {
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const auto pick = [&](std::vector<HandlerFailure> all) {
      return all[random.below(all.size())];
    };
    const HandlerFailure of_bad = pick({no_response, rejected, named});
    const HandlerFailure of_outage = pick({unavailable, no_response, rejected});
    // A bad record that gets no response crashes the handler, which then restarts.
    const Time restart(of_bad == no_response ? random.below(15'000) : 0);
    const Time begin(random.below(2) * random.below(5000));
    const Time end = begin + Time(random.below(of_outage == rejected ? 59'000 : 600'000));

    Shard shard{.keys = "", .handler = nullptr, .batch = 1 + random.below(30)};
    const std::uint64_t key_count = 1 + random.below(6);
    std::set<int> bad;
    for (int number = 0; number < 40; ++number) {
      shard.keys += static_cast<char>('a' + random.below(key_count));
      if (random.one_in(15)) bad.insert(number);
    }
    if (of_bad == no_response) shard.keys += cycle("z", 60);  // it needs evidence

    Time up{};
    shard.handler = [&](const Numbers& numbers, Time now) {
      if (now >= begin && now < end) return of_outage;
      if (now < up) return no_response;
      if (std::ranges::none_of(numbers, [&](int each) { return bad.contains(each); })) return none;
      up = now + restart;
      return of_bad;
    };
    for (std::uint64_t restarts = random.below(3); restarts > 0; --restarts)
      if (!shard.run_until(shard.now + Time(random.below(4000)))) shard.restart();
    REQUIRE(shard.run_until(10h));
    CHECK(shard.letters == bad);
    CHECK(shard.is_complete_and_in_order());
  }
}

}  // namespace delivery_policy_test
