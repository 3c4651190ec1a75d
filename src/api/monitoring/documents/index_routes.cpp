// /v1/indexes: declaring and dropping indexes, and the progress of their builds.
#include "api/admin/cluster_problem.hpp"
#include "api/admin/index_json.hpp"
#include "api/admin/metadata_change.hpp"
#include "api/http/kind_remedy.hpp"
#include "api/http/routes.hpp"
#include "api/monitoring/documents/index_builds.hpp"
#include "api/monitoring/documents/node_documents.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"
#include "strong/service.hpp"

#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

constexpr Duration index_announcing_time = std::chrono::seconds(1);
constexpr Duration shard_progress_time = std::chrono::seconds(2);

void set_progress(IndexStatus& status, strong::IndexProgress progress) {
  status.ready = progress.state == strong::IndexProgress::State::ready;
  status.failed = progress.state == strong::IndexProgress::State::failed;
  status.percent = progress.percent;
  if (!status.failed)
    for (const std::uint32_t shard : progress.waiting_for)
      status.waiting_for.push_back("shard " + std::to_string(shard));
  status.oversized = !progress.oversized.empty();
  status.oversized_keys = std::move(progress.oversized);
  status.unchecked = !progress.unchecked.empty();
  status.unchecked_keys = std::move(progress.unchecked);
  status.duplicates = std::move(progress.duplicates);
}

/// Fills in the `statuses` of a strong bucket. While it is being dropped, none is ready.
Task<void> read_shard_progress(const Services& with, std::string bucket,
                               std::vector<IndexStatus>& statuses) {
  std::vector<std::uint64_t> ids;
  ids.reserve(statuses.size());
  for (const IndexStatus& status : statuses) ids.push_back(status.definition.id);
  strong::Target target{std::move(bucket), with.clock.now() + shard_progress_time};
  auto progress = co_await with.strong.index_progress(std::move(target), std::move(ids));
  for (std::size_t i = 0; progress && i < statuses.size(); ++i)
    set_progress(statuses[i], std::move(progress->at(i)));
}

using StatusesByBucket = std::map<std::string, std::vector<IndexStatus>>;

/// Fills in the statuses of all eventual buckets, with one request to each node.
Task<void> read_node_progress(const Call& call, const cluster::View& view, StatusesByBucket& all) {
  const Services& with = call.services;
  DocumentRequest request{index_builds_document, {{"bucket", call.name.bucket}}};
  const std::vector<NodeDocument> nodes = co_await with.documents.of_all(std::move(request));
  const std::map<NodeId, IndexReports> reports = parse_index_builds(view, nodes);
  const auto reachable = [&with](NodeId node) { return with.reachable(node); };
  for (auto& [bucket, statuses] : all)
    if (view.strong(bucket) == nullptr)
      for (IndexStatus& status : statuses)
        status = index_status(view, bucket, status.definition, reports, reachable);
}

/// Of the index that the path names, or else of all indexes of its bucket, or else of all buckets.
Task<std::vector<IndexStatus>> statuses_of(const Call& call) {
  const kv::KeyName& wanted = call.name;
  const std::shared_ptr<const cluster::View> view = call.services.metadata.view();
  StatusesByBucket all;
  for (const auto& [bucket, indexes] : view->parts().indexes)
    if (wanted.bucket.empty() || bucket == wanted.bucket)
      for (const cluster::IndexDefinition& index : view->indexes(bucket))
        if (wanted.key.empty() || index.name == wanted.key) all[bucket].push_back({index});
  std::vector<Task<void>> reads;
  for (auto& [bucket, statuses] : all)
    if (view->strong(bucket) != nullptr)
      reads.push_back(read_shard_progress(call.services, bucket, statuses));
  if (reads.size() < all.size()) reads.push_back(read_node_progress(call, *view, all));
  co_await when_all(call.services.clock, std::move(reads));

  std::vector<IndexStatus> listed;
  for (auto& [bucket, statuses] : all)
    for (IndexStatus& status : statuses) {
      const bool may_list = call.caller.may_bucket(Verb::list, bucket);
      if (wanted.bucket.empty()) status.bucket = bucket;
      if (!may_list) {
        status.oversized_keys.clear();
        status.unchecked_keys.clear();
      }
      if (!may_list || !call.caller.may_bucket(Verb::read, bucket)) status.duplicates.clear();
      listed.push_back(std::move(status));
    }
  co_return listed;
}

/// Why the bucket cannot have this index.
std::optional<Problem> problem_with_index(const cluster::View& view, const std::string& bucket,
                                          const cluster::IndexDefinition& index) {
  const cluster::BucketProperties& properties = view.bucket(bucket);
  if (!cluster::is_indexable(properties))
    return Problem(
        409, "wrong_type",
        "a bucket of type " + std::string(cluster::name(properties.type)) + " cannot have indexes");
  const bool is_strong = properties.conflicts == cluster::Conflicts::strong;
  if (!is_strong && (index.unique || !index.prefix.empty()))
    return Problem(409, "wrong_type",
                   strong_bucket_advice("an index with unique or prefix", view, bucket).detail);
  return std::nullopt;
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
  const std::vector<IndexStatus> indexes = co_await statuses_of(call);
  co_return json_response(call.asked, indexes_json(indexes));
}

Task<HttpResponse> get_index_status(Call call) { co_return co_await index_response(call, 200); }

Task<HttpResponse> put_index(Call call) {
  const Services& with = call.services;
  const std::string& bucket = call.name.bucket;
  Checked<cluster::IndexDefinition> index = parse_index(call.name.key, call.request.body.view());
  if (!index) co_return problem_response(index.error(), call.asked);
  if (const auto problem = problem_with_index(*with.metadata.view(), bucket, *index))
    co_return problem_response(*problem, call.asked);
  index->version = cluster::index_version_max;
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
