#include "kv/model/retries.hpp"

#include "kv/model/merge.hpp"
#include "kv/model/read_quorum.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/scan/wanted_keys.hpp"
#include "kv/storage/expiry.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

namespace ouro::kv::retries_test {
namespace {

Sibling named(Dot dot, std::string key, std::string value = "value") {
  Sibling made = sibling(dot, std::move(value));
  made.idempotency_key = std::move(key);
  return made;
}

std::optional<EarlierWrite> found(const std::vector<Sibling>& live, const Sibling& value) {
  return find_earlier(live, value, 0);
}

std::vector<Receipt> receipts_for(const std::vector<Sibling>& live, const DotSet& covered,
                                  std::uint64_t now) {
  return inherit(live, covered, {now}).receipts;
}

const Dot a = dot(n0, 1), b = dot(n0, 2), c = dot(n1, 1);

TEST_CASE("a retry finds its own write by the idempotency key") {
  const std::vector<Sibling> live{named(a, "order-1"), named(c, "order-2")};
  const auto earlier = found(live, named(b, "order-2"));
  REQUIRE(earlier);
  CHECK(earlier->dot == c);
  CHECK(earlier->same);
  CHECK_FALSE(found(live, named(b, "order-3")));
}

TEST_CASE("late records suppress other attempts as the write that stands behind them would") {
  const Sibling replaced = named(a, "order-1");
  Sibling again = named(c, "order-1");
  again.stamp = Stamp{replaced.stamp.packed + 1};
  again.receipts = receipts_for({named(dot(n1, 9), "order-0")}, DotSet{dot(n1, 9)}, 0);
  const auto suppressed = [&](const std::vector<Sibling>& live) {
    const std::optional<LateRecords> late = late_records(live, {replaced}, {});
    std::vector<Sibling> all = live;
    all.insert(all.end(), {late.value().entry, again});
    return replaced_attempts(all, 0).contains(c);
  };
  CHECK(suppressed({}));
  // It may have replaced that value in turn, and must not leave the key empty.
  CHECK_FALSE(suppressed({sibling(b)}));
  again.receipts.clear();
  CHECK(suppressed({sibling(b)}));
}

TEST_CASE("records that have lapsed are not kept late") {
  const Sibling replaced = named(a, "order-1");
  const std::uint64_t end = date_of(replaced) + remains_time;
  CHECK(late_records({}, {replaced}, {end - 1}).value().entry.expires == end);
  CHECK_FALSE(late_records({}, {replaced}, {end}));
}

TEST_CASE("writes without an idempotency key are never taken for each other") {
  CHECK_FALSE(found({sibling(a)}, sibling(b)));
}

TEST_CASE("the same key with other content is another write") {
  CHECK_FALSE(found({named(a, "order-1")}, named(b, "order-1", "other"))->same);
  Sibling typed = named(b, "order-1");
  typed.content_type = "text/html";
  CHECK_FALSE(found({named(a, "order-1")}, typed)->same);
}

TEST_CASE("a delete is known by its idempotency key, and taken for no write") {
  Sibling gone = named(a, "order-1", "");
  gone.removed = true;
  Sibling again = named(b, "order-1", "");
  CHECK_FALSE(found({gone}, again)->same);
  again.removed = true;
  CHECK(found({gone}, again)->same);
  Sibling next = sibling(c);
  next.receipts = receipts_for({gone}, DotSet{a}, 0);
  CHECK(found({next}, again)->same);
}

TEST_CASE("a write is known by its receipt when another has taken its place") {
  Sibling next = named(b, "order-2");
  next.receipts = receipts_for({named(a, "order-1")}, DotSet{a}, 0);
  Sibling last = sibling(c);
  last.receipts = receipts_for({next}, DotSet{b}, 0);
  CHECK(found({last}, named(dot(n1, 9), "order-1"))->dot == a);
  CHECK(found({last}, named(dot(n1, 9), "order-2"))->dot == b);
  CHECK_FALSE(found({last}, named(dot(n1, 9), "order-1", "other"))->same);
}

TEST_CASE("only what a write came after leaves it receipts") {
  const std::vector<Sibling> live{named(a, "order-1"), named(c, "order-2")};
  const std::vector<Receipt> receipts = receipts_for(live, DotSet{c}, 0);
  REQUIRE(receipts.size() == 1);
  CHECK(receipts[0].dot == c);
}

/// What is left of a key after so many keyed writes, one after the other.
std::vector<Sibling> written(int times, std::uint64_t microseconds_apart) {
  std::vector<Sibling> live;
  for (int i = 1; i <= times; ++i) {
    const std::uint64_t now = i * microseconds_apart;
    Sibling next = named(dot(n0, i), "order-" + std::to_string(i));
    next.stamp = {now << 10};
    next.receipts = receipts_for(live, live_dots(Object{live, {}}), now);
    live = {next};
  }
  return live;
}

bool known(const std::vector<Sibling>& live, int number) {
  return found(live, named(dot(n1, 99), "order-" + std::to_string(number))).has_value();
}

TEST_CASE("the latest receipts are kept, however old they are") {
  const std::vector<Sibling> live = written(20, 3'600'000'000);
  CHECK(live[0].receipts.size() == receipts_least);
  CHECK(known(live, 12));
  CHECK_FALSE(known(live, 11));
}

TEST_CASE("a key that is written to all the time knows the writes of the last minute") {
  const std::vector<Sibling> live = written(200, 1'000'000);
  CHECK(known(live, 141));
  CHECK_FALSE(known(live, 130));
  CHECK(written(1000, 1000)[0].receipts.size() == receipts_max);
}

TEST_CASE("siblings that have receipts in common leave each once") {
  Sibling one = sibling(b), other = sibling(c);
  one.receipts = other.receipts = receipts_for({named(a, "order-1")}, DotSet{a}, 0);
  CHECK(receipts_for({one, other}, DotSet{b, c}, 0) == one.receipts);
}

TEST_CASE("a value is replaced where another attempt at its write was") {
  Sibling next = sibling(c);
  next.stamp = {1};
  next.receipts = receipts_for({named(b, "order-1")}, DotSet{b}, 0);
  CHECK(replaced_attempts({named(a, "order-1"), next}) == DotSet{a});
  CHECK(replaced_attempts({named(a, "order-2"), next}).empty());
  CHECK(replaced_attempts({named(a, "order-1", "other"), next}).empty());
  next.removed = true;
  next.expires = 100;
  CHECK(replaced_attempts({named(a, "order-1"), next}) == DotSet{a});
}

TEST_CASE("who tries again when a delete's receipts have expired writes anew") {
  Sibling gone = sibling(c, ""), late = named(a, "order-1");
  gone.removed = true;
  gone.expires = 100;
  gone.receipts = receipts_for({named(b, "order-1")}, DotSet{b}, 0);
  late.stamp = {100 << 10};
  CHECK(replaced_attempts({late, gone}).empty());
  CHECK(find_earlier({gone}, late, 99));
  CHECK_FALSE(find_earlier({gone}, late, 100));
  SECTION("also behind a later value, which still tells that the first attempt was replaced") {
    Sibling next = sibling(dot(n1, 2));
    next.stamp = late.stamp;
    next.receipts = receipts_for({gone}, DotSet{c}, 100);
    CHECK_FALSE(find_earlier({next}, late, 100));
    CHECK(replaced_attempts({named(a, "order-1"), next}) == DotSet{a});
  }
}

TEST_CASE("of two values that each came after another attempt at the other the later one stays") {
  Sibling one = named(a, "order-1"), two = named(c, "order-2");
  one.receipts = receipts_for({named(b, "order-2")}, DotSet{b}, 0);
  two.receipts = receipts_for({named(b, "order-1")}, DotSet{b}, 0);
  two.stamp = {1};
  CHECK(replaced_attempts({one, two}) == DotSet{a});
  CHECK(hidden_attempts({one, two}).empty());
}

TEST_CASE("an attempt that was applied after its retry had been replaced is not shown") {
  Sibling late = named(a, "order-1"), next = sibling(c);
  late.receipts = receipts_for({named(dot(n1, 9), "order-0")}, DotSet{dot(n1, 9)}, 0);
  late.stamp = {next.stamp.packed + 1};
  late.expires = 100;
  next.receipts = receipts_for({named(b, "order-1")}, DotSet{b}, 0);
  for (const auto conflicts : {cluster::Conflicts::siblings, cluster::Conflicts::lww}) {
    Object object{{late, next}, {}};
    CHECK(shown(object.live, conflicts, 0) == std::vector<const Sibling*>{&object.live.back()});
    CHECK(page_key("key", object, false, false).live.size() == 1);
    CHECK(drop_expired(object, conflicts, 100) == 1);
  }
}

/// A value that expires at 100, and came after another.
Object short_lived() {
  Sibling value = named(b, "order-2");
  value.expires = 100;
  value.receipts = receipts_for({named(a, "order-1")}, DotSet{a}, 0);
  return {{value}, {}};
}

Object ended(cluster::Conflicts conflicts = cluster::Conflicts::siblings) {
  Object object = short_lived();
  REQUIRE(drop_expired(object, conflicts, 100) == 1);
  return object;
}

TEST_CASE("a value whose time is over leaves its receipts, and nothing to be shown") {
  for (const auto conflicts : {cluster::Conflicts::siblings, cluster::Conflicts::lww}) {
    Object object = ended(conflicts);
    CHECK(shown(object.live, conflicts, 0).empty());
    CHECK(object.live.at(0).value.empty());
    CHECK(find_earlier(object.live, named(c, "order-1"), 100).value().dot == a);
    CHECK(find_earlier(object.live, named(c, "order-2"), 100).value().same);
    CHECK_FALSE(find_earlier(object.live, named(c, "order-2"), remains_time));
    CHECK(drop_expired(object, conflicts, 2 * remains_time) == 0);
  }
}

TEST_CASE("remains take the place of their value, and never the other way round") {
  DotSet seen{a, b};
  Object here = short_lived();
  CHECK(merge(here, seen, frame_of(ended(), seen, {})).object_changed);
  CHECK_FALSE(merge(here, seen, frame_of(short_lived(), seen, {})).object_changed);
  CHECK(here.live.at(0).removed);
}

TEST_CASE("a reader who meets a value and its remains is shown nothing") {
  ReadQuorum read({{n0, true, false}, {n1, true, false}}, 2);
  read.add_data(n0, short_lived(), DotSet{a, b});
  read.add_digest(n1, digest(ended()), DotSet{a, b});
  REQUIRE(read.state() == ReadState::need_data);
  read.add_data(n1, ended(), DotSet{a, b});
  CHECK(shown(read.answer().live, cluster::Conflicts::siblings, 0).empty());
}

TEST_CASE("the horizon goes back with the steady time") {
  ExpiryHorizon horizon;
  horizon.advance(1000 * remains_time);
  CHECK(horizon.reached(2 * remains_time));
  horizon.advance(remains_time);
  CHECK_FALSE(horizon.reached(2 * remains_time));
  CHECK(horizon.reached(1));
  horizon.advance(0);
  CHECK_FALSE(horizon.reached(1));
}

TEST_CASE("compactions keep receipts until all members were heard after their time") {
  for (const Object& object : {short_lived(), ended()}) {
    std::string record;
    for (const SharedBytes& piece : encode_record(object)) record.append(piece.view());
    ExpiryHorizon horizon;
    horizon.advance(1000 * remains_time);
    horizon.heard_all(remains_time - 1);
    CHECK_FALSE(horizon.passed(data_key({1, "b", 1, "k"}), record));
    horizon.heard_all(remains_time);
    CHECK(horizon.passed(data_key({1, "b", 1, "k"}), record));
  }
}

/// What compaction makes of `object` at a steady time, while no sync barrier completes.
Object compacted(const Object& object, WallTime steady) {
  std::string record;
  for (const SharedBytes& piece : encode_record(object)) record.append(piece.view());
  ExpiryHorizon horizon;
  horizon.advance(steady);
  const engine::TableSpec table = data_tables(&horizon).at(data_table);
  REQUIRE_FALSE(table.may_drop("key", record));
  const Result<Object> left =
      decode_record(SharedBytes(table.shrink("key", record).value_or(record)));
  REQUIRE(left);
  return *left;
}

TEST_CASE("compaction reduces an expired value to its idempotency records", "[expiry]") {
  Object object = short_lived();
  object.live.front().value = SharedBytes(std::string(4096, 'x'));
  const Sibling written = object.live.front();
  SECTION("alone") {}
  SECTION("with a residual context") { object.rest.add(c); }
  SECTION("beside the records of a delete") { object.live.push_back(as_deleted(named(c, "gone"))); }
  const WallTime due = ExpiryHorizon::delay + written.expires;
  CHECK(digest(compacted(object, 0)) == digest(object));
  CHECK(digest(compacted(object, due - 1)) == digest(object));

  const Object left = compacted(object, due);
  CHECK(left.live.front().value.size() == 0);
  CHECK(left.rest == object.rest);
  const auto retried = found(left.live, written);
  CHECK((retried && retried->same && retried->dot == b));
  CHECK(found(left.live, named(c, "order-1")));
  drop_expired(object, cluster::Conflicts::lww, due);
  CHECK(digest(left) == digest(object));
}

TEST_CASE("compaction keeps an expired value that may hide another", "[expiry]") {
  Object object = short_lived();
  object.live.front().value = SharedBytes(std::string(4096, 'x'));
  object.live.push_back(sibling(c));
  for (const WallTime expiry : {WallTime{0}, 2 * remains_time}) {
    object.live.back().expires = expiry;
    CHECK(digest(compacted(object, remains_time)) == digest(object));
  }
}

}  // namespace
}  // namespace ouro::kv::retries_test
