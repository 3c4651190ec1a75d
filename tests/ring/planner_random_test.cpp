// The planner over random sequences of changes, held to every bar of docs/internals/ring.md after
// each change.
#include "ring/planner/bargain.hpp"
#include "ring/planner/move_bound.hpp"
#include "ring/planner/walks.hpp"
#include "ring/token.hpp"
#include "tests/ring/planner_case.hpp"
#include "tests/ring/tally.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::ring::planner_random_test {
namespace {

// Ideal loads are rounded to parts of a replica.
constexpr double rounding = 0.005;

// Lists follow from owners, so it may be that no even ring moves as few replicas as the flow does.
bool no_ring_moves(const Problem& problem, std::int64_t most) {
  Bargain bargain(problem, 50'000'000);
  Walks::Answer answer = Walks::Answer::some;
  for (int i = 0; i < 100 && answer == Walks::Answer::some; ++i) answer = bargain.look(most);
  if (answer == Walks::Answer::none) return true;
  // Prices cannot tell. Without them the rings that move so few are often few enough to count.
  Bargain free(problem, 50'000'000);
  return free.look(most) == Walks::Answer::some &&
         Tally(problem, free).look(most) == Walks::Answer::none;
}

/// What the request asks for, as a number.
std::uint64_t name_of(const PlanRequest& request) {
  std::string text = std::to_string(request.n);
  for (const NodeId owner : request.owners) text += ' ' + std::to_string(to_integer(owner));
  for (const std::vector<Member>& members : {request.today, request.members})
    for (const Member& member : members)
      text +=
          ' ' + std::to_string(to_integer(member.id)) + member.zone + std::to_string(member.weight);
  return token_of(0, "", text);
}

// No even ring moves fewer. It took longer to prove than a test may: docs/internals/ring.md says
// how.
std::int64_t least_proven(const PlanRequest& request) {
  switch (name_of(request)) {
    case 0xdb0b4e0306305ed3:
      return 10;  // small rings with zones, seed 412
    case 0xae5bb97c92c78c35:
      return 16;  // small rings with zones, seed 428
    default:
      return 0;
  }
}

void check_plan(const PlanRequest& request, const Plan& plan, std::int64_t percent_of_moves) {
  const Quality quality = measure(request, plan.owners);
  CHECK(quality.lists_complete);
  CHECK(quality.load_bar <= 1 + rounding);
  CHECK(quality.spare_bar <= 1 + rounding);
  CHECK(quality.primaries_bar <= 1 + rounding);
  if (request.owners.empty()) return;
  const Problem problem = problem_of(request);
  const std::int64_t least =
      std::max(least_by_walk(problem, least_moves(problem)), least_proven(request));
  CAPTURE(quality.moved, least, name_of(request));
  // Were this the least, it would be too many.
  const std::int64_t fewer = (quality.moved * 100 + percent_of_moves - 1) / percent_of_moves - 1;
  CHECK((fewer < least || no_ring_moves(problem, fewer)));
}

void check_again_changes_nothing(PlanRequest request, const Plan& plan) {
  request.owners = plan.owners;
  request.today = request.members;
  CHECK(make_plan(request)->owners == plan.owners);
}

// Sequences of a first assignment and some changes.
void check_changes(const CaseLimits& limits, std::uint64_t usual_count) {
  const std::int64_t percent_of_moves = limits.zones_max > 1 || limits.weight_max > 1 ? 110 : 105;
  const Seeds seeds(usual_count);
  for (const std::uint64_t seed : seeds) {
    RandomChanges changes(seed, limits);
    for (int step = 0; step < 4; ++step) {
      const PlanRequest request = changes.request();
      CAPTURE(seed, step, changes.kind(), request.arc_count, request.members.size(), request.n);
      const Result<Plan> plan = make_plan(request);
      REQUIRE(plan);
      changes.accept(*plan);
      check_plan(request, *plan, percent_of_moves);
      check_again_changes_nothing(request, *plan);
      if (step != 2) continue;
      PlanRequest spaced = request;
      spaced.even_spacing = true;
      const Plan other = *make_plan(spaced);
      check_plan(spaced, other, percent_of_moves);
      check_again_changes_nothing(spaced, other);
    }
  }
}

TEST_CASE("small rings: equal nodes come and go within all bars") {
  check_changes({.nodes_max = 32, .arcs_log2_max = 8}, 4);
}

TEST_CASE("small rings: nodes of any weight come and go within all bars") {
  check_changes({.nodes_max = 32, .weight_max = 16, .arcs_log2_max = 8}, 4);
}

TEST_CASE("small rings: nodes of up to eight zones come and go within all bars") {
  check_changes({.nodes_max = 32, .zones_max = 8, .arcs_log2_max = 8}, 8);
}

TEST_CASE("rings of any size: equal nodes come and go within all bars") { check_changes({}, 1); }

TEST_CASE("rings of any size: nodes of any weight come and go within all bars") {
  check_changes({.weight_max = 16}, 1);
}

TEST_CASE("rings of any size: nodes of up to eight zones come and go within all bars") {
  check_changes({.zones_max = 8}, 1);
}

TEST_CASE("rings of any size: nodes of any weight and zone come and go within all bars") {
  check_changes({.zones_max = 8, .weight_max = 16}, 1);
}

}  // namespace
}  // namespace ouro::ring::planner_random_test
