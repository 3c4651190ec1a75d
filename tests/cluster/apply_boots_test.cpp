// Runs that ended: sealed, then closed once their dots are agreed on.
#include "tests/cluster/state_fixture.hpp"

#include <limits>

namespace ouro::cluster::apply_boots_test {
namespace {

using namespace testing;

constexpr NodeId n1{1}, n2{2}, n3{3};

std::vector<ArcDigest> digests(ring::Arc from, ring::Arc to) {
  std::vector<ArcDigest> some;
  for (ring::Arc arc = from; arc < to; ++arc) some.push_back({arc, 3, arc + 7});
  return some;
}
std::vector<ArcDigest> digests(const State& state) { return digests(0, state.arc_count()); }

void restart(State& state, std::uint32_t node, Boot boot) {
  done(state, Register{NodeId(node), registration(100 + node, boot)});
}

TEST_CASE("a seal fences every arc and names the runs that ended") {
  State state = founded(3);
  unchanged(state, SealBoots{});
  restart(state, 2, 5);
  const Epoch sealed = done(state, SealBoots{}).epoch;
  CHECK(state.closing.sealing == std::map<NodeId, Boot>{{n2, 4}});
  for (const Epoch changed : state.changed_at) CHECK(changed == sealed);
}

TEST_CASE("at feature level 3 a seal fences every arc even if no boot has ended") {
  State state = founded(3);
  state.feature_level = 3;
  const Result<Applied> sealed = apply(state, command(SealBoots{}));
  REQUIRE(sealed.has_value());
  CHECK(state.closing.sealed == 0);
  for (const Epoch changed : state.changed_at) CHECK(changed == sealed->epoch);
}

TEST_CASE("boots are closed by the proof of their own seal only") {
  State state = founded(3);
  restart(state, 2, 5);
  CHECK(refused(state, CloseBoots{0, digests(state)}).code == ErrorCode::stale_epoch);
  const Epoch first = done(state, SealBoots{}).epoch;
  const Epoch second = done(state, SealBoots{}).epoch;
  CHECK(refused(state, CloseBoots{first, digests(state)}).code == ErrorCode::stale_epoch);
  done(state, CloseBoots{second, digests(state)});
  CHECK(state.closing.closed.up_to == std::map<NodeId, Boot>{{n2, 4}});
  CHECK_FALSE(has_unclosed_boots(state));
  CHECK(refused(state, CloseBoots{second, digests(state)}).code == ErrorCode::stale_epoch);
}

TEST_CASE("the proof may come in parts, which a new leader begins anew") {
  State state = founded(3);
  restart(state, 2, 5);
  const Epoch sealed = done(state, SealBoots{}).epoch;
  const auto wrong = [&](std::vector<ArcDigest> part) {
    return refused(state, CloseBoots{sealed, std::move(part)}).code == ErrorCode::invalid_argument;
  };
  CHECK(wrong({}));
  CHECK(wrong(digests(1, 16)));
  done(state, CloseBoots{sealed, digests(0, 9)});
  CHECK(has_unclosed_boots(state));
  CHECK(decode_state(encode_state(state)).has_value());
  CHECK(wrong(digests(8, 16)));
  CHECK(wrong(digests(10, 16)));
  CHECK(wrong(digests(9, 17)));
  CHECK(wrong({{9, 3, 1}, {11, 3, 1}}));
  done(state, CloseBoots{sealed, digests(0, 5)});
  done(state, CloseBoots{sealed, digests(5, 16)});
  CHECK_FALSE(has_unclosed_boots(state));
  CHECK(state.closing.closed.digests == digests(state));
  CHECK(state.closing.proof.empty());
}

TEST_CASE("a run that ends after the seal is not closed with it") {
  State state = founded(3);
  restart(state, 2, 5);
  const Epoch sealed = done(state, SealBoots{}).epoch;
  restart(state, 1, 2);
  done(state, CloseBoots{sealed, digests(state)});
  CHECK_FALSE(state.closing.closed.up_to.contains(n1));
  CHECK(has_unclosed_boots(state));
}

TEST_CASE("owners that change after the seal make its proof worthless") {
  State state = founded(3);
  restart(state, 2, 5);
  const Epoch sealed = done(state, SealBoots{}).epoch;
  done(state, StageLeave{n3});
  done(state, plan(state));
  CHECK(refused(state, SealBoots{}).code == ErrorCode::busy);
  CHECK(refused(state, CloseBoots{sealed, digests(state)}).code == ErrorCode::stale_epoch);
  carry_through(state);
  CHECK(refused(state, CloseBoots{sealed, digests(state)}).code == ErrorCode::stale_epoch);
  const Epoch again = done(state, SealBoots{}).epoch;
  done(state, CloseBoots{again, digests(state)});
  CHECK(state.closing.closed.up_to.at(n3) == std::numeric_limits<Boot>::max());
}

// Pulls are named by the epoch at which their arc changed: one that a fence made stale once waited
// for ever.
TEST_CASE("arcs on their way go on in new sessions after a bucket was dropped") {
  State state = founded(3);
  done(state, SetBucket{"b", {}});
  done(state, join(9, "n9"));
  done(state, plan(state));
  done(state, StartArcs{state.change->id, in_phase(state, ArcPhase::before)});
  done(state, DropBucket{"b"});
  for (const ring::Arc arc : in_phase(state, ArcPhase::write_both))
    CHECK(state.change->arcs[arc].session == state.changed_at[arc]);
  carry_through(state);
  CHECK_FALSE(state.change.has_value());
}

}  // namespace
}  // namespace ouro::cluster::apply_boots_test
