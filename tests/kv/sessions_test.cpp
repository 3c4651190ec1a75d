#include "kv/model/sessions.hpp"

#include "kv/model/retries.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/types/share.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::kv::sessions_test {
namespace {

constexpr std::uint64_t second = 1'000'000;
constexpr std::uint64_t start = 1'700'000'000 * second;

Sibling tagged(Dot dot, SessionTag tag) {
  Sibling made = sibling(dot);
  made.idempotency_key = std::to_string(tag.session) + "." + std::to_string(tag.birth);
  made.tag = tag;
  made.stamp = {tag.birth << 10};
  return made;
}

/// One key, each write of which replaces all that is there.
struct Key {
  void write(Sibling value, const Retention& retention = {start}) {
    Inherited inherited = inherit(live, live_dots(Object{live, {}}), retention);
    value.dot = dot(n0, ++counter);
    value.receipts = std::move(inherited.receipts);
    value.horizon = inherited.horizon;
    live = {value};
  }
  void write(SessionTag tag, const Retention& retention = {start}) {
    write(tagged({}, tag), retention);
  }
  /// By `count` sessions that write once each.
  void crowd(std::uint64_t count, bool retry = false, const Retention& retention = {start}) {
    for (std::uint64_t i = 0; i < count; ++i)
      write(SessionTag{1000 + counter, start + 1000 + counter, retry}, retention);
  }

  bool knows(SessionTag tag, std::uint64_t now = start) const {
    return find_earlier(live, tagged({}, tag), now).has_value();
  }
  bool rejects(SessionTag tag) const {
    return reject_birth(tag.birth, birth_floor(live, tag.session), {start, start}).has_value();
  }

  std::vector<Sibling> live;
  std::uint64_t counter = 0;
};

TEST_CASE("only a key of the exact form names a session", "[sessions]") {
  CHECK(parse_session_key("o1.00000000000000ff.1700000000000001") == SessionTag{255, start + 1});
  CHECK(parse_session_key("o1.ffffffffffffffff.9999999999999999") == SessionTag{~0ULL, birth_max});
  for (const char* const opaque :
       {"", "o1.", "o1.00000000000000ff", "o1.00000000000000ff.", "o1.00000000000000ff.0",
        "o1.00000000000000ff.01", "o1.00000000000000FF.1", "o1.ff.1", "o2.00000000000000ff.1",
        "o1.00000000000000ff.1.2", "o1.00000000000000ff.-1", "o1.00000000000000ff-1",
        "o1.00000000000000ff.10000000000000000"}) {
    CAPTURE(opaque);
    CHECK(parse_session_key(opaque) == SessionTag());
  }
}

TEST_CASE("a session needs one record, which rejects its earlier requests", "[sessions]") {
  Key key;
  for (std::uint64_t i = 1; i <= 1000; ++i) key.write(SessionTag{i % 16, start + i});
  CHECK(key.live[0].receipts.size() == 16);
  CHECK(key.live[0].horizon == 0);
  CHECK(key.knows({990 % 16, start + 990}));
  CHECK_FALSE(key.knows({5, start + 5}));
  CHECK(key.rejects({5, start + 5}));
  CHECK_FALSE(key.rejects({99, start + 5}));
}

TEST_CASE("the lowest births are evicted, and the horizon rejects them", "[sessions]") {
  Key key;
  key.write(SessionTag{1, start + 9000});
  key.write(SessionTag{2, start + 2});
  key.crowd(receipts_max);
  CHECK(key.knows({1, start + 9000}));
  CHECK_FALSE(key.knows({2, start + 2}));
  CHECK(key.live[0].horizon == start + 2);
  CHECK(key.rejects({2, start + 2}));
  CHECK_FALSE(key.rejects({3, start + 3}));

  key.write(sibling({}), {start + 61 * second});
  CHECK(key.live[0].receipts.size() == receipts_least);
  for (std::uint64_t i = 2; i < 2 + receipts_max; ++i) {
    const SessionTag tag{1000 + i, start + 1000 + i};
    CHECK((key.knows(tag) || key.rejects(tag)));
  }
}

TEST_CASE("sessions and opaque keys do not evict each other", "[sessions]") {
  Key key;
  Sibling opaque = tagged({}, {1, start});
  opaque.tag = {};
  key.write(opaque);
  key.crowd(2 * receipts_max);
  CHECK(find_earlier(key.live, opaque, start));
}

TEST_CASE("the record of a retry stays until the node has synchronized with all", "[sessions]") {
  Key key;
  const SessionTag retry{1, start + 1, true};
  key.write(retry);
  key.crowd(2 * receipts_max, false, {start + 600 * second});
  CHECK(key.knows(retry));
  SECTION("and is then evicted") {
    key.crowd(1, false, {start + 600 * second, start + second});
    CHECK_FALSE(key.knows(retry));
    CHECK(key.rejects(retry));
  }
  SECTION("or until there are too many") {
    key.crowd(pinned_receipts_max + receipts_max, true);
    CHECK(key.live[0].receipts.size() == pinned_receipts_max + receipts_max);
    CHECK_FALSE(key.knows(retry));
    CHECK(key.rejects(retry));
  }
}

TEST_CASE("a birth must be near the time, or near a horizon that is ahead", "[sessions]") {
  const TimeSpan now{start, start};
  CHECK_FALSE(reject_birth(start - birth_age_max, {}, now));
  CHECK(reject_birth(start - birth_age_max - 1, {}, now) == start);
  CHECK_FALSE(reject_birth(start + birth_lead_max, {}, now));
  CHECK(reject_birth(start + birth_lead_max + 1, {}, now) == start);
  const BirthFloor ahead{1, start + 3600 * second};
  const std::uint64_t offered = reject_birth(start, ahead, now).value_or(0);
  CHECK(offered > ahead.horizon);
  CHECK_FALSE(reject_birth(offered, ahead, now));
}

TEST_CASE("what an expired value leaves keeps its horizon, and its records do not lapse",
          "[sessions]") {
  Key key;
  key.crowd(receipts_max + 10);
  const SessionTag last = key.live[0].tag;
  const std::uint64_t horizon = key.live[0].horizon;
  key.live[0].expires = start + second;
  Object object{key.live, {}};
  REQUIRE(drop_expired(object, cluster::Conflicts::siblings, start + second) == 1);
  key.live = object.live;
  CHECK((horizon != 0 && key.live[0].horizon == horizon));
  CHECK(key.knows(last, start + 2 * remains_time));
  key.write(sibling({}), {start + 2 * remains_time});
  CHECK(key.knows(last, start + 2 * remains_time));
}

TEST_CASE("late records keep a horizon, and no record that is accounted for", "[sessions]") {
  Sibling replaced = tagged(dot(n0, 1), {1, start + 5});
  replaced.horizon = start + 3;
  Sibling live = sibling(dot(n1, 1));
  const auto late = [&](const Retention& retention = {start}) {
    return late_records({live}, {replaced}, retention).value_or(LateRecords()).entry;
  };
  CHECK((late().horizon == start + 3 && late().receipts.size() == 1));
  CHECK(late({start + 2 * remains_time}).receipts.size() == 1);
  CHECK_FALSE(late({start + 2 * remains_time, start + 2 * remains_time}).removed);
  live = tagged(live.dot, {1, start + 6});
  CHECK((late().horizon == start + 3 && late().receipts.empty()));
  live = sibling(live.dot);
  live.horizon = start + 5;
  CHECK_FALSE(late().removed);
  replaced.tag.retry = true;
  CHECK(late().receipts.size() == 1);
}

TEST_CASE("a cancelled attempt leaves the records that only it had", "[sessions]") {
  const SessionTag earlier{1, start + 1}, twice{2, start + 2};
  Sibling first = tagged(dot(n0, 2), twice);
  first.receipts = {receipt_of(tagged(dot(n0, 1), earlier))};
  Sibling next = tagged(dot(n1, 2), {3, start + 3});
  next.receipts = {receipt_of(tagged(dot(n1, 1), twice))};
  Key key{{first, next}};
  const DotSet attempts = replaced_attempts(key.live, start);
  REQUIRE(attempts == DotSet{first.dot});
  cancel_attempts(key.live, attempts, dot(n2, 1), {start});
  CHECK(dots_of(key.live) == std::vector{next.dot, dot(n2, 1)});
  CHECK(shown(key.live, cluster::Conflicts::siblings, start).size() == 1);
  CHECK(key.knows(earlier));
}

TEST_CASE("the bytes of a record with sessions are fixed for ever", "[sessions]") {
  Sibling value = sibling(dot(n0, 2), "v");
  value.idempotency_key = "k";
  value.tag = {0x0807060504030201, 300, true};
  value.horizon = 7;
  value.receipts = {{1, 2, dot(n0, 1), 3, {4, 9}}};
  const SharedBytes record = joined(encode_record(Object{{value}, {}}));
  using namespace std::string_view_literals;
  CHECK(record.view().front() == 5);
  CHECK(record.view().substr(5) ==
        "\x44\x01\x0a\x01\x02"                                  // size, entries, dot
        "\0\0\0\0\0\0\0\0\0\0"                                  // stamp, lead, kind
        "\x07\xac\x02\x01\x02\x03\x04\x05\x06\x07\x08\x01"      // horizon, tag
        "\0\0\0\x01k\x01\0"                                     // expiry to value size, rest
        "\0\x01\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\0\0\0"  // one receipt
        "\x0a\x01\x01\x09\x04\0\0\0\0\0\0\0\0"                  // its dot and tag
        "v"sv);
  const Result<Object> read = decode_record(record);
  REQUIRE(read);
  CHECK((read->live[0].tag == value.tag && read->live[0].horizon == 7));
  CHECK(read->live[0].receipts == value.receipts);
}

TEST_CASE("the bytes of a counter's entry with sessions are fixed for ever", "[sessions]") {
  CounterEntry entry;
  entry.recent = {{1, 2, {3, 4}, 5, 6, false, {7, 8, true}}};
  entry.horizon = 9;
  const std::string bytes = encode_counter_entry(entry);
  using namespace std::string_view_literals;
  CHECK(bytes ==
        "\0\0\x01\x01\0\0\0\0\0\0\0\x06\0\0\0"  // no share or floor; request, time
        "\x06\x02\x03\x04\x0a\0"                // flags, slot, sequence, amount
        "\x07\0\0\0\0\0\0\0\x07"                // session, birth
        "\0\x08"sv);                            // none repeated; horizon
  const CounterEntry read = decode_counter_entry(bytes).value_or(CounterEntry());
  REQUIRE(read.recent.size() == 1);
  CHECK((read.recent[0].tag == entry.recent[0].tag && read.horizon == 9));
}

}  // namespace
}  // namespace ouro::kv::sessions_test
