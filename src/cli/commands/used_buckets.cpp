#include "cli/commands/used_buckets.hpp"

#include "runtime/url.hpp"

#include <chrono>
#include <utility>

namespace ouro::cli {

UsedBucketNames fetch_used_buckets(client::Client& client, const Reach& reach) {
  constexpr std::size_t unpaged_limit = 1000;  // where a node that cannot page cuts its list
  UsedBucketNames used;
  for (std::string query;;) {
    Result<client::Answer> answer =
        client.fetch("/v1/used-buckets" + query, std::chrono::milliseconds(reach.timeout_ms));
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
      if (!page.value("more", false)) return used;
      query = "?cursor=" + percent_encode(page.at("cursor").get<std::string>(), false);
    } catch (const Json::exception&) {
      used.failure.emplace(
          Error{ErrorCode::corruption, "cannot parse the response of /v1/used-buckets"});
      return used;
    }
  }
}

}  // namespace ouro::cli
