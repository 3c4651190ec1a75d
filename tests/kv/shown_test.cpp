#include "kv/model/shown.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>

namespace ouro::kv::shown_test {
namespace {

using cluster::Conflicts;

Sibling stamped(Dot dot, std::uint64_t stamp, std::string value = "value") {
  Sibling made = sibling(dot, std::move(value));
  made.stamp = {stamp};
  return made;
}

std::vector<Dot> dots(const std::vector<const Sibling*>& values) {
  std::vector<Dot> dots;
  for (const Sibling* value : values) dots.push_back(value->dot);
  return dots;
}

const Dot a = dot(n0, 1), b = dot(n1, 1), c = dot(n2, 1);

TEST_CASE("siblings are shown with the latest first") {
  const std::vector<Sibling> live{stamped(a, 5), stamped(b, 9), stamped(c, 7)};
  CHECK(dots(shown(live, Conflicts::siblings, 0)) == std::vector<Dot>{b, c, a});
}

TEST_CASE("where the last writer wins one value is shown, whole") {
  const std::vector<Sibling> live{stamped(a, 5), stamped(b, 9), stamped(c, 7)};
  CHECK(dots(shown(live, Conflicts::lww, 0)) == std::vector<Dot>{b});
}

TEST_CASE("of writes with one stamp the same wins wherever and in whatever order they came",
          "[S-03]") {
  std::vector<Dot> order{a, b, c};
  do {
    std::vector<Sibling> live;
    for (const Dot& dot : order) live.push_back(stamped(dot, 5));
    CHECK(dots(shown(live, Conflicts::lww, 0)) == std::vector<Dot>{c});
  } while (std::ranges::next_permutation(order).found);
}

TEST_CASE("a value is not shown from the microsecond on at which it expires") {
  std::vector<Sibling> live{stamped(a, 5), stamped(b, 9)};
  live[1].expires = 100;
  CHECK(dots(shown(live, Conflicts::siblings, 99)) == std::vector<Dot>{b, a});
  CHECK(dots(shown(live, Conflicts::siblings, 100)) == std::vector<Dot>{a});
}

TEST_CASE("what lost against a value does not come back when that expires") {
  Object object;
  object.live = {stamped(a, 5), stamped(b, 9)};
  object.live[1].expires = 100;
  CHECK(dots(shown(object.live, Conflicts::lww, 99)) == std::vector<Dot>{b});
  CHECK(shown(object.live, Conflicts::lww, 100).empty());
  CHECK(drop_expired(object, Conflicts::lww, 99) == 0);
  CHECK(drop_expired(object, Conflicts::lww, 100) == 2);
  CHECK(object.live.empty());
}

TEST_CASE("a sibling stays when another expires") {
  Object object;
  object.live = {stamped(a, 5), stamped(b, 9)};
  object.live[1].expires = 100;
  CHECK(drop_expired(object, Conflicts::siblings, 100) == 1);
  CHECK(dots_of(object.live) == std::vector<Dot>{a});
}

TEST_CASE("a write that a retry carried out twice is shown once, as its first") {
  std::vector<Sibling> live{stamped(a, 9), stamped(b, 5), stamped(c, 7)};
  live[0].idempotency_key = live[1].idempotency_key = "order-1";
  CHECK(dots(shown(live, Conflicts::siblings, 0)) == std::vector<Dot>{c, b});
  SECTION("but another write that took the same key is not hidden") {
    live[0].value = SharedBytes(std::string("other"));
    CHECK(shown(live, Conflicts::siblings, 0).size() == 3);
  }
}

}  // namespace
}  // namespace ouro::kv::shown_test
