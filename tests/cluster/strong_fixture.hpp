// Creates strong buckets in a State, and stands in for their shards' leaders.
#pragma once

#include "tests/cluster/state_fixture.hpp"

#include <string>
#include <vector>

namespace ouro::cluster::testing {

inline BucketProperties strong_properties(unsigned shards, unsigned n = 3) {
  BucketProperties properties;
  properties.conflicts = Conflicts::strong;
  properties.shards = shards;
  properties.n = n;
  return properties;
}

inline void create_strong_bucket(State& state, const std::string& name,
                                 const BucketProperties& properties) {
  const Epoch since = done(state, CreateStrong{name, CreateStep::suspend, 0, properties}).epoch;
  done(state, CreateStrong{name, CreateStep::confirm, since, properties});
  done(state, CreateStrong{name, CreateStep::activate, since, properties});
}

inline void report_all(State& state, const std::string& name, bool sealed = false) {
  const std::vector<ShardPlacement> shards = state.strong.at(name).shards;
  for (unsigned shard = 0; shard < shards.size(); ++shard)
    done(state, ReportShard{name, shard, shards[shard].group, shards[shard].wanted_at, sealed});
}

}  // namespace ouro::cluster::testing
