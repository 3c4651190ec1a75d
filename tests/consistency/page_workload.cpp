// Lists and queries of documents that are too large for the outline of a page, while transactions
// rewrite them. A value from another snapshot than its outline would have another size or rank.
#include "tests/consistency/rotating_index.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::consistency {
namespace {

class PageWorkload final : public Workload {
 public:
  explicit PageWorkload(RestClient& client)
      : client_(client),
        index_(client, "paged", {{"fields", Json::array({"rank"})}, {"prefix", "paged/"}}) {}

  Task<void> prepare() override {
    co_await index_.make_ready();
    Json body;
    for (std::size_t number = 0; number < keys; ++number) body["then"].push_back(put_of(number));
    const RestResponse response = co_await client_.send_until_answered(client_.transaction(body));
    client_.has_status(response, {200});
  }

  Task<bool> step(unsigned) override {
    Random& random = client_.random();
    if (random.one_in(2)) return rewrite();
    const std::size_t limit = 1 + random.below(keys);
    const bool reverse = random.one_in(3);
    return random.one_in(2) ? list(limit, reverse) : query(limit, reverse);
  }

  Task<void> verify() override {
    const Values stored = co_await client_.final_snapshot("paged/");
    client_.expect(stored.size() == keys, "a page omits no key", std::to_string(stored.size()));
  }

 private:
  static constexpr std::size_t keys = 32;

  static std::string key_of(std::size_t number) { return "paged/" + std::to_string(100 + number); }

  Json put_of(std::size_t number) {
    const std::uint64_t rank = client_.random().below(100);
    const Json document{
        {"key", key_of(number)}, {"rank", rank}, {"pad", std::string(8 * rank, '.')}};
    return {{"op", "put"}, {"key", key_of(number)}, {"value", document.dump()}};
  }

  Task<bool> rewrite() {
    const std::size_t first = client_.random().below(keys - 1);
    const std::size_t count = 1 + client_.random().below(2);
    Json body;
    for (std::size_t at = 0; at < count; ++at) body["then"].push_back(put_of(first + at));
    const RestResponse response = co_await client_.send(client_.transaction(body));
    if (!client_.has_status(response, {200})) co_return false;
    const Json results = Json::parse(response.body).at("results");
    for (std::size_t at = 0; at < count; ++at) {
      std::string& latest = etags_[key_of(first + at)];
      latest = std::max(latest, results.at(at).at("etag").get<std::string>());
    }
    co_return true;
  }

  /// `acknowledged` has the ETags from before the request.
  void check_item(const Json& item, const Json& document, Values& acknowledged) {
    const std::string key = item.at("key");
    client_.expect(document.at("key") == key, "a page gives each key its own value", item.dump());
    client_.expect(item.at("etag").get<std::string>() >= acknowledged[key],
                   "a page has every acknowledged write", item.dump());
  }

  Task<bool> list(std::size_t limit, bool reverse) {
    Values acknowledged = etags_;
    std::string options = "?prefix=paged/&values=1&limit=" + std::to_string(limit);
    if (reverse) options += "&reverse=1";
    const RestResponse response = co_await client_.send(client_.request("GET", "kv", options));
    if (!client_.has_status(response, {200})) co_return false;
    const Json page = Json::parse(response.body);
    std::size_t at = 0;
    for (const Json& item : page.at("items")) {
      const std::string value = item.at("value");
      check_item(item, Json::parse(value), acknowledged);
      client_.expect(item.at("size") == value.size(), "a list reads one snapshot of a shard",
                     item.dump());
      client_.expect(item.at("key") == key_of(reverse ? keys - 1 - at : at), "a page omits no key",
                     item.dump());
      ++at;
    }
    check_length(page, limit);
    co_return true;
  }

  Task<bool> query(std::size_t limit, bool reverse) {
    Values acknowledged = etags_;
    Json body{{"limit", limit}, {"reverse", reverse}};
    body["where"]["rank"]["gte"] = 0;
    const RestResponse response =
        co_await client_.send(client_.request("POST", "query", index_.path(), body.dump()));
    if (!client_.has_status(response, {200, 404}) || response.status != 200) co_return false;
    const Json page = Json::parse(response.body);
    std::vector<std::uint64_t> ranks;
    for (const Json& item : page.at("items")) {
      check_item(item, item.at("document"), acknowledged);
      ranks.push_back(item.at("document").at("rank").get<std::uint64_t>());
    }
    if (reverse) std::ranges::reverse(ranks);
    client_.expect(std::ranges::is_sorted(ranks), "a query reads one snapshot of a shard",
                   Json(ranks).dump());
    co_return true;
  }

  void check_length(const Json& page, std::size_t limit) {
    const std::size_t items = page.at("items").size();
    client_.expect(items <= limit && (items == keys || page.at("more").get<bool>()),
                   "a page omits no key", std::to_string(items) + " items");
  }

  RestClient& client_;
  RotatingIndex index_;
  Values etags_;  // the highest that was acknowledged for each key
};

}  // namespace

std::unique_ptr<Workload> make_page_workload(RestClient& client) {
  return std::make_unique<PageWorkload>(client);
}

}  // namespace ouro::consistency
