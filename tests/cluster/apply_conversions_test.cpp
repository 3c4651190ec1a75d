// The steps of a conversion in the metadata.
#include "cluster/state/edit_basis.hpp"
#include "cluster/state/state_codec.hpp"
#include "tests/cluster/state_fixture.hpp"

namespace ouro::cluster::apply_conversions_test {
namespace {

using namespace testing;
using Step = ConversionStep;

ConvertBucket step_of(const State& state, std::uint64_t run, Step step) {
  BucketProperties target;
  target.conflicts = Conflicts::strong;
  target.shards = 1;
  return {"b", run, step, target, bucket_basis(state, "b"), {50, true, false}};
}

void take(State& state, std::uint64_t run, std::initializer_list<Step> steps) {
  for (const Step step : steps) {
    const Epoch before = state.epoch;
    CHECK(done(state, step_of(state, run, step)).epoch == before + 1);
    const Result<State> decoded = decode_state(encode_state(state));
    REQUIRE(decoded.has_value());
    state = *decoded;
  }
}

TEST_CASE("a conversion ends with a strong bucket, a retry fence and no lock", "[convert]") {
  State state = founded_at(6, 3);
  take(state, 1, {Step::begin, Step::stage, Step::fence, Step::replace});
  const std::string staging = state.conversions.at("b").staging();
  CHECK_FALSE(done(state, step_of(state, 1, Step::replace)).changed);
  take(state, 1, {Step::finish});
  CHECK(state.strong.at("b").phase == StrongPhase::active);
  CHECK(state.strong.at(staging).phase == StrongPhase::dropping);
  CHECK(state.retry_fences.at("b") == RetryFence{50, true, false});
  CHECK(state.restore_locks.empty());
  refused(state, step_of(state, 1, Step::begin));
}

TEST_CASE("a conversion records its generations from feature level 7 on", "[convert]") {
  for (const unsigned level : {6U, 7U}) {
    State state = founded_at(level, 3);
    take(state, 1, {Step::begin, Step::stage, Step::fence, Step::replace, Step::finish});
    REQUIRE(state.converted.contains("b") == (level == 7));
    if (level == 7)
      CHECK(state.converted.at("b") == ConvertedGenerations{1, bucket(state, "b").generation});
  }
}

TEST_CASE("no step of a conversion discards the only complete copy", "[convert]") {
  State state = founded_at(6, 3);
  take(state, 1, {Step::begin, Step::stage});
  for (const Step early : {Step::replace, Step::revert, Step::finish})
    refused(state, step_of(state, 1, early));
  take(state, 1, {Step::fence, Step::replace});
  take(state, 2, {Step::begin});
  CHECK(refused(state, step_of(state, 1, Step::finish)).code == ErrorCode::exists);
  for (const Step wrong : {Step::stage, Step::cancel, Step::finish})
    refused(state, step_of(state, 2, wrong));
}

TEST_CASE("other commands leave a conversion's buckets and locks alone", "[convert]") {
  State state = founded_at(6, 3);
  take(state, 1, {Step::begin, Step::stage});
  refused(state, EndRestore{1});
  refused(state, TruncateBucket{"b"});
  for (const std::string& name : {std::string("b"), state.conversions.at("b").staging()}) {
    refused(state, DropBucket{name});
    refused(state, BeginRestore{9, "", {name}});
  }
  take(state, 1, {Step::cancel});
  CHECK(bucket(state, "b") == state.defaults);
  CHECK(state.retry_fences.empty());
  done(state, TruncateBucket{"b"});
}

TEST_CASE("a copy that may have missed a former replica replaces nothing", "[convert]") {
  State state = founded_at(6, 3);
  take(state, 1, {Step::begin});
  State unsettled = state;
  unsettled.members.begin()->second.leftover.insert(0);
  CHECK(refused(unsettled, step_of(state, 1, Step::stage)).code == ErrorCode::busy);
  take(state, 1, {Step::stage, Step::fence});
  state.ended_changes.emplace_back().ended = state.epoch;
  CHECK(refused(state, step_of(state, 1, Step::replace)).code == ErrorCode::denied);
}

TEST_CASE("an abort after the replacement brings the old properties back", "[convert]") {
  State state = founded_at(6, 3);
  take(state, 1, {Step::begin, Step::stage, Step::fence, Step::replace});
  take(state, 2, {Step::begin, Step::revert});
  refused(state, step_of(state, 2, Step::finish));
  done(state, ReportShard{"b", 0, state.strong.at("b").shards.at(0).group, 0, true});
  take(state, 2, {Step::finish});
  BucketProperties returned = bucket(state, "b");
  returned.generation = state.defaults.generation;
  CHECK(returned == state.defaults);
}

}  // namespace
}  // namespace ouro::cluster::apply_conversions_test
