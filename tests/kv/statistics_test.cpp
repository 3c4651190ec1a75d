#include "kv/flow/statistics_list.hpp"

#include "tests/support/catch.hpp"

#include <cstddef>
#include <memory>
#include <set>
#include <string>

namespace ouro::kv::statistics_test {
namespace {

template <class Member>
std::size_t size_of(Member Statistics::*) {
  return sizeof(Member);
}

TEST_CASE("every statistic has a name, and only one") {
  std::set<std::string> names;
  std::size_t size = 0, count = 0;
  for_each_statistic([&](const char* name, const char* help, auto member, auto...) {
    names.insert(name);
    size += size_of(member);
    ++count;
    CHECK(std::string(help).ends_with('.'));
  });
  CHECK(names.size() == count);
  CHECK(size == sizeof(Statistics));
}

TEST_CASE("statistics by label are counted apart") {
  const auto statistics = std::make_unique<Statistics>();
  statistics->operations[Operation::put][Ended::timeout].add();
  CHECK(statistics->operations[Operation::put][Ended::timeout].value() == 1);
  CHECK(statistics->operations[Operation::put][Ended::ok].value() == 0);
  CHECK(statistics->operations[Operation::get][Ended::timeout].value() == 0);
}

}  // namespace
}  // namespace ouro::kv::statistics_test
