// The steps by which a shard's leader reaches the wanted voters.
#include "strong/host/shard_members.hpp"
#include "tests/support/catch.hpp"

namespace ouro::strong::members_test {

constexpr NodeId a{1}, b{2}, c{3}, d{4};
using Kind = MemberStep::Kind;

/// `a` leads, and every member has caught up.
GroupSigns group_of(raft::Configuration configuration, std::vector<NodeId> wanted) {
  GroupSigns group{a, std::move(configuration), std::move(wanted)};
  for (const NodeId node : group.configuration.members()) group.members[node].caught_up = true;
  return group;
}

TEST_CASE("a wanted node votes only after it has caught up as a learner") {
  CHECK(next_member_step(group_of({{a, b, c}, {}, {}}, {a, b, d})).members ==
        raft::Members{{a, b, c}, {d}});
  GroupSigns group = group_of({{a, b, c}, {}, {d}}, {a, b, d});
  CHECK(next_member_step(group).members == raft::Members{{a, b, d}, {}});
  group.members[d].caught_up = false;
  CHECK(next_member_step(group).kind == Kind::none);
  CHECK_FALSE(next_member_step(group).settled);
}

TEST_CASE("a voter that forgot becomes a learner, and stays one until it is readmitted") {
  GroupSigns group = group_of({{a, b, c}, {}, {}}, {a, b, c});
  group.members[c] = {.forgot = true};
  CHECK(next_member_step(group).members == raft::Members{{a, b}, {c}});
  group.configuration = {{a, b}, {}, {c}};
  CHECK(next_member_step(group).kind == Kind::none);
}

TEST_CASE("no voter is removed while the wanted ones lack a responding majority") {
  GroupSigns group = group_of({{a, b, c, d}, {}, {}}, {a, b, d});
  group.members[b].caught_up = group.members[d].caught_up = false;
  CHECK(next_member_step(group).kind == Kind::none);
}

TEST_CASE("a leader that is not wanted transfers its leadership instead of removing itself") {
  const MemberStep step = next_member_step(group_of({{a, b, c, d}, {}, {}}, {c, b, d}));
  CHECK(step.kind == Kind::transfer);
  CHECK(step.successor == c);
  CHECK_FALSE(step.settled);
}

TEST_CASE("leadership goes to the preferred voter after a while, unless that one declines") {
  GroupSigns group = group_of({{a, b, c}, {}, {}}, {b, a, c});
  CHECK(next_member_step(group).settled);
  CHECK(next_member_step(group).kind == Kind::none);
  group.may_yield = true;
  CHECK(next_member_step(group).successor == b);
  group.members[b].declines = true;
  CHECK(next_member_step(group).kind == Kind::none);
  group.members[a].declines = true;
  CHECK(next_member_step(group).successor == c);
}

}  // namespace ouro::strong::members_test
