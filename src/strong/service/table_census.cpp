#include "strong/service/table_census.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::strong {

Task<TableSurvey> take_table_census(ShardClient& client, Target target) {
  Outcome<BucketRoute> route = client.route(target.bucket);
  if (!route || !route->has_tables) co_return TableSurvey();
  std::vector<ShardResponse> responses;
  do {
    const SharedBytes request = route->encode(TablesCall{target.tables});
    std::vector<LeaderCall> calls;
    for (const std::uint32_t shard : route->layout.all())
      calls.push_back({route->address(shard), request, RetryState::Kind::read, target.deadline});
    responses = co_await client.call_all(std::move(calls));
  } while (std::ranges::any_of(responses, has_moved) && client.refresh(*route));
  std::vector<TableSurvey> reports(responses.size());
  for (std::size_t at = 0; at < responses.size(); ++at)
    if (auto* const report = std::get_if<TableSurvey>(&responses[at]))
      reports[at] = std::move(*report);
  co_return merge_surveys(reports);
}

Task<Outcome<std::vector<StreamPage>>> read_stream_pages(ShardClient& client, Target target,
                                                         std::vector<unsigned> shards,
                                                         StreamCall request) {
  const Outcome<BucketRoute> route = client.route(target.bucket);
  if (!route) co_return route.error();
  const std::shared_ptr<const cluster::View> view = client.view();
  const cluster::StrongBucket* const bucket = view->strong(target.bucket);
  const SharedBytes encoded = route->encode(request);
  std::vector<LeaderCall> calls;
  for (const unsigned shard : shards) {
    if (bucket == nullptr || shard >= bucket->count())
      co_return Failure{FailureCode::no_leader, "this node does not know the shard yet"};
    calls.push_back({route->address(shard), encoded, RetryState::Kind::read, target.deadline});
  }
  std::vector<ShardResponse> responses = co_await client.call_all(std::move(calls));
  std::vector<StreamPage> pages;
  for (ShardResponse& response : responses) {
    Outcome<StreamPage> page = expect_response<StreamPage>(std::move(response));
    if (!page) co_return page.error();
    pages.push_back(*std::move(page));
  }
  co_return pages;
}

}  // namespace ouro::strong
