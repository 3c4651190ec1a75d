// POST /v1/backup/check: whether a restore could drop and configure its buckets.
#include "api/admin/bucket_json.hpp"
#include "api/backup/backup_json.hpp"
#include "api/http/routes.hpp"
#include "cluster/planning/bucket_trial.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <set>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

cluster::BucketTrial begin_trial(const Services& with) {
  const auto state = with.administration.state();
  std::set<NodeId> down;
  for (const auto& [id, member] : state->members)
    if (!with.reachable(id)) down.insert(id);
  return {*state, std::move(down)};
}

Status try_step(cluster::BucketTrial& trial, const RestoreStep& step) {
  const Checked<cluster::BucketProperties> wanted =
      parse_properties(step.properties, trial.state(), step.drop ? std::string() : step.bucket);
  if (!wanted) return Error{ErrorCode::invalid_argument, wanted.error().detail};
  return step.drop ? trial.replace(step.bucket, *wanted) : trial.configure(step.bucket, *wanted);
}

}  // namespace

Task<HttpResponse> post_backup_check(Call call) {
  const Checked<std::vector<RestoreStep>> steps = parse_restore_steps(call.request.body.view());
  if (!steps) co_return problem_response(steps.error(), call.asked);
  call.caller.describe_change("dry run: nothing was changed");
  const raft::GroupStatus group = co_await call.services.administration.group();
  if (group.leader == NodeId{}) {
    const Error no_leader{ErrorCode::busy,
                          "the metadata group has no leader, so buckets cannot change: use a node "
                          "that reaches a majority of its voters"};
    co_return json_response(call.asked, restore_check_json(no_leader, {}));
  }
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  cluster::BucketTrial trial = begin_trial(call.services);
  for (const RestoreStep& step : *steps) {
    if (const Status tried = try_step(trial, step); !tried)
      co_return json_response(call.asked, restore_check_json(tried, step.bucket));
    co_await yield_to(executor);
  }
  co_return json_response(call.asked, restore_check_json(Status(), {}));
}

}  // namespace ouro::api
