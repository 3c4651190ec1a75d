#include "tests/cluster/state_fixture.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/must.hpp"

#include <string>

namespace ouro::cluster::apply_indexes_test {
namespace {

using namespace ouro::cluster::testing;

CreateIndex create(const std::string& bucket, const std::string& name, std::uint64_t id) {
  return {bucket, {name, {"customer", "-at"}, "", id}};
}

TEST_CASE("an index configures its bucket, survives a truncate, and goes with a drop") {
  State state = founded_at(4, 3);
  const BucketProperties before = bucket(state, "b");
  done(state, create("b", "recent", 7));
  CHECK((state.buckets.contains("b") && bucket(state, "b") == before));
  CHECK(indexes_of(state, "b")[0].epoch == state.epoch);
  unchanged(state, create("b", "recent", 8));
  CreateIndex other = create("b", "recent", 9);
  other.index.delimiter = "/";
  CHECK(refused(state, other).code == ErrorCode::exists);
  CHECK(indexes_of(must(decode_state(encode_state(state))), "b").size() == 1);

  done(state, TruncateBucket{"b"});
  CHECK(indexes_of(state, "b").size() == 1);
  done(state, DropBucket{"b"});
  CHECK(state.indexes.empty());
  CHECK(refused(state, DropIndex{"b", "recent"}).code == ErrorCode::not_found);
}

TEST_CASE("indexes are limited, and keep their bucket from becoming a type without them") {
  State state = founded_at(4, 3);
  for (std::uint64_t i = 1; i <= IndexLimits::per_key; ++i)
    done(state, create("b", "i" + std::to_string(i), i));
  CHECK(refused(state, create("b", "more", 99)).code == ErrorCode::invalid_argument);
  CHECK(refused(state, create("c", "bad name", 99)).code == ErrorCode::invalid_argument);
  BucketProperties counters, strong;
  counters.type = BucketType::counter;
  strong.conflicts = Conflicts::strong;
  strong.shards = 1;
  CHECK(
      refused(state, SetBucket{"b", counters, BucketContent::nothing}).message.contains("indexes"));
  CHECK(refused(state, CreateStrong{"b", CreateStep::suspend, 0, strong})
            .message.contains("indexes"));
}

}  // namespace
}  // namespace ouro::cluster::apply_indexes_test
