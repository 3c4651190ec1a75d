// GET /v1/history/{bucket}: how many of a bucket's changes are retained.
#include "api/http/json.hpp"
#include "api/http/json_parts.hpp"
#include "api/http/routes.hpp"
#include "api/strong/strong_call.hpp"
#include "cluster/log_limits.hpp"
#include "cluster/state/strong_bucket.hpp"
#include "cluster/state/tables.hpp"
#include "kv/model/bucket_tag.hpp"
#include "kv/repair/desk.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/time_text.hpp"
#include "strong/model/log/retention.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace ouro::api {
namespace {

void put_log_extent(Json& object, const strong::ShardHistory& log) {
  if (log.oldest != 0) object["oldest"] = rfc3339_micros(log.oldest);
  object["bytes"] = log.bytes;
  object["short"] = log.is_short;
}

void put_shard_logs(Json& document, const std::map<std::uint32_t, strong::ShardHistory>& logs,
                    unsigned first_shards) {
  strong::ShardHistory total;
  Json shards = Json::array();
  for (const auto& [shard, log] : logs) {
    Json entry{{"shard", shard}, {"first", log.first}, {"last", log.last}};
    if (shard >= first_shards) entry["parent"] = cluster::parent_shard(shard);
    put_log_extent(entry, log);
    shards.push_back(std::move(entry));
    // What precedes a child's complete log is in its parent's.
    if (shard < first_shards || log.first > 1) total.oldest = std::max(total.oldest, log.oldest);
    total.bytes += log.bytes;
    total.is_short = total.is_short || log.is_short;
  }
  put_log_extent(document, total);
  document["shards"] = std::move(shards);
}

void put_replica_log(Json& document, const kv::RetainedHistory& log, WallTime now) {
  const auto age = static_cast<WallTime>(log.age / std::chrono::microseconds(1));
  const WallTime oldest = log.bytes != 0 ? now - std::min(now, age) : 0;
  put_log_extent(document, {.oldest = oldest, .bytes = log.bytes, .is_short = log.cut_short});
}

bool has_readable_stream(const cluster::TableSet* tables, WallTime now) {
  const auto is_readable = [now](const cluster::SharedTable& table) {
    return table->stream && !cluster::has_expired(*table->stream, now / 1000);
  };
  return tables != nullptr && (std::ranges::any_of(tables->ended_streams, is_readable) ||
                               std::ranges::any_of(tables->by_name, [&](const auto& each) {
                                 return is_readable(each.second);
                               }));
}

/// The lowest limit on any of the bucket's logs, rounded up.
std::uint64_t history_limit_mib(const Call& call, const cluster::View& view) {
  const std::string& name = call.name.bucket;
  const cluster::BucketProperties& bucket = view.bucket(name);
  const bool streams = has_readable_stream(view.tables(name), call.services.clock.wall());
  std::uint64_t bytes =
      streams ? strong::bytes_limit(bucket.history_mib, true) : bucket.history_bytes();
  const cluster::StrongBucket* const sharded = view.strong(name);
  const std::uint64_t id = sharded != nullptr ? sharded->first_era : kv::bucket_hash(name);
  if (const auto limits = call.services.metadata.log_limits())
    for (const auto& [log, limit] : limits->logs)
      if (log.bucket == id) bytes = std::min(bytes, limit.when_full);
  return (bytes + (1U << 20) - 1) >> 20;
}

}  // namespace

Task<HttpResponse> get_bucket_history(Call call) {
  const std::shared_ptr<const cluster::View> view = call.services.metadata.view();
  const cluster::BucketProperties& bucket = view->bucket(call.name.bucket);
  Json document;
  document["bucket"] = call.name.bucket;
  document["history"] = bucket.history_seconds;
  document["history_mib"] = history_limit_mib(call, *view);
  if (const cluster::StrongBucket* const sharded = view->strong(call.name.bucket)) {
    const Checked<strong::Target> target = strong_target(call);
    if (!target) co_return problem_response(target.error(), call.asked);
    const auto logs = co_await call.services.strong.history(*target);
    if (!logs) co_return failure_response(logs.error(), call.asked);
    put_shard_logs(document, *logs, sharded->first_shards());
  } else {
    kv::RepairStatus status;
    if (bucket.watch) status = co_await call.services.repair.status(false);
    put_replica_log(document, status.history[kv::bucket_hash(call.name.bucket)],
                    call.services.clock.wall());
  }
  co_return json_response(call.asked, dump_json(document));
}

}  // namespace ouro::api
