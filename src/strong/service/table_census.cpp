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

}  // namespace ouro::strong
