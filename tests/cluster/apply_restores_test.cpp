// Restore locks, and the replacement of buckets.
#include "cluster/state/state_codec.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/region_fixture.hpp"

namespace ouro::cluster::apply_restores_test {
namespace {

using namespace testing;

BucketProperties with_shards(unsigned shards) {
  BucketProperties properties;
  properties.conflicts = shards > 0 ? Conflicts::strong : Conflicts::lww;
  properties.shards = shards;
  return properties;
}

bool is_locked(const State& state, std::string_view key) {
  return lock_of_key(view_of(state).restore_locks("b"), key) != nullptr;
}

void seal_shard(State& state, unsigned shard) {
  done(state, ReportShard{"b", shard, state.strong.at("b").shards.at(shard).group, 0, true});
}

TEST_CASE("a lock covers the keys and ranges with its prefix") {
  const std::vector<RestoreLock> locks{{1, "m/"}};
  CHECK(lock_of_key(locks, "m/1") != nullptr);
  CHECK(lock_of_key(locks, "m") == nullptr);
  CHECK(lock_in_range(locks, "", "") != nullptr);
  CHECK(lock_in_range(locks, "m/5", "m/6") != nullptr);
  CHECK(lock_in_range(locks, "a", "m/") == nullptr);
  CHECK(lock_in_range(locks, "m0", "") == nullptr);
}

TEST_CASE("a restore takes over the locks that it covers, and ends only its own") {
  State state = founded_at(4, 3);
  const Epoch locked = done(state, BeginRestore{1, "a/1", {"b"}}).epoch;
  CHECK(state.changed_at.front() == locked);
  done(state, BeginRestore{2, "z/", {"b"}});
  done(state, BeginRestore{3, "a/", {"b"}});
  CHECK(!done(state, EndRestore{1}).changed);
  CHECK(is_locked(*decode_state(encode_state(state)), "a/1"));
  done(state, EndRestore{3});
  CHECK((!is_locked(state, "a/1") && is_locked(state, "z/1")));
  done(state, DropBucket{"b"});
  CHECK(state.restore_locks.empty());
}

TEST_CASE("the most recent restores are remembered after they end") {
  State state = founded_at(4, 3);
  Epoch last = 0;
  for (std::uint64_t restore = 1; restore <= StateLimits::restores + 1; ++restore) {
    last = done(state, BeginRestore{restore, "", {"b"}}).epoch;
    done(state, EndRestore{restore});
  }
  const State decoded = *decode_state(encode_state(state));
  REQUIRE(decoded.restores.size() == StateLimits::restores);
  CHECK(decoded.restores.front().restore == 2);
  CHECK(decoded.restores.back().epoch == last);
}

TEST_CASE("restore locks are bounded") {
  State state = founded_at(4, 3);
  CHECK(!apply(state, command(BeginRestore{0, "", {"b"}})));
  CHECK(!apply(state, command(BeginRestore{1, "", {""}})));
  for (std::size_t i = 0; i < restore_locks_per_bucket_max; ++i)
    done(state, BeginRestore{i + 1, std::to_string(i) + "/", {"b"}});
  CHECK(apply(state, command(BeginRestore{99, "z", {"b"}})).error().code == ErrorCode::busy);
}

TEST_CASE("only the restore that has locked a whole bucket replaces it") {
  State state = founded_at(4, 3);
  done(state, BeginRestore{1, "", {"b"}});
  done(state, BeginRestore{2, "a/", {"b"}});
  CHECK(!apply(state, command(ReplaceBucket{"b", 2, with_shards(0)})));
  done(state, ReplaceBucket{"b", 1, with_shards(0)});
  CHECK((bucket(state, "b").conflicts == Conflicts::lww && bucket(state, "b").generation > 1));
  done(state, EndRestore{1});
  CHECK(!apply(state, command(ReplaceBucket{"b", 1, with_shards(0)})));
}

TEST_CASE("a strong bucket becomes its successor in the epoch in which its last shard is sealed") {
  for (const unsigned shards : {4U, 0U}) {
    State state = founded_at(4, 3);
    create_strong(state, "b", with_shards(2));
    const Era era = state.era;
    done(state, BeginRestore{1, "", {"b"}});
    CHECK(!apply(state, command(ReplaceBucket{"b", 1, with_shards(3)})));
    done(state, ReplaceBucket{"b", 1, with_shards(shards)});
    seal_shard(state, 0);
    state = *decode_state(encode_state(state));
    CHECK(bucket(state, "b").shards == 2);
    const Epoch before = state.epoch;
    seal_shard(state, 1);
    CHECK(state.epoch == before + 1);
    CHECK(bucket(state, "b").conflicts == with_shards(shards).conflicts);
    CHECK(state.era == era + (shards > 0 ? 1 : 0));
    CHECK((state.successors.empty() && is_locked(state, "k")));
  }
}

TEST_CASE("dropping a bucket that is being replaced cancels the replacement") {
  State state = founded_at(4, 3);
  create_strong(state, "b", with_shards(1));
  done(state, BeginRestore{1, "", {"b"}});
  done(state, ReplaceBucket{"b", 1, with_shards(1)});
  done(state, DropBucket{"b"});
  seal_shard(state, 0);
  CHECK((state.strong.empty() && state.restore_locks.empty()));
}

}  // namespace
}  // namespace ouro::cluster::apply_restores_test
