#include "client/client.hpp"
#include "tests/support/catch.hpp"

#include <ouro/sdk/pager.hpp>

#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace ouro::sdk::pager_test {

TEST_CASE("a pager skips empty pages, repeats a failed one, and remembers missed nodes") {
  Pager pager;
  std::deque<int> page;
  std::vector<std::string> targets;
  const auto fetch = [&]() -> Outcome<std::deque<int>> {
    targets.push_back(pager.target("/keys"));
    if (targets.size() == 2) return Failure{Failure::Kind::not_applied, "overloaded", "retry"};
    const bool first = targets.size() == 1;
    client::Answer response;
    if (first) response.fields.emplace_back("Ouro-Missed", "n3");
    pager.advance(response, first ? "a&b" : "");
    return first ? std::deque<int>() : std::deque<int>{7};
  };
  CHECK(pager.next(page, fetch).error().code == "overloaded");
  CHECK(pager.next(page, fetch).value() == std::optional(7));
  CHECK_FALSE(pager.next(page, fetch).value().has_value());
  CHECK(targets == std::vector<std::string>{"/keys", "/keys?cursor=a%26b", "/keys?cursor=a%26b"});
  CHECK(pager.missed() == "n3");
}

}  // namespace ouro::sdk::pager_test
