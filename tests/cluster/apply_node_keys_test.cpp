// The TLS keys of nodes in the metadata.
#include "base/feature.hpp"
#include "cluster/state/command_codec.hpp"
#include "cluster/state/node_keys.hpp"
#include "tests/cluster/state_fixture.hpp"

namespace ouro::cluster::apply_node_keys_test {
namespace {

using namespace testing;

Join join_with(std::uint64_t instance, const std::string& key) {
  Join made = join(instance, "pod");
  made.key = key;
  made.registration.features.max = feature_level_max;
  return made;
}

TEST_CASE("a node may change its key, but not to that of another node") {
  State state = founded(2);
  done(state, SetNodeKey{NodeId(1), "a"});
  unchanged(state, SetNodeKey{NodeId(1), "a"});
  done(state, SetNodeKey{NodeId(1), "b"});
  CHECK(refused(state, SetNodeKey{NodeId(2), "b"}).code == ErrorCode::denied);
  CHECK(refused(state, join_with(9, "b")).code == ErrorCode::denied);
  CHECK(refused(state, SetNodeKey{NodeId(2), ""}).code == ErrorCode::invalid_argument);
  CHECK(decode_state(encode_state(state))->node_keys == state.node_keys);
}

TEST_CASE("the last key of a removed node stays banned, and its name is free") {
  State state = founded(2);
  const NodeId node = done(state, join_with(9, "first")).node;
  unchanged(state, join_with(9, "first"));
  done(state, SetNodeKey{node, "last"});
  done(state, Unstage{node});
  CHECK(refused(state, SetNodeKey{node, "other"}).code == ErrorCode::denied);
  CHECK(refused(state, join_with(10, "last")).message.contains("removed"));
  CHECK(done(state, join_with(10, "new")).node != node);
}

TEST_CASE("a member that is taken back gets its own key, not that of a removed namesake") {
  State state = founded_at(GENERATE(5U, 6U), 2);
  state.autopilot.enabled = true;
  const NodeId removed = done(state, join_with(9, "former")).node;
  done(state, Unstage{removed});
  state.autopilot.rejoins[removed] = Rejoin::discard_data;
  const NodeId node = done(state, join_with(10, "current")).node;
  const NodeId successor = done(state, ClaimName{state.epoch, join_with(11, "current")}).node;
  REQUIRE(state.node_keys.at(successor) == "current");
  done(state, AutoStep{state.epoch, {{node, AutoAction::take_back}}});
  // Level 5 must agree with release 0.5.0.
  CHECK(state.node_keys.at(node) == (state.feature_level == 5 ? "former" : "current"));
}

TEST_CASE("a member gets the key that was renewed while it was replaced") {
  State state = founded_at(GENERATE(7U, 8U), 2);
  state.autopilot.enabled = true;
  const NodeId node = done(state, join_with(9, "old")).node;
  const NodeId successor = done(state, ClaimName{state.epoch, join_with(10, "new")}).node;
  CHECK(other_key_users(state, successor) == std::vector{node});
  CHECK(refused(state, SetNodeKey{node, "new"}).code == ErrorCode::denied);
  done(state, AutoStep{state.epoch, {{node, AutoAction::take_back}}});
  CHECK(other_key_users(state, successor) == std::vector{node});
  CHECK(refused(state, SetNodeKey{NodeId(1), "new"}).code == ErrorCode::denied);
  SECTION("the key passes once, from level 8 on") {
    if (state.feature_level == 8) done(state, SetNodeKey{node, "new"});
    const NodeId other = state.feature_level == 8 ? successor : node;
    CHECK(refused(state, SetNodeKey{other, "new"}).code == ErrorCode::denied);
    CHECK(state.node_keys.contains(successor) == (state.feature_level == 7));
  }
  SECTION("the key of a lost replacement stays banned") {
    state.members.at(successor).lost = true;
    CHECK(other_key_users(state, successor).empty());
    CHECK_FALSE(may_take_key(state, node, successor));
  }
}

TEST_CASE("the log keeps the key of a join") {
  const Result<Command> read = decode_command(encode_command(command(join_with(9, "a"))));
  CHECK(std::get<Join>(read->body).key == "a");
}

}  // namespace
}  // namespace ouro::cluster::apply_node_keys_test
