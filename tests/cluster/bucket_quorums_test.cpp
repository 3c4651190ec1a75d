#include "cluster/planning/bucket_quorums.hpp"

#include "cluster/planning/topology_plan.hpp"
#include "tests/cluster/state_fixture.hpp"

namespace ouro::cluster::bucket_quorums_test {
namespace {

using namespace testing;

State with_ledger(std::uint32_t nodes, unsigned BucketProperties::*quorum, unsigned value) {
  State state = founded(nodes);
  BucketProperties ledger;
  ledger.*quorum = value;
  done(state, SetBucket{"ledger", ledger});
  return state;
}

std::string warnings_of(const State& state) {
  const Result<TopologyPlan> plan = plan_change(state, {});
  REQUIRE(plan);
  std::string all;
  for (const std::string& warning : plan->warnings) all += warning + "\n";
  return all;
}

TEST_CASE("a plan that shrinks below a bucket's numeric quorum is rejected and names it") {
  for (const auto quorum : {&BucketProperties::r, &BucketProperties::w}) {
    State state = with_ledger(3, quorum, 3);
    done(state, StageLeave{NodeId(3)});
    const Result<TopologyPlan> plan = plan_change(state, {});
    REQUIRE_FALSE(plan);
    CHECK(plan.error().code == ErrorCode::denied);
    CHECK(plan.error().message.contains("ouro bucket set ledger "));
  }
  State fits = with_ledger(3, &BucketProperties::w, 2);
  done(fits, StageLeave{NodeId(3)});
  CHECK(!warnings_of(fits).contains("ledger"));
}

TEST_CASE("a lost node may leave in spite of a quorum, with a warning") {
  State state = with_ledger(3, &BucketProperties::w, 3);
  done(state, ForgetLost{{NodeId(3)}, false});
  done(state, StageLeave{NodeId(3)});
  CHECK(warnings_of(state).contains("bucket ledger has w=3"));
}

TEST_CASE("a quorum that is too large already blocks no plan, and blames no node") {
  State state = with_ledger(1, &BucketProperties::w, 3);
  done(state, join(9, "n9"));
  const std::string warnings = warnings_of(state);
  CHECK(warnings.contains("bucket ledger has w=3"));
  CHECK(!warnings.contains("are unreachable"));
}

TEST_CASE("quorums that need a node that is down are found") {
  const auto up = [](NodeId node) { return node != NodeId(3); };
  CHECK(unreachable_quorums(with_ledger(3, &BucketProperties::w, 2), up).count == 0);
  const UnmetQuorums all = unreachable_quorums(with_ledger(3, &BucketProperties::w, 3), up);
  REQUIRE(all.count == 1);
  CHECK(describe(all.listed[0]) == "bucket ledger has w=3");
  CHECK(all.listed[0].available == 2);
  // A fourth node takes the writes, but cannot answer reads.
  CHECK(unreachable_quorums(with_ledger(4, &BucketProperties::w, 3), up).count == 0);
  CHECK(unreachable_quorums(with_ledger(4, &BucketProperties::r, 3), up).count == 1);
  CHECK(unreachable_quorums(with_ledger(4, &BucketProperties::n, 1), up).count == 1);
}

TEST_CASE("the command that lowers a default quorum has the body that the route takes") {
  const UnmetQuorum defaults{"", "w", 3, 2};
  CHECK(lowering_command(defaults).ends_with(R"(api PUT /v1/buckets '{"defaults":{"w":2}}')"));
}

TEST_CASE("only the first of many oversized quorums are listed") {
  State state = founded(1);
  BucketProperties two;
  two.w = 2;
  for (int i = 0; i < 25; ++i) done(state, SetBucket{"b" + std::to_string(i), two});
  const UnmetQuorums all = oversized_quorums(state, state.table);
  CHECK(all.count == 25);
  CHECK(all.listed.size() == UnmetQuorums::listed_max);
}

}  // namespace
}  // namespace ouro::cluster::bucket_quorums_test
