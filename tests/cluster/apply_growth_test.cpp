// Strong buckets in the metadata at feature level 5: doublings, indexes and the type dynamodb.
#include "tests/cluster/strong_fixture.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::cluster::apply_growth_test {

using namespace testing;

State with_bucket(unsigned shards, std::uint32_t level = 5) {
  State state = founded_at(level, 3);
  create_strong_bucket(state, "b", strong_properties(shards));
  return state;
}

ReportSplit split_of(const State& state, unsigned shard) {
  const StrongBucket& known = state.strong.at("b");
  return {"b", shard, known.era, depth_for(known.count())};
}

State reloaded(const State& state) {
  const Result<State> read = decode_state(encode_state(state));
  REQUIRE(read.has_value());
  return *read;
}

CreateIndex unique_index(std::uint64_t id, std::string prefix, std::string name = "b") {
  return {std::move(name),
          {.name = "i" + std::to_string(id),
           .fields = {"a"},
           .id = id,
           .version = 2,
           .unique = true,
           .prefix = std::move(prefix)}};
}

TEST_CASE("a child owns exactly the upper half of its parent's tokens") {
  for (const unsigned first : {1U, 2U, 16U})
    for (unsigned child = first; child < shards_max; ++child) {
      const unsigned depth = initial_depth(child, first), parent = parent_shard(child);
      const ring::Token start = first_token_of(child, first),
                        width = ring::Token{1} << (64 - depth);
      CHECK(child_shard(parent, depth - 1) == child);
      CHECK(start == first_token_of(parent, first) + width);
      CHECK(shard_at_depth(start - 1, first, depth) == parent);
      CHECK(shard_at_depth(start, first, depth) == child);
      CHECK(shard_at_depth(start + width - 1, first, depth) == child);
      CHECK(shard_at_depth(start, first, depth - 1) == parent);
    }
}

TEST_CASE("a bucket reaches its minimum by one doubling after another, and moves no parent") {
  State state = with_bucket(2);
  const StrongBucket before = state.strong.at("b");
  done(state, SetBucket{"b", strong_properties(8)});
  const StrongBucket begun = state.strong.at("b");
  REQUIRE(begun.count() == 4);
  CHECK(std::equal(before.shards.begin(), before.shards.end(), begun.shards.begin()));
  CHECK(begun.era == before.era);
  CHECK(begun.shards[3].group > before.era);
  CHECK(begun.shard_of(~ring::Token{0}) == 1);
  CHECK(refused(state, GrowShards{"b", before.first_era, 4}).code == ErrorCode::busy);

  const ReportSplit first = split_of(state, 1);
  done(state, first);
  CHECK(state.strong.at("b").shard_of(~ring::Token{0}) == 3);
  CHECK(reloaded(state).strong.at("b") == state.strong.at("b"));
  done(state, split_of(state, 0));
  unchanged(state, first);
  for (unsigned shard = 0; shard < 4; ++shard) done(state, split_of(state, shard));
  CHECK(state.strong.at("b").count() == 8);
  CHECK(state.strong.at("b").first_shards() == 2);
  CHECK_FALSE(state.strong.at("b").is_growing());
}

TEST_CASE("lowering the minimum cancels the doublings that have not begun") {
  State state = with_bucket(1);
  done(state, SetBucket{"b", strong_properties(64)});
  done(state, SetBucket{"b", strong_properties(1)});
  done(state, split_of(state, 0));
  CHECK(state.strong.at("b").count() == 2);
}

TEST_CASE("a repeated command doubles once, and never another bucket of the same name") {
  State state = with_bucket(1);
  const GrowShards grow{"b", state.era, 1};
  done(state, grow);
  unchanged(state, grow);
  const ReportSplit late = split_of(state, 0);
  done(state, DropBucket{"b"});
  report_all(state, "b", true);
  create_strong_bucket(state, "b", strong_properties(1));
  CHECK(refused(state, grow).code == ErrorCode::not_found);
  done(state, GrowShards{"b", state.era, 1});
  CHECK(refused(state, late).code == ErrorCode::stale_epoch);
}

TEST_CASE("growth is refused at once if its last doubling would not fit") {
  State state = with_bucket(1);
  create_strong_bucket(state, "other", strong_properties(128));
  CHECK(refused(state, SetBucket{"b", strong_properties(256)}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, GrowShards{"other", state.era, 128}).code == ErrorCode::invalid_argument);
  done(state, SetBucket{"b", strong_properties(128)});
}

TEST_CASE("a split that was reported before a forced recovery does not count") {
  State state = with_bucket(1);
  done(state, SetBucket{"b", strong_properties(2)});
  const ReportSplit late = split_of(state, 0);
  done(state, RecoverShards{"b", late.era, {{1, NodeId(1)}}});
  CHECK(refused(state, late).code == ErrorCode::stale_epoch);
  done(state, split_of(state, 0));
}

TEST_CASE("growth and indexes of strong buckets need feature level 5") {
  State state = with_bucket(1, 4);
  CHECK(refused(state, SetBucket{"b", strong_properties(2)}).code == ErrorCode::invalid_argument);
  CHECK(refused(state, CreateIndex{"b", {"i", {"a"}, "", 7}}).code == ErrorCode::invalid_argument);
}

TEST_CASE("eight indexes may cover one key, and they are dropped with their strong bucket") {
  State state = with_bucket(1);
  for (std::uint64_t id = 1; id <= 16; ++id) done(state, unique_index(id, id <= 8 ? "a/" : "b/"));
  for (const char* const prefix : {"", "a", "b/", "b/c"})
    CHECK(refused(state, unique_index(17, prefix)).code == ErrorCode::invalid_argument);
  CHECK(refused(state, unique_index(1, "c/")).code == ErrorCode::exists);
  CHECK(refused(state, unique_index(17, "", "eventual")).code == ErrorCode::invalid_argument);
  CHECK(reloaded(state).indexes.at("b") == state.indexes.at("b"));
  done(state, DropBucket{"b"});
  report_all(state, "b", true);
  CHECK(state.indexes.empty());
}

TEST_CASE("a bucket of type dynamodb is strong, and keeps its type and placement") {
  State state = founded_at(5, 3);
  BucketProperties eventual, tables = strong_properties(1);
  eventual.type = tables.type = BucketType::dynamodb;
  tables.shard_mib = shard_mib_default;
  CHECK(refused(state, SetBucket{"b", eventual}).code == ErrorCode::invalid_argument);
  create_strong_bucket(state, "b", tables);
  CHECK(bucket(state, "b").placement == ":");
  CHECK(bucket(reloaded(state), "b") == bucket(state, "b"));
  CHECK(refused(state, unique_index(1, "")).code == ErrorCode::invalid_argument);
  tables = bucket(state, "b");
  tables.type = BucketType::value;
  CHECK(refused(state, SetBucket{"b", tables}).code == ErrorCode::invalid_argument);
}

}  // namespace ouro::cluster::apply_growth_test
