// Properties of buckets, and the generations that keep the past out of sight.
#include <algorithm>
#include <string>
#include <vector>
#include "cluster/planning/steward_plan.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/families.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/state_fixture.hpp"

namespace ouro::cluster::apply_buckets_test {
namespace {

using namespace testing;

BucketProperties properties(unsigned n, unsigned w = 0, std::string placement = "") {
  BucketProperties properties;
  properties.n = n;
  properties.w = w;
  properties.placement = std::move(placement);
  return properties;
}

TEST_CASE("a bucket that lies as by default keeps what was written before it was configured") {
  State state = founded(3);
  done(state, SetBucket{"b", properties(3, 3)});
  CHECK(bucket(state, "b").generation == 1);
  CHECK(bucket(state, "b").w == 3);
  CHECK(bucket(state, "other").w == 0);
  unchanged(state, SetBucket{"b", properties(3, 3)});
  done(state, SetBucket{"b", properties(3, 1)});
  CHECK(bucket(state, "b").w == 1);
}

TEST_CASE("a bucket that lies elsewhere begins empty, and requests of before are fenced") {
  State state = founded(3);
  done(state, SetBucket{"b", properties(2)});
  CHECK(bucket(state, "b").generation == 2);
  for (const Epoch epoch : state.changed_at) CHECK(epoch == state.epoch);
  done(state, SetBucket{"c", properties(3, 0, "/")});
  CHECK(bucket(state, "c").generation == 3);
  CHECK(families(state) == std::map<unsigned, unsigned>{{2, 2}, {3, 3}});
}

SetBucket with_keys(unsigned n, unsigned r = 0, unsigned w = 0) {
  SetBucket set{"b", properties(n, w), BucketContent::some};
  set.properties.r = r;
  return set;
}

TEST_CASE("a bucket with keys gets another n arc by arc, and keeps them") {
  for (const unsigned n : {1u, 2u, 4u}) {
    CAPTURE(n);
    State state = founded(4);
    done(state, with_keys(n));
    REQUIRE(state.change.has_value());
    CHECK(bucket(state, "b").n == 3);
    CHECK(bucket(state, "b").generation == 1);
    const unsigned family = bucket(state, "b").family();
    CHECK(parent_of(family) == 3);
    CHECK(families(state).at(family) == 3);
    const ArcLists lists(state);
    CHECK(lists.changing().size() == state.arc_count());
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
      CHECK(lists.lists(arc, family).old_list.size() == 3);
      CHECK(lists.lists(arc, family).new_list.size() == n);
      // Who stays must know what those who go know, and who comes everything.
      CHECK(lists.receivers(arc, family).size() == (n < 3 ? n : 1));
      CHECK(lists.receivers(arc, 3).empty());
    }
    unchanged(state, with_keys(n));
    carry_through(state);
    CHECK(bucket(state, "b").n == n);
    CHECK(bucket(state, "b").family() == family);
    CHECK(state.audit.back().what == "the change of bucket b is complete");
  }
}

TEST_CASE("no key of a bucket is left to a node that was declared lost") {
  State state = founded(4);
  done(state, SetBucket{"b", properties(3)});
  done(state, ForgetLost{{NodeId(2)}, false});
  const SetBucket one{"b", properties(1), BucketContent::some};
  const Error error = refused(state, one);
  CHECK(error.code == ErrorCode::denied);
  CHECK(error.message.find("n2 (node 2) was declared lost") != std::string::npos);
  done(state, SetBucket{"b", properties(2), BucketContent::some});
}

TEST_CASE("a bucket that parted once goes to any n without parting again") {
  State state = founded(4);
  done(state, with_keys(2));
  carry_through(state);
  const unsigned family = bucket(state, "b").family();
  const Epoch before = state.changed_at[0];
  done(state, with_keys(3));
  CHECK(state.changed_at[0] == before);  // nobody knows it by another name
  carry_through(state);
  CHECK(bucket(state, "b").family() == family);
  CHECK(families(state) == std::map<unsigned, unsigned>{{3, 3}, {family, 3}});
}

TEST_CASE("a change of a bucket that is taken back ends where it began") {
  State state = founded(4);
  done(state, with_keys(4, 1, 4));
  done(state, StartArcs{state.change->id, {0, 1}});
  done(state, Abort{state.change->id});
  CHECK(state.change->bucket->properties.n == 3);
  carry_through(state);
  CHECK(bucket(state, "b").n == 3);
  CHECK(bucket(state, "b").r == 0);
  CHECK(state.staged.empty());
}

TEST_CASE("quorums that could miss what was acknowledged wait until all replicas have it") {
  State state = founded(4);
  SECTION("one replica will answer reads") {
    done(state, with_keys(3, 1, 3));
    REQUIRE(state.change.has_value());
    CHECK(bucket(state, "b").r == 0);
    CHECK(ArcLists(state).receivers(0, 3).size() == 3);
    CHECK(ArcLists(state).outgoing(0).empty());
    carry_through(state);
    CHECK(bucket(state, "b").r == 1);
  }
  SECTION("one will, and W was raised before: what is older is on two nodes for all that") {
    done(state, with_keys(3, 0, 3));
    REQUIRE_FALSE(state.change.has_value());
    done(state, with_keys(3, 1, 3));
    REQUIRE(state.change.has_value());
    carry_through(state);
  }
  SECTION("more will") { done(state, with_keys(3, 3, 2)); }
  SECTION("there are no keys yet") {
    SetBucket set = with_keys(3, 1, 3);
    set.content = BucketContent::nothing;
    done(state, set);
  }
  CHECK_FALSE(state.change.has_value());
}

// R = 1 and W = 3 become R = 2 and W = 2: a node that has not heard of it would ask one replica for
// what two have.
TEST_CASE("quorums wait until nobody reads by the old ones, where those could miss new writes") {
  State state = founded(4);
  done(state, SetBucket{"b", with_keys(3, 1, 3).properties, BucketContent::nothing});
  done(state, with_keys(3));
  REQUIRE(state.change.has_value());
  CHECK(ArcLists(state).receivers(0).empty());  // all have what all three took
  CHECK(ArcLists(state).changing().size() == state.arc_count());
  done(state, StartArcs{state.change->id, {0}});
  CHECK(state.change->arcs[0].phase == ArcPhase::read_new);
  std::map<NodeId, Epoch> applied;
  const std::vector<NodeId> owners = ArcLists(state).lists(0, 3).old_list;
  for (const NodeId node : owners) {
    CHECK(arcs_to_finish(state, ArcLists(state), applied).empty());
    applied[node] = state.epoch;
  }
  CHECK(arcs_to_finish(state, ArcLists(state), applied) == std::vector<ring::Arc>{0});
  carry_through(state);
  CHECK(bucket(state, "b").r == 0);
}

TEST_CASE("quorums that promise nothing are in force at once") {
  State state = founded(4);
  done(state, with_keys(3, 1, 1));
  CHECK_FALSE(state.change.has_value());
  CHECK(bucket(state, "b").r == 1);
}

TEST_CASE("quorums of primaries are as good a promise") {
  State state = founded(4);
  SetBucket set = with_keys(3, 2, 2);
  set.properties.pr = set.properties.pw = 2;
  set.content = BucketContent::nothing;
  done(state, set);
  set.content = BucketContent::some;
  set.properties.w = set.properties.pw = 3;
  done(state, set);
  CHECK_FALSE(state.change.has_value());
  set.properties.pr = 1;
  done(state, set);
  CHECK(state.change.has_value());
}

TEST_CASE("one thing changes at a time, and the rest of a bucket meanwhile") {
  State state = founded(4);
  done(state, with_keys(2));
  CHECK(refused(state, with_keys(4)).code == ErrorCode::busy);
  SetBucket other = with_keys(2);
  other.name = "c";
  CHECK(refused(state, other).code == ErrorCode::busy);
  CHECK(refused(state, plan(state)).code == ErrorCode::busy);
  CHECK(refused(state, DoubleArcs{32}).code == ErrorCode::busy);
  other.properties = properties(3);
  other.properties.watch = true;
  done(state, other);
  done(state, SetBucket{"new", properties(5)});
  carry_through(state);
}

TEST_CASE("placement stays while there are keys") {
  State state = founded(3);
  done(state, SetBucket{"b", properties(2)});
  CHECK(refused(state, SetBucket{"b", properties(2, 0, "/")}).code == ErrorCode::invalid_argument);
  done(state, SetBucket{"b", properties(2, 0, "/"), BucketContent::nothing});
  CHECK(bucket(state, "b").generation == 3);
  CHECK_FALSE(state.change.has_value());
}

TEST_CASE("a truncated bucket keeps its properties and nothing else") {
  State state = founded(4);
  done(state, TruncateBucket{"never configured"});
  CHECK(bucket(state, "never configured").generation == 2);
  CHECK(bucket(state, "never configured").n == 3);
  done(state, with_keys(2));
  SECTION("while it is being changed it is as it was to be") {
    done(state, TruncateBucket{"b"});
    CHECK(bucket(state, "b").n == 2);
    carry_through(state);
  }
  SECTION("at rest") {
    carry_through(state);
    done(state, TruncateBucket{"b"});
  }
  CHECK(bucket(state, "b").n == 2);
  CHECK(bucket(state, "b").generation == 3);
  CHECK(families(state) == std::map<unsigned, unsigned>{{2, 2}, {3, 3}});  // none of its own
  for (const Epoch epoch : state.changed_at) CHECK(epoch > 1);
}

TEST_CASE("a dropped bucket never sees its past again") {
  State state = founded(3);
  done(state, SetBucket{"b", properties(3, 1)});
  done(state, DropBucket{"b"});
  CHECK(bucket(state, "b").generation == 2);
  CHECK(bucket(state, "b").w == 0);
  for (const Epoch epoch : state.changed_at) CHECK(epoch == state.epoch);
  unchanged(state, DropBucket{"b"});
  CHECK(view_of(state).bucket("b").generation == 2);
  done(state, SetBucket{"b", properties(3)});  // what was written since is seen
  CHECK(bucket(state, "b").generation == 2);
  done(state, DropBucket{"b"});
  done(state, SetBucket{"b", properties(5)});
  CHECK(bucket(state, "b").generation == 4);
  CHECK(families(state) == std::map<unsigned, unsigned>{{3, 3}, {5, 5}});
}

TEST_CASE("properties that make no sense are refused") {
  State state = founded(3);
  CHECK(refused(state, SetBucket{"", properties(3)}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, SetBucket{std::string(257, 'b'), properties(3)}).code ==
        ErrorCode::invalid_argument);
  CHECK(refused(state, SetBucket{"b", properties(0)}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, SetBucket{"b", properties(8)}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, SetBucket{"b", properties(2, 3)}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, SetBucket{"b", properties(2, 0, std::string(65, '/'))}).code ==
        ErrorCode::invalid_argument);
  CHECK(refused(state, DropBucket{"b"}).code == ErrorCode::not_found);
  done(state, SetBucket{"b", properties(7)});  // more than there are nodes
}

TEST_CASE("of the defaults only r and w change") {
  State state = founded(3);
  done(state, SetDefaults{properties(3, 3)});
  CHECK(state.defaults.w == 3);
  CHECK(state.defaults.generation == 1);
  unchanged(state, SetDefaults{properties(3, 3)});
  CHECK(refused(state, SetDefaults{properties(2)}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, SetDefaults{properties(3, 0, "/")}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, SetDefaults{properties(3, 4)}).code == ErrorCode::invalid_argument);
  BucketProperties read_one = properties(3, 3);
  read_one.r = 1;
  done(state, SetDefaults{properties(3)});
  CHECK_FALSE(state.change.has_value());
  done(state, SetDefaults{read_one});
  REQUIRE(state.change.has_value());  // all that go by them, as one of them would
  CHECK(bucket(state, "any").r == 0);
  CHECK(refused(state, SetDefaults{properties(3)}).code == ErrorCode::busy);
  CHECK(refused(state, with_keys(3, 3)).code == ErrorCode::busy);
  unchanged(state, SetDefaults{read_one});
  carry_through(state);
  CHECK(bucket(state, "any").r == 1);
  CHECK(state.audit.back().what == "the change of the defaults is complete");
}

// There may be 100,000 of them, and a change of nodes takes hundreds of epochs.
TEST_CASE("epochs that change no bucket have them in common, and no other epoch has") {
  State state = founded(3);
  done(state, SetBucket{"b", properties(3, 3)});
  done(state, SetBucket{"gone", properties(3, 3)});
  done(state, DropBucket{"gone"});
  const State old = state;
  const View before = view_of(old, nullptr);
  const auto next = [&] { return view_of(state, &before); };
  const auto shares = [&] {
    return next().parts().buckets.identity() == before.parts().buckets.identity();
  };

  done(state, StageWeight{NodeId(1), 2});
  CHECK(state.buckets.identity() == old.buckets.identity());
  CHECK(shares());
  done(state, HoldBucket{"b"});
  CHECK(next().bucket("b").value_max == 0);
  done(state, HoldBucket{"b", state.held.at("b")});
  CHECK(next().bucket("b").value_max > 0);
  CHECK(shares());
  state.defaults.ttl_seconds = 5;
  CHECK(next().bucket("gone").ttl_seconds == 5);
  done(state, SetBucket{"b", properties(3, 1)});
  CHECK(next().bucket("b").w == 1);
  CHECK(old.buckets.at("b").properties.w == 3);
  CHECK(before.bucket("b").w == 3);
}

TEST_CASE("a change of one bucket among many copies few, and gives the view of a fresh start") {
  State state = founded(3);
  for (unsigned i = 0; i < 2000; ++i)
    state.buckets["b" + std::to_string(i)].properties.ttl_seconds = i;
  BucketProperties watched = properties(2);
  watched.watch = true;
  const std::vector<CommandBody> commands{
      SetBucket{"b5x", watched}, HoldBucket{"new"},     TruncateBucket{"b7"},
      DropBucket{"b5x"},         TruncateBucket{"all"}, SetBucket{"b5x", properties(1)}};
  View before = view_of(state);
  CHECK(std::ranges::distance(before.bucket_classes()) == 1);
  for (const CommandBody& body : commands) {
    done(state, body);
    const View next = view_of(state, &before), fresh = view_of(state);
    CHECK(std::ranges::equal(next.parts().buckets, fresh.parts().buckets));
    CHECK(std::ranges::equal(next.parts().by_defaults, fresh.parts().by_defaults));
    CHECK(next.families() == fresh.families());
    CHECK(next.watches(2) == next.bucket("b5x").watch);
    const auto is_copy = [&](const auto& entry) {
      return &entry.second != &before.bucket(entry.first);
    };
    CHECK(std::ranges::count_if(next.parts().buckets, is_copy) < 300);
    before = next;
  }
}

TEST_CASE("a bucket that began anew while a node was silent keeps its former generation") {
  State state = founded(4);
  done(state, SetBucket{"b", properties(2), BucketContent::unseen});
  done(state, with_keys(4));
  Result<State> decoded = decode_state(encode_state(state));
  REQUIRE(decoded.has_value());
  carry_through(*decoded);
  const View view = view_of(*decoded);
  CHECK_FALSE(view.is_past("b", 1));
  CHECK(view.bucket("b", 1).n == 3);
  CHECK(view.bucket("b", 2).n == 4);
  SECTION("until it is truncated") { done(state, TruncateBucket{"b"}); }
  SECTION("or dropped") { done(state, DropBucket{"b"}); }
  CHECK(view_of(state).is_past("b", 1));
}

}  // namespace
}  // namespace ouro::cluster::apply_buckets_test
