// The status of a strong bucket's shards, and their forced recovery.
#include "api/admin/cluster_problem.hpp"
#include "api/http/authorize.hpp"
#include "api/http/kind_remedy.hpp"
#include "api/http/routes.hpp"
#include "api/strong/request_json.hpp"
#include "api/strong/response_json.hpp"
#include "api/strong/strong_call.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::api {
namespace {

HttpResponse shard_error_response(const Call& call, const Error& error, bool changes) {
  return problem_response(
      error.code == ErrorCode::not_found
          ? strong_bucket_advice("this request", *call.services.metadata.view(), call.name.bucket)
          : problem_of(error, changes),
      call.asked);
}

}  // namespace

Task<HttpResponse> get_shards(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  strong::AdminRequest request{target->bucket, origin_of(call), target->deadline};
  const Result<std::vector<strong::ShardStatus>> shards =
      co_await call.services.strong_admin.status(std::move(request));
  if (!shards) co_return shard_error_response(call, shards.error(), false);
  co_return json_response(call.asked,
                          shards_json(*shards, *call.services.metadata.view(), target->bucket));
}

Task<HttpResponse> recover_shards(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const Checked<bool> accepted = parse_accept_data_loss(call.request.body.view());
  if (!accepted) co_return problem_response(accepted.error(), call.asked);
  if (!*accepted)
    co_return problem_response(
        Problem(422, "refused",
                "a forced recovery can lose acknowledged writes: set accept_data_loss to confirm"),
        call.asked);
  strong::AdminRequest request{target->bucket, origin_of(call), target->deadline};
  const Result<std::vector<unsigned>> recovered =
      co_await call.services.strong_admin.recover(std::move(request));
  if (!recovered) co_return shard_error_response(call, recovered.error(), true);
  call.caller.describe_change("forced recovery of " + std::to_string(recovered->size()) +
                              " shards of bucket " + target->bucket);
  co_return json_response(call.asked, recovered_json(*recovered));
}

}  // namespace ouro::api
