#include "kv/feed/agreement.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

namespace agreement_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

using Keys = std::vector<std::string>;
const Dot first = dot(n0, 1), second = dot(n0, 2), third = dot(n1, 1);

ArcNews news(DotSet seen, std::vector<ChangedKey> keys, DotSet others = {}) {
  ArcNews news;
  news.seen = std::move(seen);
  news.others = std::move(others);
  news.keys = std::move(keys);
  return news;
}

}  // namespace

TEST_CASE("dots are counted over sets") {
  const std::vector<DotSet> sets{{first, second}, {second, third}, {second}};
  CHECK(in_at_least(sets, 1) == DotSet{first, second, third});
  CHECK(in_at_least(sets, 2) == DotSet{second});
  CHECK(in_at_least(sets, 3) == DotSet{second});
  CHECK(in_at_least(std::vector<DotSet>{{first}, {first, third}, {third}}, 2) ==
        DotSet{first, third});
  CHECK(in_at_least(std::vector<DotSet>{{first}}, 2).empty());
}

TEST_CASE("a change is told once a majority has it") {
  const ArcNews one = news({first, second}, {{"a", {first}}, {"b", {second}}});
  const ArcNews two = news({second}, {{"b", {second}}});
  const Agreed agreed = agree(std::vector{one, two}, 2);
  CHECK(agreed.keys == Keys{"b"});
  CHECK(agreed.told == DotSet{second});
  CHECK(agreed.lost.empty());
}

TEST_CASE("writes to other keys count as told and tell nothing") {
  const ArcNews other = news({first, second}, {{"b", {second}}}, {first});
  const Agreed agreed = agree(std::vector{other, other}, 2);
  CHECK(agreed.keys == Keys{"b"});
  CHECK(agreed.told == DotSet{first, second});
}

TEST_CASE("one replica's log is enough to name a change that all have") {
  const ArcNews named = news({first}, {{"a", {first}}});
  const ArcNews trimmed = news({first}, {});
  CHECK(agree(std::vector{trimmed, named}, 2).keys == Keys{"a"});
  const Agreed lost = agree(std::vector{trimmed, trimmed}, 2);
  CHECK(lost.keys.empty());
  CHECK(lost.told.empty());
  CHECK(lost.lost == DotSet{first});
}

}  // namespace agreement_test
