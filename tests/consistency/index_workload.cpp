// Clients move pairs of documents within an index, and into and out of it, while the index is built
// and dropped. A query counts as a read of every key of its group, and each key's history must be
// linearizable. A snapshot query must show both keys of a pair alike. In the end the index must
// equal a scan, and have no other rows.
#include "tests/consistency/linearizability.hpp"
#include "tests/consistency/rotating_index.hpp"

#include <algorithm>
#include <array>
#include <chrono>

namespace ouro::consistency {
namespace {

class IndexWorkload final : public Workload {
 public:
  explicit IndexWorkload(RestClient& client)
      : client_(client),
        index_(client, "by-rank",
               {{"fields", Json::array({"group", "rank"})}, {"prefix", "ranked/"}}) {}

  Task<void> prepare() override {
    for (unsigned pair = 0; pair < pairs; ++pair) co_await write(pair);
    if (client_.random().one_in(2)) co_await index_.make_ready();
  }

  Task<bool> step(unsigned client) override {
    Random& random = client_.random();
    if (client == 0 && random.one_in(2)) return index_.rotate();
    if (random.one_in(12)) return write_ephemeral();
    if (random.one_in(2)) return write(random.below(pairs));
    return query(random.below(groups), random.one_in(3));
  }

  /// Until delayed writes have arrived.
  Task<void> settle() override { return client_.await_expiry("ranked/"); }

  Task<void> verify() override {
    co_await index_.make_ready();
    // Wrong clocks may have postponed their expiry.
    Json clear;
    clear["then"][0] = {{"op", "delete"}, {"prefix", "ranked/ephemeral"}};
    co_await client_.send_until_answered(client_.transaction(clear));
    const Values scanned = co_await client_.final_snapshot("ranked/");
    Json page;
    // The rows of expired and of moved keys are deleted in the background.
    for (int attempt = 0; attempt < 60; ++attempt) {
      const RestResponse response = co_await client_.send_until_answered(
          client_.request("POST", "query", index_.path(), "{}"));
      if (!client_.has_status(response, {200})) co_return;
      page = Json::parse(response.body);
      compare(page.at("items"), scanned);
      if (page.at("examined") == scanned.size()) break;
      co_await client_.transport().delay(std::chrono::milliseconds(500));
    }
    client_.expect(page.at("examined") == scanned.size(), "an index has no stale rows",
                   page.dump());
    if (client_.facts().lost_writes) co_return;
    for (const auto& [key, history] : histories_) {
      const auto violation = linearizability_violation(history);
      client_.expect(!violation, "queries are linearizable", key + ": " + violation.value_or(""));
    }
  }

 private:
  using Kind = RegisterOperation::Kind;
  static constexpr unsigned pairs = 9, groups = 3;

  static std::array<std::string, 2> keys_of(std::uint64_t pair) {
    const std::string stem = "ranked/" + std::to_string(pair);
    return {stem + "a", stem + "b"};
  }
  /// The keys of the other pairs are written one at a time.
  static bool is_atomic(std::uint64_t pair) { return pair % 2 == 0; }

  void compare(const Json& items, const Values& scanned) {
    Json indexed, stored;
    for (const Json& item : items) indexed[item.at("key").get<std::string>()] = item.at("document");
    for (const auto& [key, value] : scanned) stored[key] = Json::parse(value);
    client_.expect(indexed == stored && items.size() == scanned.size(), "an index equals a scan",
                   items.dump() + " and " + stored.dump());
  }

  Task<bool> write(std::uint64_t pair) {
    Random& random = client_.random();
    const bool deletes = random.one_in(6), leaves_group = random.one_in(6);
    const std::uint64_t version = client_.unique();
    const Json document{{"group", leaves_group ? groups : pair % groups},
                        {"rank", random.below(5)},
                        {"version", version}};
    const std::array<std::string, 2> both = keys_of(pair);
    std::vector<std::string> keys(both.begin(), both.end());
    if (!is_atomic(pair)) keys = {both.at(random.below(2))};
    Json body;
    for (const std::string& key : keys)
      body["then"].push_back(deletes
                                 ? Json{{"op", "delete"}, {"key", key}}
                                 : Json{{"op", "put"}, {"key", key}, {"value", document.dump()}});
    RestRequest request = client_.transaction(body);
    if (keys.size() == 1 && !deletes)
      request =
          client_.request(random.one_in(2) ? "PUT" : "PATCH", "kv", "/" + keys[0], document.dump());
    const RestResponse response = co_await client_.send(std::move(request));
    for (const std::string& key : keys)
      histories_[key].push_back({Kind::write, deletes || leaves_group ? 0 : version, 0,
                                 response.interval, response.outcome});
    co_return client_.has_status(response, {200, 201, 204});
  }

  /// A key that the shard itself must take out of the index.
  Task<bool> write_ephemeral() {
    const std::string key = "/ranked/ephemeral" + std::to_string(client_.unique());
    RestRequest put = client_.request("PUT", "kv", key, Json{{"group", groups}}.dump());
    if (client_.random().one_in(2)) {
      put.fields.emplace_back("Ouro-TTL", "1");
    } else {
      RestRequest grant = client_.request("POST", "leases", "", R"({"ttl":2})");
      const RestResponse granted = co_await client_.send(std::move(grant));
      if (!client_.has_status(granted, {201})) co_return false;
      put.fields.emplace_back("Ouro-Lease", Json::parse(granted.body).at("lease"));
    }
    const RestResponse response = co_await client_.send(std::move(put));
    co_return response.status == 201;
  }

  // Any successful query counts, also of an index that was not reported ready or is being dropped.
  Task<bool> query(std::uint64_t group, bool snapshot) {
    const bool reverse = client_.random().one_in(3);
    const std::string target = index_.path() + (snapshot ? "?snapshot=1" : "");
    Json body{{"where", {{"group", group}}}, {"reverse", reverse}, {"limit", snapshot ? 2 : 100}};
    std::vector<Json> items;
    Interval interval;
    for (bool more = true; more;) {
      const RestResponse response =
          co_await client_.send(client_.request("POST", "query", target, body.dump()));
      if (!client_.has_status(response, {200, 404, 410}) || response.status != 200) co_return false;
      if (interval.called == 0) interval = response.interval;
      const Json page = Json::parse(response.body);
      items.insert(items.end(), page.at("items").begin(), page.at("items").end());
      more = page.at("more");
      if (more && !snapshot) co_return false;  // a key may move between such pages
      if (more) body["cursor"] = page.at("cursor");
    }
    if (reverse) std::ranges::reverse(items);
    note_query(group, items, interval, snapshot);
    co_return true;
  }

  void note_query(std::uint64_t group, const std::vector<Json>& items, Interval interval,
                  bool snapshot) {
    const std::string text = Json(items).dump();
    std::map<std::string, std::uint64_t> versions;
    Json previous;
    for (const Json& item : items) {
      const Json& document = item.at("document");
      const Json position = Json::array({document.at("rank"), item.at("key")});
      const bool is_new = versions.emplace(item.at("key"), document.at("version")).second;
      client_.expect(is_new && previous < position && document.at("group") == group,
                     "a query lists its matches once and in order", text);
      previous = position;
    }
    for (std::uint64_t pair = group; pair < pairs; pair += groups) {
      const std::array<std::string, 2> keys = keys_of(pair);
      for (const std::string& key : keys)
        histories_[key].push_back({Kind::read, versions[key], 0, interval});
      if (snapshot && is_atomic(pair) && !client_.facts().lost_writes)
        client_.expect(versions[keys[0]] == versions[keys[1]], "a snapshot query shows one cut",
                       text);
    }
  }

  RestClient& client_;
  RotatingIndex index_;
  std::map<std::string, std::vector<RegisterOperation>> histories_;
};

}  // namespace

std::unique_ptr<Workload> make_index_workload(RestClient& client) {
  return std::make_unique<IndexWorkload>(client);
}

}  // namespace ouro::consistency
