#include "api/data/kv_terms.hpp"

#include "tests/support/catch.hpp"

namespace kv_terms_test {

using namespace ouro;
using namespace ouro::api;

namespace {

constexpr unsigned three = 3;

std::string code_of(const std::vector<std::pair<std::string, std::string>>& query) {
  const Checked<KvTerms> terms = read_terms(query, three);
  REQUIRE(!terms.has_value());
  return terms.error().detail;
}

}  // namespace

TEST_CASE("without a query the bucket decides and five seconds are allowed") {
  const Checked<KvTerms> terms = read_terms({}, three);
  REQUIRE(terms.has_value());
  CHECK(!terms->r);
  CHECK(!terms->w);
  CHECK(terms->timeout == std::chrono::seconds(5));
}

TEST_CASE("quorums are named by number or by preset, and the number wins") {
  const Checked<KvTerms> terms =
      read_terms({{"consistency", "all"}, {"r", "1"}, {"timeout", "60000"}}, three);
  REQUIRE(terms.has_value());
  CHECK(*terms->r == 1);
  CHECK(*terms->w == 3);
  CHECK(terms->timeout == std::chrono::seconds(60));
  CHECK(*read_terms({{"consistency", "quorum"}}, three)->r == 2);
  CHECK(*read_terms({{"consistency", "one"}}, three)->w == 1);
  CHECK(!read_terms({{"consistency", "quorum"}}, three)->pr);
}

TEST_CASE("strict counts primaries, and wants a majority of them") {
  const Checked<KvTerms> strict = read_terms({{"consistency", "strict"}}, three);
  REQUIRE(strict.has_value());
  CHECK(*strict->r == 2);
  CHECK(*strict->pr == 2);
  CHECK(*strict->pw == 2);
  CHECK(*read_terms({{"r", "3"}, {"consistency", "strict"}}, three)->pr == 2);
  CHECK(code_of({{"r", "1"}, {"consistency", "strict"}})
            .find("consistency=strict requires a majority") == 0);
}

TEST_CASE("a write may say how durable it must be, and who may stand in") {
  const Checked<KvTerms> terms = read_terms({{"durability", "os"}, {"sloppy", "false"}}, three);
  REQUIRE(terms.has_value());
  CHECK(terms->durability == cluster::Durability::os);
  CHECK(terms->sloppy == false);
}

TEST_CASE("a parameter that is out of range is named") {
  CHECK(code_of({{"r", "0"}}).find("r must be a number from 1 to 3") == 0);
  CHECK(code_of({{"w", "4"}}).find("w must be a number from 1 to 3") == 0);
  CHECK(code_of({{"timeout", "60001"}}).find("timeout must be") == 0);
  CHECK(code_of({{"timeout", "0"}}).find("timeout must be") == 0);
  CHECK(code_of({{"pr", "4"}}).find("pr must be a number from 0 to 3") == 0);
  CHECK(code_of({{"durability", "tape"}}).find("durability must be") == 0);
  CHECK(code_of({{"sloppy", "1"}}).find("sloppy must be") == 0);
  CHECK(code_of({{"consistency", "most"}}).find("consistency must be") == 0);
}

}  // namespace kv_terms_test
