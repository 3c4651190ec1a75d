// /v1/indexes: declaring and dropping indexes, and the progress of their builds on all nodes.
#include "api/admin/cluster_problem.hpp"
#include "api/admin/index_json.hpp"
#include "api/admin/metadata_change.hpp"
#include "api/http/routes.hpp"
#include "api/monitoring/documents/index_builds.hpp"
#include "api/monitoring/documents/node_documents.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

constexpr Duration index_announcing_time = std::chrono::seconds(1);

/// Of the index that the path names, or else of all indexes of its bucket, or else of all buckets.
Task<std::vector<IndexStatus>> statuses_of(const Call& call) {
  const Services& with = call.services;
  const kv::KeyName& wanted = call.name;
  const std::shared_ptr<const cluster::View> view = with.metadata.view();
  std::vector<std::string> buckets;
  for (const auto& [bucket, indexes] : view->parts().indexes)
    if (wanted.bucket.empty() || bucket == wanted.bucket) buckets.push_back(bucket);
  std::vector<NodeDocument> nodes;
  if (with.documents != nullptr && !buckets.empty()) {
    DocumentRequest request{index_builds_document, {{"bucket", wanted.bucket}}};
    nodes = co_await with.documents->of_all(std::move(request));
  }
  const std::map<NodeId, IndexReports> reports = parse_index_builds(*view, nodes);
  const auto reachable = [&with](NodeId node) { return with.reachable(node); };
  std::vector<IndexStatus> statuses;
  for (const std::string& bucket : buckets)
    for (const cluster::IndexDefinition& index : view->indexes(bucket)) {
      if (!wanted.key.empty() && index.name != wanted.key) continue;
      statuses.push_back(index_status(*view, bucket, index, reports, reachable));
      if (wanted.bucket.empty()) statuses.back().bucket = bucket;
      if (!call.caller.may_bucket(Verb::list, bucket)) statuses.back().oversized_keys.clear();
    }
  co_return statuses;
}

Task<HttpResponse> index_response(const Call& call, unsigned status) {
  const auto& [bucket, name] = call.name;
  const std::vector<IndexStatus> found = co_await statuses_of(call);
  if (!found.empty()) co_return json_response(call.asked, index_json(found.front()), status);
  const std::shared_ptr<const cluster::View> view = call.services.metadata.view();
  const Problem unknown(404, "unknown_index",
                        cluster::unknown_index_text(bucket, name, view->indexes(bucket)));
  co_return problem_response(unknown, call.asked);
}

/// Also waits for the other nodes, so that a client may query through any of them.
Task<Checked<cluster::Applied>> change_index(const Call& call, cluster::CommandBody command) {
  const Services& with = call.services;
  Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  if (!applied) {
    Problem problem = problem_of(applied.error(), true);
    if (applied.error().code == ErrorCode::not_found) problem.code = "unknown_index";
    co_return problem;
  }
  co_await with.administration.announce(applied->epoch, with.clock.now() + index_announcing_time);
  co_return *std::move(applied);
}

}  // namespace

Task<HttpResponse> get_indexes(Call call) {
  // Older nodes report on one bucket at a time.
  if (call.name.bucket.empty() && !call.services.metadata.view()->supports(Feature::index_v2)) {
    const Error early = feature_error(Feature::index_v2, "listing the indexes of all buckets");
    co_return problem_response(problem_of(early, false), call.asked);
  }
  const std::vector<IndexStatus> indexes = co_await statuses_of(call);
  co_return json_response(call.asked, indexes_json(indexes));
}

Task<HttpResponse> get_index_status(Call call) { co_return co_await index_response(call, 200); }

Task<HttpResponse> put_index(Call call) {
  const Services& with = call.services;
  const std::string& bucket = call.name.bucket;
  Checked<cluster::IndexDefinition> index = parse_index(call.name.key, call.request.body.view());
  if (!index) co_return problem_response(index.error(), call.asked);
  if (!cluster::is_indexable(with.metadata.view()->bucket(bucket))) {
    const Problem wrong(409, "wrong_type",
                        "counters, sets and strong buckets cannot have indexes; a strong bucket "
                        "can be queried without one");
    co_return problem_response(wrong, call.asked);
  }
  if (with.metadata.view()->supports(Feature::index_v2)) {
    index->version = cluster::index_version_max;
  } else if (index->ignore_case != 0) {
    const Error early = feature_error(Feature::index_v2, "an index with ignore_case");
    co_return problem_response(problem_of(early, false), call.asked);
  }
  if (const Status valid = cluster::check_index(*index); !valid)
    co_return problem_response(problem_of(valid.error(), false), call.asked);
  index->id = with.random.next() | 1;
  cluster::CommandBody command = cluster::CreateIndex{bucket, *std::move(index)};
  const Checked<cluster::Applied> applied = co_await change_index(call, std::move(command));
  if (!applied) co_return problem_response(applied.error(), call.asked);
  const unsigned status = applied->changed ? 201 : 200;
  co_return co_await index_response(call, status);
}

Task<HttpResponse> delete_index(Call call) {
  if (call.name.key.size() > cluster::IndexLimits::name_bytes)
    co_return co_await index_response(call, 404);
  cluster::CommandBody command = cluster::DropIndex{call.name.bucket, call.name.key};
  const Checked<cluster::Applied> applied = co_await change_index(call, std::move(command));
  if (!applied) co_return problem_response(applied.error(), call.asked);
  co_return new_response(204, call.asked);
}

}  // namespace ouro::api
