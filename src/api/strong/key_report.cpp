// GET /v1/debug/key/{bucket}/{key} for a strong bucket.
#include "api/admin/cluster_problem.hpp"
#include "api/http/authorize.hpp"
#include "api/http/routes.hpp"
#include "api/strong/key_report_json.hpp"
#include "api/strong/strong_call.hpp"
#include "cluster/state/strong_bucket.hpp"
#include "kv/model/types/member_key.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <utility>
#include <vector>

namespace ouro::api {

Task<HttpResponse> get_strong_key_report(Call call) {
  constexpr Duration step_time = std::chrono::milliseconds(2500);
  const Services& with = call.services;
  const std::string& bucket = call.name.bucket;
  StrongKeyReport report;
  report.name = call.name;

  // The read comes first: a replica that has the leader's log afterwards has what the read saw.
  strong::Txn get;
  get.then.emplace_back().key = call.name.key;
  strong::Target target{bucket, with.clock.now() + step_time};
  strong::Outcome<strong::TxnResult> read =
      co_await with.strong.execute(std::move(target), std::move(get));
  report.as_of = with.clock.wall();
  if (!read && !read.error().retryable()) co_return failure_response(read.error(), call.asked);
  if (!read)
    report.read_error = read.error().detail;
  else if (read->results.front().existed)
    report.value = std::move(read->results.front().value);

  strong::AdminRequest survey{bucket, origin_of(call), with.clock.now() + step_time};
  const Result<std::vector<strong::ShardStatus>> shards =
      co_await with.strong_admin.status(std::move(survey));
  if (!shards) co_return problem_response(problem_of(shards.error(), false), call.asked);
  const auto view = with.metadata.view();
  report.token = kv::token_of_key(view->hash_seed(), bucket, view->bucket(bucket), call.name.key);
  for (const strong::ShardStatus& shard : *shards)
    if (!shard.incoming && report.shard.first_token <= shard.first_token &&
        shard.first_token <= report.token)
      report.shard = shard;
  for (const NodeId node : report.shard.lagging)
    if (node != with.self && !with.reachable(node)) report.unreachable.push_back(node);
  co_return json_response(call.asked, strong_key_report_json(report, *view));
}

}  // namespace ouro::api
