#include "ring/planner.hpp"

#include "tests/ring/planner_case.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <set>

namespace ouro::ring::planner_test {
namespace {

std::vector<Member> equal_members(std::uint32_t count, std::uint32_t zones = 1) {
  std::vector<Member> members;
  for (std::uint32_t i = 0; i < count; ++i)
    members.push_back({NodeId(i + 1), std::string(1, static_cast<char>('a' + i % zones)), 1});
  return members;
}

PlanRequest first(std::uint32_t arcs, std::vector<Member> members, unsigned n = 3) {
  PlanRequest request;
  request.arc_count = arcs;
  request.members = std::move(members);
  request.n = n;
  return request;
}

PlanRequest next(const PlanRequest& before, const Plan& plan, std::vector<Member> members) {
  PlanRequest request = before;
  request.owners = plan.owners;
  request.today = before.members;
  request.members = std::move(members);
  return request;
}

TEST_CASE("planning again for the same members moves nothing") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    RandomChanges changes(seed,
                          {.nodes_max = 12, .zones_max = 3, .weight_max = 4, .arcs_log2_max = 7});
    for (int step = 0; step < 2; ++step) {
      PlanRequest request = changes.request();
      const Plan plan = *make_plan(request);
      changes.accept(plan);
      request.today = request.members;
      request.owners = plan.owners;
      const Plan again = *make_plan(request);
      CAPTURE(seed, step);
      CHECK(again.owners == plan.owners);
      CHECK(again.arcs.empty());
      CHECK(again.replicas.empty());
    }
  }
}

TEST_CASE("doubling the arcs moves nothing, and leaves nothing to plan") {
  PlanRequest request = first(64, equal_members(4, 2));
  const Plan plan = *make_plan(request);
  std::vector<NodeId> doubled;
  for (const NodeId owner : plan.owners) doubled.insert(doubled.end(), {owner, owner});
  const Ring narrow(0, plan.owners, request.members);
  const Ring wide(0, doubled, request.members);
  for (Arc arc = 0; arc < 128; ++arc)
    CHECK(wide.preference_list(arc, 3) == narrow.preference_list(arc / 2, 3));
  request.owners = doubled;
  request.arc_count = 0;
  CHECK(make_plan(request)->owners == doubled);
}

TEST_CASE("the order in which a request names members does not matter") {
  const std::vector<Member> members = equal_members(5, 2);
  const PlanRequest forward = first(128, members);
  const PlanRequest backward = first(128, {members.rbegin(), members.rend()});
  CHECK(make_plan(forward)->owners == make_plan(backward)->owners);
}

// Every machine must get the same table: these digests were made on one.
TEST_CASE("a plan never changes from one build to another") {
  const PlanRequest request = first(64, equal_members(5, 3));
  const Plan plan = *make_plan(request);
  const Plan joined = *make_plan(next(request, plan, equal_members(6, 3)));
  std::uint64_t digest = 0;
  for (const NodeId owner : plan.owners) digest = digest * 31 + to_integer(owner);
  for (const NodeId owner : joined.owners) digest = digest * 31 + to_integer(owner);
  CHECK(digest == 0x123b01af34535138u);
}

TEST_CASE("a grown ring lets every node use most of its event loops") {
  CHECK(usable_loops_after_growth(3, 3, true) >= 6);
  CHECK(usable_loops_after_growth(1, 9, true) >= 6);
}

TEST_CASE("even spacing alone moves no arc, and its plans never change either") {
  const PlanRequest founded = first(64, equal_members(3, 3));
  const PlanRequest grown = next(founded, *make_plan(founded), equal_members(6, 3));
  PlanRequest upgraded = next(grown, *make_plan(grown), grown.members);
  upgraded.even_spacing = true;
  CHECK(make_plan(upgraded)->arcs.empty());
  upgraded.members = equal_members(7, 3);
  const Plan joined = *make_plan(upgraded);
  std::uint64_t digest = 0;
  for (const NodeId owner : joined.owners) digest = digest * 31 + to_integer(owner);
  CHECK(digest == 0x6d0b4adf5614d0a6u);
}

TEST_CASE("a node that joins gets its share, and the others give it evenly") {
  const PlanRequest before = first(256, equal_members(4));
  const Plan plan = *make_plan(before);
  const PlanRequest request = next(before, plan, equal_members(5));
  const Plan joined = *make_plan(request);
  const Quality quality = measure(request, joined.owners);
  CHECK(quality.max_over_ideal <= 1.02);
  CHECK(quality.moved <= 161);  // 153 must: dynamo's 256 * 3 / 5
}

// Rings that move 5 are so rare that a search from today's table finds 6, one more than the bar.
TEST_CASE("a node changes its zone, and no more replicas move than must") {
  const std::string zones = "bbcaddabcdadabacd-cadadbd";
  PlanRequest request;
  request.n = 2;
  for (std::uint32_t i = 0; i < zones.size(); ++i)
    if (zones[i] != '-') request.today.push_back({NodeId(i + 1), std::string(1, zones[i])});
  request.members = request.today;
  request.members[9].zone = "c";
  for (const std::uint32_t owner :
       {1,  13, 3,  4,  5,  7,  10, 9,  23, 11, 11, 12, 13, 12, 19, 21, 3,  3,  1,  20, 4,  6,
        2,  15, 20, 25, 16, 8,  22, 14, 23, 16, 16, 17, 2,  25, 24, 10, 15, 12, 6,  2,  24, 5,
        8,  1,  2,  22, 2,  8,  25, 23, 21, 12, 15, 21, 11, 15, 15, 14, 2,  23, 24, 13, 8,  23,
        5,  11, 17, 25, 13, 9,  8,  7,  4,  6,  17, 1,  3,  11, 9,  10, 6,  20, 19, 7,  9,  16,
        24, 6,  22, 24, 17, 21, 10, 4,  22, 21, 7,  10, 4,  11, 16, 13, 19, 19, 21, 7,  9,  5,
        25, 10, 3,  14, 20, 12, 12, 20, 4,  17, 22, 14, 16, 8,  14, 1,  19, 5})
    request.owners.push_back(NodeId(owner));
  const Quality quality = measure(request, make_plan(request)->owners);
  CHECK(quality.moved == 5);
  CHECK(quality.load_bar <= 1);
  CHECK(quality.primaries_bar <= 1);
}

TEST_CASE("the explanation agrees with the lists") {
  const PlanRequest before = first(64, equal_members(4, 2));
  const Plan plan = *make_plan(before);
  PlanRequest request = next(before, plan, equal_members(5, 2));
  request.members.erase(request.members.begin());  // node 1 leaves, node 5 joins
  request.arc_bytes.assign(64, 10);
  const Plan change = *make_plan(request);
  const Ring old_ring(0, request.owners, request.today);
  const Ring new_ring(0, change.owners, request.members);
  std::uint64_t arriving = 0;
  for (const ReplicaMove& move : change.replicas) {
    const auto old_list = old_ring.preference_list(move.arc, 3);
    const auto new_list = new_ring.preference_list(move.arc, 3);
    CHECK((std::ranges::find(new_list, move.node) != new_list.end()) == move.arrives);
    CHECK((std::ranges::find(old_list, move.node) != old_list.end()) != move.arrives);
    arriving += move.arrives;
  }
  std::uint64_t bytes = 0;
  for (const LinkLoad& link : change.links) bytes += link.bytes;
  CHECK(bytes == arriving * 10);
  for (const ArcMove& move : change.arcs) {
    CHECK(request.owners[move.arc] == move.from);
    CHECK(change.owners[move.arc] == move.to);
  }
  CHECK(change.loads.size() == 5);
  CHECK(change.loads[0].replicas_after == 0);
  CHECK(change.loads[0].ideal_replicas_milli == 0);
}

TEST_CASE("what binds is named") {
  CHECK(make_plan(first(256, equal_members(4)))->binding == Binding::none);
  std::vector<Member> giant = equal_members(5);
  giant[0].weight = 16;
  CHECK(make_plan(first(256, giant))->binding == Binding::weights);
  std::vector<Member> lonely = equal_members(7);
  lonely[0].zone = "b";
  CHECK(make_plan(first(256, lonely))->binding == Binding::zones);
  CHECK(make_plan(first(64, equal_members(10)))->binding == Binding::coarse);
}

TEST_CASE("one node owns all, and fewer nodes than replicas hold everything") {
  const Plan one = *make_plan(first(64, equal_members(1)));
  CHECK(one.loads[0].replicas_after == 64);
  const Plan two = *make_plan(first(64, equal_members(2), 5));
  for (const NodeLoad& load : two.loads) {
    CHECK(load.replicas_after == 64);
    CHECK(load.primaries_after == 32);
  }
}

TEST_CASE("from one node to three, and back to one") {
  const PlanRequest one = first(64, equal_members(1));
  const Plan alone = *make_plan(one);
  const PlanRequest three = next(one, alone, equal_members(3));
  const Plan grown = *make_plan(three);
  for (const NodeLoad& load : grown.loads) CHECK(load.replicas_after == 64);
  const Plan shrunk = *make_plan(next(three, grown, equal_members(1)));
  CHECK(std::set<NodeId>(shrunk.owners.begin(), shrunk.owners.end()) == std::set{NodeId{1}});
}

TEST_CASE("a giant and more zones than replicas still give complete lists") {
  std::vector<Member> members = equal_members(9, 8);
  members[3].weight = 1000;
  const PlanRequest request = first(256, members);
  const Quality quality = measure(request, make_plan(request)->owners);
  CHECK(quality.lists_complete);
  CHECK(quality.load_bar <= 1.01);
}

TEST_CASE("a request that makes no sense is refused with a reason") {
  const auto message = [](const PlanRequest& request) {
    const Result<Plan> plan = make_plan(request);
    REQUIRE_FALSE(plan);
    CHECK(plan.error().code == ErrorCode::invalid_argument);
    return plan.error().message;
  };
  CHECK(message(first(64, {})) == "ring plan: no members would remain to own arcs");
  CHECK(message(first(4, equal_members(5))) ==
        "ring plan: 5 members for 4 arcs: double the arcs first");
  CHECK(message(first(48, equal_members(3))) ==
        "ring plan: 48 arcs: the count must be a power of two up to 65536");
  CHECK(message(first(64, equal_members(3), 0)) == "ring plan: n is 0; it must be 1 to 16");
  CHECK(message(first(64, {{NodeId{1}, "", 0}})) ==
        "ring plan: the weight of node 1 is 0; it must be 1 to 1000000");
  CHECK(message(first(64, {{NodeId{1}, "", 1}, {NodeId{1}, "", 1}})) ==
        "ring plan: a member is listed twice");
}

}  // namespace
}  // namespace ouro::ring::planner_test
