#include "api/data/kv_terms.hpp"

#include "kv/request.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/fixed_metadata.hpp"

namespace kv_terms_test {

using namespace ouro;
using namespace ouro::api;

namespace {

Checked<KvTerms> parse(const std::vector<std::pair<std::string, std::string>>& query) {
  cluster::Settings settings;
  settings.cluster = 1;
  for (std::uint32_t i = 1; i <= 3; ++i)
    settings.nodes.push_back({NodeId(i), "n" + std::to_string(i), "h", 1, 2, "", 1});
  return read_terms(query, cluster::first_view(settings), "b", NodeId(1));
}

std::string code_of(const std::vector<std::pair<std::string, std::string>>& query) {
  const Checked<KvTerms> terms = parse(query);
  REQUIRE(!terms.has_value());
  return terms.error().detail;
}

}  // namespace

TEST_CASE("without a query the bucket decides and five seconds are allowed") {
  const Checked<KvTerms> terms = parse({});
  REQUIRE(terms.has_value());
  CHECK(!terms->r);
  CHECK(!terms->w);
  CHECK(terms->timeout == std::chrono::seconds(5));
}

TEST_CASE("quorums are named by number or by preset, and the number wins") {
  const Checked<KvTerms> terms = parse({{"consistency", "all"}, {"r", "1"}, {"timeout", "60000"}});
  REQUIRE(terms.has_value());
  CHECK(*terms->r == 1);
  CHECK(*terms->w == kv::all_of_each);
  CHECK(terms->timeout == std::chrono::seconds(60));
  CHECK(*parse({{"consistency", "quorum"}})->r == kv::majority_of_each);
  CHECK(*parse({{"consistency", "one"}})->w == 1);
  CHECK(!parse({{"consistency", "quorum"}})->pr);
}

TEST_CASE("strict counts primaries, and wants a majority of them") {
  const Checked<KvTerms> strict = parse({{"consistency", "strict"}});
  REQUIRE(strict.has_value());
  CHECK(*strict->r == kv::majority_of_each);
  CHECK(*strict->pr == kv::majority_of_each);
  CHECK(*strict->pw == kv::majority_of_each);
  CHECK(*parse({{"r", "3"}, {"consistency", "strict"}})->pr == kv::majority_of_each);
  CHECK(code_of({{"r", "1"}, {"consistency", "strict"}})
            .find("consistency=strict requires a majority") == 0);
}

TEST_CASE("a write may say how durable it must be, and who may stand in") {
  const Checked<KvTerms> terms = parse({{"durability", "os"}, {"sloppy", "false"}});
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
  CHECK(code_of({{"sloppy", "yes"}}).find("sloppy must be") == 0);
  CHECK(code_of({{"consistency", "most"}}).find("consistency must be") == 0);
}

}  // namespace kv_terms_test
