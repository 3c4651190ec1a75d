// Names of buckets that were dropped: remembered while they matter, and then forgotten.
#include "cluster/state/names.hpp"
#include "tests/cluster/state_fixture.hpp"

namespace ouro::cluster::apply_names_test {
namespace {

using namespace testing;

State with_dropped(const std::vector<std::string>& names) {
  State state = founded(3);
  for (const std::string& name : names) {
    done(state, SetBucket{name, {}});
    done(state, DropBucket{name});
  }
  return state;
}

TEST_CASE("names that are about to be forgotten take no values, and are forgotten") {
  State state = with_dropped({"a", "b", "c"});
  const Epoch closed = done(state, CloseNames{{"a", "b"}}).epoch;
  CHECK(closed_names(state) == std::vector<std::string>{"a", "b"});
  CHECK_FALSE(takes_values(bucket(state, "a")));
  CHECK(takes_values(bucket(state, "c")));
  CHECK(bucket(state, "a").generation == 2);  // what it has is still read
  for (const Epoch changed : state.changed_at) CHECK(changed == closed);
  CHECK(decode_state(encode_state(state)).has_value());
  done(state, ForgetNames{closed, {"a"}});
  CHECK_FALSE(state.buckets.contains("a"));
  CHECK(bucket(state, "a") == state.defaults);
  CHECK(takes_values(bucket(state, "b")));  // somebody uses it
  CHECK(bucket(state, "b").generation == 3);
  unchanged(state, ForgetNames{closed, {}});
}

TEST_CASE("a name that is used again is not forgotten") {
  State state = with_dropped({"a", "b"});
  CHECK(refused(state, CloseNames{{"a", "x"}}).code == ErrorCode::stale_epoch);
  const Epoch closed = done(state, CloseNames{{"a", "b"}}).epoch;
  done(state, SetBucket{"a", {}});
  CHECK(takes_values(bucket(state, "a")));
  CHECK(refused(state, ForgetNames{closed, {"a", "b"}}).code == ErrorCode::stale_epoch);
  done(state, ForgetNames{closed, {"b"}});
  CHECK(bucket(state, "a").generation == 2);
}

TEST_CASE("what the members said before arcs changed says nothing, but names can be opened again") {
  State state = with_dropped({"a", "b"});
  const Epoch closed = done(state, CloseNames{{"a"}}).epoch;
  done(state, SetBucket{"c", {}});
  done(state, DropBucket{"c"});
  CHECK(refused(state, ForgetNames{closed, {"a"}}).code == ErrorCode::stale_epoch);
  CHECK(refused(state, ForgetNames{state.epoch, {"b"}}).code == ErrorCode::stale_epoch);
  done(state, ForgetNames{closed, {}});
  CHECK(closed_names(state).empty());
  CHECK(bucket(state, "a").generation == 2);
}

}  // namespace
}  // namespace ouro::cluster::apply_names_test
