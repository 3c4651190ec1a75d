#include "cli/commands/used_buckets.hpp"

#include "cli/commands/scans.hpp"

#include <chrono>
#include <utility>

namespace ouro::cli {

UsedBucketNames fetch_used_buckets(client::Client& client, const Reach& reach) {
  constexpr std::size_t unpaged_limit = 1000;  // where a node that cannot page cuts its list
  UsedBucketNames used;
  for (sdk::Pager pager; pager.more();) {
    Result<client::Answer> answer =
        client.fetch(pager.target("/v1/used-buckets"), std::chrono::milliseconds(reach.timeout_ms));
    if (answer && answer->code == "forbidden") return used;  // it sees only configured buckets
    if (!answer || !answer->ok()) {
      used.failure.emplace(std::move(answer));
      return used;
    }
    try {
      const Json page = Json::parse(answer->body);
      const Json buckets = page.value("buckets", Json::array());
      for (const Json& bucket : buckets) used.names.insert(bucket.at("name").get<std::string>());
      used.partial = used.partial || page.value("partial", buckets.size() >= unpaged_limit);
      pager.advance(*answer, cursor_after(page));
    } catch (const Json::exception&) {
      used.failure.emplace(
          Error{ErrorCode::corruption, "cannot parse the response of /v1/used-buckets"});
      return used;
    }
  }
  return used;
}

}  // namespace ouro::cli
