// What plans say about regions, and how the metadata voters are spread over them.
#include "cluster/planning/bucket_quorums.hpp"
#include "cluster/planning/voters.hpp"
#include "cluster/planning/what_if.hpp"
#include "tests/cluster/region_fixture.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace ouro::cluster::region_plan_test {
namespace {

using namespace testing;
using Voters = std::map<RegionId, std::size_t>;

bool warns(const TopologyPlan& plan, const std::string& text) {
  return std::ranges::any_of(plan.warnings,
                             [&](const std::string& line) { return mentions(line, text); });
}

TEST_CASE("a region joins without moving data, and the plan names the metadata majority") {
  State state = serving_in({"eu", "eu", "eu"});
  const std::vector<NodeId> owners = state.table.owners;
  for (const std::uint64_t instance : {9U, 10U, 11U})
    done(state, upgraded(join_in("us", instance)));
  const TopologyPlan plan = commit_staged(state);
  CHECK_FALSE(state.change.has_value());
  CHECK(state.table.owners == owners);
  CHECK(plan.replicas == 0);
  CHECK(plan.regions.voters == Voters{{eu, 3}, {us, 2}});
  CHECK(plan.regions.majority == eu);
  CHECK(warns(plan, "weight 0 in a third region"));
  CHECK(warns(plan, "adds the new region us"));
  CHECK_FALSE(warns(plan, "adds the new region eu"));
}

TEST_CASE("a node of weight 0 in a third region leaves no region with the majority") {
  State state = serving_in_two();
  done(state, upgraded(join_in("ap", 9, 0)));
  const TopologyPlan plan = commit_staged(state);
  CHECK(plan.regions.voters == Voters{{eu, 2}, {us, 2}, {ap, 1}});
  CHECK_FALSE(warns(plan, "metadata majority"));
  CHECK(owners_in(state.table, ap) == nullptr);
}

TEST_CASE("voters are spread over regions before zones") {
  std::vector<VoterCandidate> candidates;
  for (std::uint32_t id = 1; id <= 8; ++id)
    candidates.push_back({NodeId(id), id <= 5 ? std::to_string(id) : "1", VoterHealth::healthy,
                          id <= 5, id <= 5 ? eu : us});
  CHECK(choose_voters(candidates) ==
        std::vector{NodeId(1), NodeId(2), NodeId(3), NodeId(6), NodeId(7)});
}

TEST_CASE("the first region keeps the majority when one of its voters is replaced") {
  State state = serving_in_two();
  done(state, StageReplace{NodeId(3), done(state, upgraded(join_in("eu", 9))).node});
  PlanKnowledge knowledge;
  knowledge.voters = {NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)};
  CHECK(required(plan_change(state, knowledge)).regions.majority == eu);
}

TEST_CASE("an arc crosses the link once, at the rate of the node that requests it") {
  const State state = serving_in_two();
  PlanKnowledge knowledge;
  knowledge.sizes[3].assign(8, 1000);
  knowledge.bytes_per_second = 1'000'000;
  knowledge.region_bytes_per_second = 10;
  const TopologyPlan plan =
      required(plan_bucket_change(state, "b", stored_in({{eu, 3}, {us, 3}}), knowledge));
  CHECK(warns(plan, "include all buckets"));
  CHECK(plan.bytes == 24'000);
  REQUIRE(plan.regions.crossings.size() == 1);
  CHECK(plan.regions.crossings[0].from == eu);
  CHECK(plan.regions.crossings[0].to == us);
  CHECK(plan.regions.crossings[0].bytes == 8000);
  std::map<NodeId, std::uint64_t> fetched;
  for (const PlannedLink& link : plan.links)
    if (region_of(state, link.from) == eu) fetched[link.to] += link.bytes;
  std::uint64_t most = 0;
  for (const auto& [node, bytes] : fetched) most = std::max(most, bytes);
  CHECK(most < 8000);
  CHECK(plan.seconds == most / 10 + 1);
}

TEST_CASE("when the first region leaves, the plan moves its buckets to the next") {
  State state = serving_in_two();
  for (const std::uint32_t node : {1U, 2U, 3U}) done(state, StageLeave{NodeId(node)});
  const TopologyPlan plan = commit_staged(state);
  CHECK(plan.regions.new_first == us);
  CHECK(plan.replicas == 3 * 8);
  carry_through(state);
  CHECK(state.table.first == us);
  CHECK_FALSE(has_regions(state));
}

TEST_CASE("the plan of a loss names the buckets that are stored only in that region") {
  State state = serving_in_two();
  set_regions(state, "both", {{eu, 3}, {us, 3}});
  set_regions(state, "only", {{us, 3}});
  const PlannedRegions second = required(plan_region_loss(state, "us", {})).regions;
  CHECK(second.lost_buckets == std::vector<std::string>{"only"});
  CHECK_FALSE(second.loses_unconfigured);
  CHECK(required(plan_region_loss(state, "eu", {})).regions.loses_unconfigured);
}

TEST_CASE("an outage of one region stops local requests only there") {
  State state = serving_in_two();
  set_regions(state, "b", {{eu, 3}, {us, 3}});
  std::map<RegionId, std::size_t> unreadable;
  for (const Outage& outage : outages(state, {NodeId(4), NodeId(5)}))
    if (outage.region) unreadable[*outage.region] = outage.no_reads.size();
  CHECK(unreadable == std::map<RegionId, std::size_t>{{eu, 0}, {us, 8}});
}

TEST_CASE("an oversized quorum is capped for as long as there are regions") {
  State state = serving_in({"eu", "eu", "us"});
  SetBucket set{"b", stored_in({{eu, 3}})};
  set.properties.r = 3;
  done(state, set);
  const TopologyPlan plan = required(plan_bucket_change(state, "b", set.properties, {}));
  CHECK(warns(plan, "use that count instead"));
  for (const PlannedQuorum& quorum : plan.quorums) CHECK(quorum.reads_before == 0);
  CHECK(oversized_quorums(state, state.table).capped);
  CHECK(warns(required(plan_region_loss(state, "us", {})), "are rejected"));
}

}  // namespace
}  // namespace ouro::cluster::region_plan_test
