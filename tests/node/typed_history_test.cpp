// The checker of documents, counters and sets rejects what the guarantees exclude, and no more.
#include "tests/node/typed_history.hpp"

#include "sim/clock.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node::typed_history_test {
namespace {

using Ack = TypedHistory::Ack;
using Attempts = std::vector<TypedHistory::Attempt>;
using Parts = TypedHistory::Parts;
using Read = TypedHistory::Read;
using Type = cluster::BucketType;
using Write = TypedHistory::Write;

Attempts::value_type during(int began, int ended, Ack ack = Ack::majority) {
  return {Instant(std::chrono::seconds(began)), Instant(std::chrono::seconds(ended)), ack};
}

Write stores(Parts parts, Attempts attempts) {
  return {std::move(parts), {}, false, std::move(attempts)};
}
Write adds(std::size_t index, Attempts attempts) {
  return stores(TypedHistory::increment(index), std::move(attempts));
}
Write removes(const std::string& part, Attempts attempts) {
  return {{}, {part}, false, std::move(attempts)};
}
Write deletes(Attempts attempts) { return {{}, {}, true, std::move(attempts)}; }

TypedHistory history_of(Type type, std::vector<Write> writes, int ttl = 0) {
  return {type, "key", std::chrono::seconds(ttl), std::move(writes)};
}

Read final_parts(Parts parts) {
  return {during(30, 31, Ack::minority), std::move(parts), "", {}, true};
}
Read final_sum(std::string sum) {
  return {during(30, 31, Ack::minority), {}, std::move(sum), {}, true};
}
Read sum_at(int time, std::string sum, Ack ack) {
  return {during(time, time + 1, ack), {}, std::move(sum)};
}

std::string violations(const TypedHistory& history, const Read& read) {
  sim::Scheduler scheduler(1);
  const sim::SimClock clock(scheduler, sim::outside);
  CheckLog log(clock);
  history.verify(read, log);
  std::string text;
  for (const std::string& violation : log.violations()) text += violation;
  return text;
}

bool allows(const TypedHistory& history, const Read& read) {
  return violations(history, read).empty();
}

TEST_CASE("a counter's history allows exactly the acknowledged and indeterminate increments") {
  const auto history = history_of(
      Type::counter, {adds(0, {during(1, 2, Ack::minority)}), adds(1, {during(3, 4, Ack::unknown)}),
                      adds(2, {during(5, 6, Ack::rejected)})});
  for (int sum = -1; sum < 70; ++sum) {
    CAPTURE(sum);
    CHECK(allows(history, final_sum(std::to_string(sum))) == (sum == 1 || sum == 5));
  }
  CHECK_FALSE(allows(history, final_sum("")));
  CHECK_FALSE(allows(history, final_sum("1x")));
}

TEST_CASE("a counter's history rejects a retry that counts twice, unless clocks were wrong") {
  const auto history =
      history_of(Type::counter, {adds(0, {during(1, 2, Ack::unknown), during(3, 4)})});
  CHECK(allows(history, final_sum("1")));
  CHECK_FALSE(allows(history, final_sum("2")));
  CHECK_FALSE(allows(history, sum_at(10, "2", Ack::minority)));
  Read read = final_sum("2");
  read.clocks_right = false;
  CHECK(allows(history, read));
  read.sum = "3";
  CHECK_FALSE(allows(history, read));
}

TEST_CASE("a counter's history demands that a delete removes earlier increments and no later one") {
  auto history = history_of(Type::counter, {adds(0, {during(1, 2)}), deletes({during(3, 6)}),
                                            adds(2, {during(4, 5)}), adds(3, {during(7, 8)})});
  CHECK(allows(history, final_sum("64")));
  CHECK(allows(history, final_sum("80")));
  CHECK_FALSE(allows(history, final_sum("65")));
  CHECK_FALSE(allows(history, final_sum("16")));
  CHECK_FALSE(allows(history, sum_at(10, "65", Ack::majority)));
  CHECK(allows(history, sum_at(10, "1", Ack::minority)));

  SECTION("a retry of the delete on a majority spares later increments") {
    history.writes[1].attempts.push_back(during(9, 10));
    CHECK_FALSE(allows(history, final_sum("")));
  }
  SECTION("a retry on a minority may find no record") {
    history.writes[1].attempts.push_back(during(9, 10, Ack::minority));
    CHECK(allows(history, final_sum("")));
  }
  SECTION("a delete on a minority may miss increments") {
    history.writes[1].attempts[0].ack = Ack::minority;
    CHECK(allows(history, final_sum("65")));
  }
  SECTION("a rejected delete removes nothing") {
    history.writes[1].attempts[0].ack = Ack::rejected;
    CHECK_FALSE(allows(history, final_sum("80")));
  }
}

TEST_CASE("a counter's history holds a strict read to what an earlier one returned") {
  auto history = history_of(Type::counter, {adds(0, {during(1, 2, Ack::unknown)})});
  CHECK(allows(history, sum_at(10, "", Ack::strict)));
  history.strict_reads.push_back(sum_at(5, "1", Ack::strict));
  CHECK_FALSE(allows(history, sum_at(10, "", Ack::strict)));
  CHECK(allows(history, sum_at(10, "", Ack::majority)));
}

TEST_CASE("a typed history demands expiry after the TTL and forbids it before") {
  const auto history =
      history_of(Type::counter, {adds(0, {during(1, 2)}), adds(1, {during(8, 9)})}, 10);
  CHECK_FALSE(allows(history, sum_at(5, "", Ack::majority)));
  CHECK(allows(history, sum_at(12, "", Ack::majority)));  // the second inherits the expiry
  CHECK_FALSE(allows(history, sum_at(15, "5", Ack::majority)));
  CHECK(allows(history, final_sum("")));
  CHECK_FALSE(allows(history, final_sum("4")));
}

TEST_CASE("a document's history rejects a lost, a stale and a revived field") {
  const auto history = history_of(
      Type::document, {stores({{"a", "v0"}}, {during(1, 2)}), stores({{"b", "v1"}}, {during(1, 2)}),
                       stores({{"a", "v2"}}, {during(3, 4)}), removes("b", {during(5, 6)}),
                       stores({{"c", "v4"}}, {during(7, 8, Ack::minority)})});
  CHECK(allows(history, final_parts({{"a", "v2"}, {"c", "v4"}})));
  CHECK_FALSE(allows(history, final_parts({{"a", "v2"}})));
  CHECK_FALSE(allows(history, final_parts({{"c", "v4"}})));
  CHECK_FALSE(allows(history, final_parts({{"a", "v0"}, {"c", "v4"}})));
  CHECK_FALSE(allows(history, final_parts({{"a", "v2"}, {"b", "v1"}, {"c", "v4"}})));
  CHECK_FALSE(allows(history, final_parts({{"a", "v9"}, {"c", "v4"}})));
}

TEST_CASE("a document's history lets no second attempt of a patch restore a field") {
  auto history = history_of(Type::document, {stores({{"a", "v0"}}, {during(1, 2), during(5, 6)}),
                                             removes("a", {during(3, 4)})});
  CHECK_FALSE(allows(history, final_parts({{"a", "v0"}})));
  history.writes[0].attempts[1].ack = Ack::minority;
  CHECK_FALSE(allows(history, final_parts({{"a", "v0"}})));
  CHECK(allows(history, final_parts({})));
}

TEST_CASE("a document's history rejects half of a patch") {
  const auto history =
      history_of(Type::document, {stores({{"a", "v0"}, {"b", "v0"}}, {during(1, 2, Ack::unknown)}),
                                  deletes({during(3, 4, Ack::unknown)})});
  CHECK(allows(history, final_parts({})));
  CHECK(allows(history, final_parts({{"a", "v0"}, {"b", "v0"}})));
  CHECK_FALSE(allows(history, final_parts({{"a", "v0"}})));
}

TEST_CASE("a set's history rejects a lost and a revived member") {
  auto history = history_of(
      Type::set, {stores({{"a", ""}, {"b", ""}}, {during(1, 2), during(5, 6, Ack::minority)}),
                  removes("a", {during(3, 4)})});
  CHECK(allows(history, final_parts({{"b", ""}})));
  CHECK_FALSE(allows(history, final_parts({})));
  CHECK_FALSE(allows(history, final_parts({{"a", ""}, {"b", ""}})));

  history.writes[0].attempts.pop_back();
  history.writes.push_back(stores({{"a", ""}}, {during(7, 8, Ack::minority)}));
  CHECK(allows(history, final_parts({{"a", ""}, {"b", ""}})));
  CHECK_FALSE(allows(history, final_parts({{"b", ""}})));
  Read one = final_parts({{"b", ""}});
  one.only = "b";
  CHECK(allows(history, one));
}

TEST_CASE("a typed history prints the key's writes with a violation") {
  const auto history = history_of(Type::counter, {adds(0, {during(1, 2)})});
  const std::string text = violations(history, final_sum(""));
  CHECK(text.contains("#0 +1 [through 0, 1000 ms to 2000 ms, majority]"));
}

Write renews(Parts parts, bool permanent, Attempts attempts) {
  return {std::move(parts), {}, false, std::move(attempts), true, permanent};
}

TEST_CASE("a document's history requires the expiry of the latest renewal") {
  const auto history = history_of(
      Type::document,
      {stores({{"a", "v0"}}, {during(1, 2)}), renews({{"b", "v1"}}, true, {during(3, 4)}),
       stores({{"c", "v2"}}, {during(5, 6)})},
      10);
  const Parts all{{"a", "v0"}, {"b", "v1"}, {"c", "v2"}};
  CHECK(allows(history, final_parts(all)));
  for (const auto& field : all) {
    Parts others = all;
    others.erase(field.first);
    CHECK_FALSE(allows(history, final_parts(others)));
  }
  Read backup = final_parts(all);
  backup.permanent = {"a", "b", "c"};
  CHECK(allows(history, backup));
  backup.permanent = {"b", "c"};
  CHECK_FALSE(allows(history, backup));
}

TEST_CASE("a document's history lets a renewal undo no concurrent write") {
  const auto after = [](Write change, int renewal) {
    return history_of(Type::document, {stores({{"a", "v0"}}, {during(1, 2)}), std::move(change),
                                       renews({}, false, {during(renewal, renewal + 2)})});
  };
  const Read old = final_parts({{"a", "v0"}});
  CHECK_FALSE(allows(after(removes("a", {during(3, 5)}), 4), old));
  CHECK(allows(after(removes("a", {during(3, 5)}), 4), final_parts({})));
  CHECK_FALSE(allows(after(removes("a", {during(3, 5)}), 6), old));
  CHECK_FALSE(allows(after(stores({{"a", "v1"}}, {during(3, 5)}), 4), old));
}

}  // namespace
}  // namespace ouro::node::typed_history_test
