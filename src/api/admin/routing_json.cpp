#include "api/admin/routing_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/http/text.hpp"
#include "cluster/state/quorum.hpp"
#include "ring/token.hpp"

#include <span>
#include <utility>

namespace ouro::api {
namespace {

/// The positions of `replicas` in view.nodes(). Removed members are left out.
Json member_indexes(const cluster::View& view, std::span<const NodeId> replicas) {
  Json indexes = Json::array();
  for (const NodeId id : replicas)
    if (const cluster::Node* const node = view.node(id))
      indexes.push_back(node - view.nodes().data());
  return indexes;
}

}  // namespace

std::string routing_table_json(const cluster::View& view, std::string_view bucket) {
  const cluster::StrongBucket* const sharded = view.strong(bucket);
  const bool has_shards = sharded != nullptr && !sharded->shards.empty();
  Json ranges = Json::array();
  if (has_shards) {
    const unsigned count = sharded->count();
    for (unsigned range = 0; range < count; ++range) {
      const unsigned shard = sharded->shard_of(ring::first_token(range, count));
      ranges.push_back(member_indexes(view, sharded->shards[shard].wanted));
    }
  } else {
    for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc)
      ranges.push_back(
          member_indexes(view, cluster::placement_of(view, bucket, arc).replicas.writes));
  }
  Json names = Json::array();
  for (const cluster::Node& node : view.nodes()) names.push_back(node.name);
  return dump_json({{"epoch", view.epoch()},
                    {"seed", hex16(ring::bucket_seed(view.hash_seed(), bucket))},
                    {"placement", view.bucket(bucket).placement},
                    {"reads", has_shards ? "first" : "any"},
                    {"nodes", std::move(names)},
                    {"ranges", std::move(ranges)}});
}

}  // namespace ouro::api
