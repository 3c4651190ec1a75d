#include "kv/scan/set_rows.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/scan/page_wire.hpp"
#include "kv/scan/set_terms.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/must.hpp"

#include <string>
#include <vector>

namespace ouro::kv::set_rows_test {
namespace {

using Sets = std::vector<SetCandidate>;

std::string start_of(std::string_view set) { return member_key(set, {}); }

TEST_CASE("only the smallest row of a set shows that the set exists", "[types]") {
  const Sets rows{{member_key("a", "1"), true},
                  {member_key("a", "2"), false},
                  {member_key("b", "1"), false},
                  {member_key("b", "2"), true},
                  {"not a member", true}};
  const SetCandidates found = group_by_set(SetRows(), rows, "", false);
  const Sets expected{{start_of("a"), true}, {start_of("b"), false}};
  CHECK(found.sets == expected);
  CHECK(found.end.empty());
}

TEST_CASE("a scan of set names continues at the boundary of a set", "[types]") {
  const Sets rows{{member_key("a", "1"), true}};
  CHECK(group_by_set(SetRows(), rows, member_key("b", "secret"), false).end == start_of("b"));
  CHECK(group_by_set(SetRows(), rows, member_key("a", "secret"), false).end ==
        prefix_end(start_of("a")));
}

TEST_CASE("a reverse scan does not trust the set in which it stopped", "[types]") {
  const Sets rows{{member_key("a", "5"), true}, {member_key("b", "1"), true}};
  const SetCandidates found = group_by_set(SetRows(), rows, member_key("a", "5"), true);
  const Sets expected{{start_of("b"), true}, {start_of("a"), false}};
  CHECK(found.sets == expected);
  CHECK(found.end == start_of("a"));
}

TEST_CASE("zero bytes in a token or in another bucket's key do not end a set's name", "[types]") {
  const SetRows layout = SetRows::in_data("b", 0);
  const std::string row = data_key({0, "b", 0, member_key("set", "member")});
  CHECK(layout.key_of(layout.set_of(row)) == start_of("set"));
  CHECK(layout.set_of(data_key({0, "c", 0, member_key("set", "member")})).empty());
  CHECK(layout.set_of("short").empty());
}

TEST_CASE("a forged cursor cannot point into a set", "[types]") {
  List request;
  request.bucket = "b";
  const ListCursor by_key{true, 1, member_key("set", "guess")};
  CHECK(stored_position(request, by_key) == start_of("set"));
  const ListCursor by_token{false, 1, data_key({7, "b", 1, member_key("set", "guess")})};
  CHECK(stored_position(request, by_token) == data_key({7, "b", 1, start_of("set")}));
}

TEST_CASE("a look request is longer only if it asks for records", "[types]") {
  LookOrder order{1, 4, 3, 0, {"key"}};
  const Message plain = encode(order);
  order.records = true;
  const Message typed = encode(order);
  CHECK(typed.meta.size() == plain.meta.size() + 1);
  CHECK(must(decode<LookOrder>(typed)).records);
  CHECK_FALSE(must(decode<LookOrder>(plain)).records);
}

}  // namespace
}  // namespace ouro::kv::set_rows_test
