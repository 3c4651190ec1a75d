// How the attempts of an add are paired once a counter has evicted their records.
#include "kv/model/archived_request.hpp"
#include "kv/model/corrections.hpp"
#include "tests/kv/types/typed_replica.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::kv::archived_adds_test {
namespace {

/// Two replicas that have both applied the same add, more than a minute ago.
struct Retried {
  Retried() {
    for (TypedReplica* const replica : {&a, &b}) {
      REQUIRE(replica->add(-5, {"retried"}));
      replica->now += 70 * one_second;
    }
  }

  /// Makes the replica evict that add, and returns its record.
  ArchivedRequest evict(TypedReplica& replica) {
    const std::vector<Sibling> before = replica.object.live;
    for (int i = 0; i < 10; ++i) REQUIRE(replica.add(1, {std::to_string(++requests)}));
    return evicted_requests(before, replica.object.live).at(0);
  }

  /// Merges `b` into `a`, and returns the earlier entries of `a`.
  std::vector<Sibling> pull() {
    std::vector<Sibling> before = a.object.live;
    a.pull(b);
    return before;
  }

  bool correct(const std::vector<Sibling>& before, const std::vector<RepeatedAdd>& compared = {}) {
    Replacement correction = typed_correction(before, a.object.live, {}, {a.now}, compared);
    for (Sibling& entry : correction.entries) {
      entry.dot = {a.self, ++a.counter};
      coordinate_put(a.object, a.seen, entry, correction.replaced);
    }
    return !correction.entries.empty();
  }

  TypedReplica a{1}, b{2};
  unsigned requests = 0;
};

TEST_CASE("a merge that evicts one of two attempts pairs them", "[archive]") {
  Retried t;
  t.pull();
  t.evict(t.b);
  CHECK(t.correct(t.pull()));
  CHECK(t.a.text() == "5");
}

TEST_CASE("two archived attempts are paired once, and only within the window", "[archive]") {
  Retried t;
  const ArchivedRequest mine = t.evict(t.a);
  ArchivedRequest theirs = t.evict(t.b);
  CHECK_FALSE(t.correct(t.pull()));
  const std::vector<RepeatedAdd> compared{repeated_add(mine, theirs).value()};
  CHECK(t.correct({}, compared));
  CHECK(t.a.text() == "15");
  CHECK_FALSE(t.correct({}, compared));

  CHECK_FALSE(repeated_add(mine, mine).has_value());
  theirs.time += retry_window_seconds + 1;
  CHECK((!repeated_add(mine, theirs) && !repeated_add(theirs, mine)));
}

TEST_CASE("a counter has a gap only after it has skipped versions", "[archive]") {
  Retried t;
  t.evict(t.b);
  CHECK(has_record_gap(t.pull(), t.a.object.live));
  t.b.now += 70 * one_second;
  REQUIRE(t.b.add(1, {"next"}));
  CHECK_FALSE(has_record_gap(t.pull(), t.a.object.live));
}

TEST_CASE("only a busy key with concurrent entries needs an archive", "[archive]") {
  Retried t;
  t.pull();
  CHECK(requests_to_look_up(t.a.object.live).empty());
  t.evict(t.b);
  CHECK(requests_to_look_up(t.b.object.live).empty());
  t.pull();
  CHECK(requests_to_look_up(t.a.object.live).size() == 11);
}

TEST_CASE("an archived amount must match the content of its request", "[archive]") {
  Retried t;
  ArchivedRequest record = t.evict(t.a);
  const Result<ArchivedRequest> decoded = decode_archived(encode_archived(record));
  CHECK((decoded && decoded->amount == -5));
  record.amount = 5;
  CHECK_FALSE(decode_archived(encode_archived(record)).has_value());
}

}  // namespace
}  // namespace ouro::kv::archived_adds_test
