// Even clients write; odd clients follow the changes by long polls, each time through another node.
// A watcher must see every acknowledged put once, the puts of a key in order, and end with the keys
// that a snapshot list shows. Some ask for values, and each event must have that of its ETag. In a
// bucket whose watch is turned on later, watchers begin with a snapshot.
#include "runtime/url.hpp"
#include "tests/consistency/rest_client.hpp"

#include <algorithm>
#include <chrono>
#include <set>

namespace ouro::consistency {
namespace {

class WatchWorkload final : public Workload {
 public:
  explicit WatchWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override {
    if (!client_.facts().created_with_watch) co_return;
    has_all_values_ = true;
    const RestResponse response = co_await client_.send_until_answered(poll_request("now"));
    if (client_.has_status(response, {200}))
      first_cursor_ = Json::parse(response.body).at("cursor").get<std::string>();
  }

  Task<bool> step(unsigned client) override {
    if (client % 2 == 0) return client_.random().one_in(4) ? remove() : put();
    const Watcher fresh{first_cursor_, has_all_values_ && client % 4 == 1};
    Watcher& watcher = watchers_.try_emplace(client, fresh).first->second;
    return watcher.cursor.empty() ? begin(watcher, client % 4 == 1) : poll(watcher);
  }

  /// A write whose outcome is unknown may still arrive when the network heals. The final snapshot
  /// must come after it, because the watchers will see it.
  Task<void> settle() override { co_await client_.transport().delay(std::chrono::seconds(2)); }

  Task<void> verify() override {
    if (client_.recovered()) {
      const RestResponse stale = co_await client_.send_until_answered(poll_request(first_cursor_));
      client_.has_status(stale, {410});
      co_return;
    }
    const Values stored = co_await client_.final_snapshot("watched/");
    std::set<std::string> keys;
    for (const auto& [key, value] : stored) keys.insert(key);
    // Client 0 has only written so far.
    if (client_.facts().keeps_all_history) watchers_[0] = {first_cursor_, has_all_values_};
    for (auto& [client, watcher] : watchers_) {
      if (watcher.cursor.empty()) continue;
      const auto caught_up = [&keys, this](const Watcher& of) {
        return of.present == keys && std::ranges::all_of(acknowledged_, [&of](const auto& put) {
                 return put.second < of.began || of.puts.contains(put.first);
               });
      };
      for (int round = 0; round < 40 && !caught_up(watcher); ++round) co_await poll(watcher);
      client_.expect(caught_up(watcher),
                     watcher.began == 0 ? "a watch misses no change"
                                        : "a watch that was turned on misses no change",
                     "client " + std::to_string(client));
    }
  }

 private:
  using Version = std::pair<std::string, std::string>;  // key, ETag
  struct Watcher {
    std::string cursor;
    bool values = false;
    std::uint64_t began = 0;  // it must see the puts that were called after this position
    std::set<Version> puts{};
    Values last_etag{};
    std::set<std::string> present{};
  };

  std::string any_key() { return "watched/" + std::to_string(client_.random().below(8)); }

  RestRequest poll_request(const std::string& since, bool values = false) const {
    const std::string query =
        "?feed=longpoll&prefix=watched/&since=" + percent_encode(since, false);
    RestRequest request = client_.request("GET", "watch", values ? query + "&values=1" : query);
    request.timeout *= 2;
    return request;
  }

  Task<bool> put() {
    const std::set<std::string> keys{any_key(), any_key()};
    Json body;
    const std::string suffix = "=" + std::to_string(client_.unique());
    for (const std::string& key : keys)
      body["then"].push_back({{"op", "put"}, {"key", key}, {"value", key + suffix}});
    const RestResponse response = co_await client_.send(client_.transaction(body));
    if (!client_.has_status(response, {200})) co_return false;
    const Json results = Json::parse(response.body).at("results");
    std::size_t index = 0;
    for (const std::string& key : keys) {
      const Version version(key, results.at(index++).at("etag").get<std::string>());
      acknowledged_.emplace(version, response.interval.called);
      note_value(version, key + suffix);
    }
    co_return true;
  }

  /// The writer or a watcher may be the first to learn the ETag.
  void note_value(const Version& version, const std::string& value) {
    const auto [known, added] = values_.emplace(version, value);
    if (!added)
      client_.expect(known->second == value, "an event has the value of its ETag",
                     version.second + " is " + known->second + " and " + value);
  }

  Task<bool> begin(Watcher& watcher, bool values) {
    const RestResponse response =
        co_await client_.send(client_.request("GET", "kv", "?snapshot=1&prefix=watched/"));
    if (!client_.has_status(response, {200, 410}) || response.status == 410) co_return false;
    const Json page = Json::parse(response.body);
    if (!page.contains("since")) co_return true;
    watcher = {page.at("since"), values, response.interval.returned};
    for (const Json& item : page.at("items")) {
      const std::string key = item.at("key");
      watcher.present.insert(key);
      watcher.last_etag[key] = item.at("etag");
    }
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
    if (watcher.values) note_value({key, etag}, event.at("value"));
  }

  Task<bool> poll(Watcher& watcher) {
    const RestResponse response =
        co_await client_.send(poll_request(watcher.cursor, watcher.values));
    if (response.status == 410 && watcher.values && client_.facts().disks_were_full) {
      watcher.values = false;
      co_return false;
    }
    // A node may not know yet that watch was turned on.
    if (response.status / 100 == 4 && response.status != 410 && watcher.began != 0) co_return false;
    if (!client_.has_status(response, {200})) co_return false;
    const Json changes = Json::parse(response.body);
    for (const Json& event : changes.at("events")) take(watcher, event);
    watcher.cursor = changes.at("cursor").get<std::string>();
    co_return true;
  }

  RestClient& client_;
  std::string first_cursor_;
  bool has_all_values_ = false;                    // since the first cursor
  std::map<Version, std::uint64_t> acknowledged_;  // with the position of the call
  std::map<Version, std::string> values_;
  std::map<unsigned, Watcher> watchers_;
};

}  // namespace

std::unique_ptr<Workload> make_watch_workload(RestClient& client) {
  return std::make_unique<WatchWorkload>(client);
}

}  // namespace ouro::consistency
