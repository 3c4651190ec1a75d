// Even clients write; odd clients follow the changes by long polls, each time through another node.
// A watcher must see every acknowledged put once, the puts of a key in order, and end with the keys
// that a snapshot list shows.
#include "runtime/url.hpp"
#include "tests/consistency/rest_client.hpp"

#include <algorithm>
#include <set>

namespace ouro::consistency {
namespace {

class WatchWorkload final : public Workload {
 public:
  explicit WatchWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override {
    const RestResponse response = co_await client_.send_until_answered(poll_request("now"));
    if (client_.has_status(response, {200}))
      first_cursor_ = Json::parse(response.body).at("cursor").get<std::string>();
  }

  Task<bool> step(unsigned client) override {
    if (client % 2 == 0) return client_.random().one_in(4) ? remove() : put();
    return poll(watchers_.try_emplace(client, Watcher{first_cursor_}).first->second);
  }

  Task<void> verify() override {
    if (client_.recovered()) {
      const RestResponse stale = co_await client_.send_until_answered(poll_request(first_cursor_));
      client_.has_status(stale, {410});
      co_return;
    }
    const Values stored = co_await client_.final_snapshot("watched/");
    std::set<std::string> keys;
    for (const auto& [key, value] : stored) keys.insert(key);
    for (auto& [client, watcher] : watchers_) {
      const auto caught_up = [&keys, this](const Watcher& of) {
        return of.present == keys && std::ranges::includes(of.puts, acknowledged_);
      };
      for (int round = 0; round < 40 && !caught_up(watcher); ++round) co_await poll(watcher);
      if (!caught_up(watcher))
        client_.report("watch: client " + std::to_string(client) + " missed a change");
    }
  }

 private:
  using Version = std::pair<std::string, std::string>;  // key, ETag
  struct Watcher {
    std::string cursor;
    std::set<Version> puts{};
    Values last_etag{};
    std::set<std::string> present{};
  };

  std::string any_key() { return "watched/" + std::to_string(client_.random().below(8)); }

  RestRequest poll_request(const std::string& since) const {
    RestRequest request = client_.request(
        "GET", "watch", "?feed=longpoll&prefix=watched/&since=" + percent_encode(since, false));
    request.timeout *= 2;
    return request;
  }

  Task<bool> put() {
    const std::set<std::string> keys{any_key(), any_key()};
    Json body;
    for (const std::string& key : keys)
      body["then"].push_back({{"op", "put"}, {"key", key}, {"value", "x"}});
    const RestResponse response = co_await client_.send(client_.transaction(body));
    if (!client_.has_status(response, {200})) co_return false;
    const Json results = Json::parse(response.body).at("results");
    std::size_t index = 0;
    for (const std::string& key : keys) acknowledged_.emplace(key, results.at(index++).at("etag"));
    co_return true;
  }

  Task<bool> remove() {
    const RestResponse response =
        co_await client_.send(client_.request("DELETE", "kv", "/" + any_key()));
    co_return client_.has_status(response, {204, 404});
  }

  void take(Watcher& watcher, const Json& event) {
    const std::string key = event.at("key");
    if (event.at("event") == "delete") {
      if (watcher.present.erase(key) == 0) client_.report("watch: a delete of the absent " + key);
      return;
    }
    const std::string etag = event.at("etag");
    if (etag <= watcher.last_etag[key])
      client_.report("watch: repeated or out of order: " + event.dump());
    watcher.last_etag[key] = etag;
    watcher.present.insert(key);
    watcher.puts.emplace(key, etag);
  }

  Task<bool> poll(Watcher& watcher) {
    const RestResponse response = co_await client_.send(poll_request(watcher.cursor));
    if (!client_.has_status(response, {200})) co_return false;
    const Json changes = Json::parse(response.body);
    for (const Json& event : changes.at("events")) take(watcher, event);
    watcher.cursor = changes.at("cursor").get<std::string>();
    co_return true;
  }

  RestClient& client_;
  std::string first_cursor_;
  std::set<Version> acknowledged_;
  std::map<unsigned, Watcher> watchers_;
};

}  // namespace

std::unique_ptr<Workload> make_watch_workload(RestClient& client) {
  return std::make_unique<WatchWorkload>(client);
}

}  // namespace ouro::consistency
