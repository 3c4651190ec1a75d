// Clients create keys with a TTL, by a put or an add, and then read them or change them in ways
// that keep the expiry. Whatever the clocks do, no key goes early or returns. While the clocks are
// right, none is served after its expiry, and Ouro-Expires states it.
#include "tests/consistency/rest_client.hpp"

#include <algorithm>
#include <deque>

namespace ouro::consistency {
namespace {

using namespace std::chrono_literals;

/// Of a text like 2023-11-14T22:13:20.000Z.
Duration since_1970(const std::string& text) {
  const auto at = [&text](std::size_t start, std::size_t size) {
    return std::stoi(text.substr(start, size));
  };
  const std::chrono::sys_days day(std::chrono::year(at(0, 4)) / at(5, 2) / at(8, 2));
  return day.time_since_epoch() + 1h * at(11, 2) + 1min * at(14, 2) + 1s * at(17, 2) +
         1ms * at(20, 3);
}

class TtlWorkload final : public Workload {
 public:
  explicit TtlWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override {
    Json body;
    for (std::size_t index = 0; index < lasting_keys; ++index)
      body["then"].push_back({{"op", "put"},
                              {"key", "lasting/" + std::to_string(index)},
                              {"value", "x"},
                              {"ttl", 3000}});
    const RestResponse response = co_await client_.send_until_answered(client_.transaction(body));
    client_.has_status(response, {200});
  }

  Task<bool> step(unsigned) override {
    Random& random = client_.random();
    if (keys_.empty() || random.one_in(8)) return create();
    Key& key = keys_[keys_.size() - 1 - random.below(std::min<std::size_t>(keys_.size(), 24))];
    const std::uint64_t choice = random.below(8);
    if (choice < 2) return list(key, choice == 0);
    if (choice < 4) return choice == 2 ? put_and_keep(key) : add(key);
    return get(key);
  }

  /// An overdue key may be unavailable until the clocks have been steady for two minutes.
  Task<void> settle() override {
    const Duration end = now() + 5min;
    std::string obstacle = co_await unsettled();
    while (!obstacle.empty() && now() < end) {
      co_await client_.transport().delay(5s);
      obstacle = co_await unsettled();
    }
    client_.expect(obstacle.empty(), "overdue keys are deleted in the end", obstacle);
  }

  Task<void> verify() override {
    const Values lasting = co_await client_.final_snapshot("lasting/");
    client_.expect(lasting.size() == lasting_keys, "no fault expires a long TTL",
                   std::to_string(lasting.size()) + " keys are left");
  }

 private:
  static constexpr std::size_t lasting_keys = 48;
  /// By which a shard's key time may differ from the wall clock after an election.
  static constexpr Duration tolerance = 1s;

  struct Key {
    std::string name;
    Duration earliest{}, latest{};  // of its expiry
    bool by_right_clocks = false;   // a wrong clock may lengthen a TTL that starts meanwhile
    bool gone = false;
  };

  /// What is known when a request is sent.
  struct Sent {
    Duration at{};
    bool gone = false;
  };

  Duration now() const { return client_.transport().elapsed(); }
  Sent sending(const Key& key) const { return {now(), key.gone}; }
  static std::string describe(const Key& key) {
    return key.name + " expires at " + std::to_string(key.earliest / 1ms) + " to " +
           std::to_string(key.latest / 1ms) + " ms";
  }

  void note(Key& key, Sent sent, bool exists) {
    if (sent.gone) client_.expect(!exists, "an expiry is final", describe(key));
    if (client_.facts().clocks_were_right() && sent.at > key.latest + tolerance)
      client_.expect(!exists, "no key is served after its expiry", describe(key));
    if (now() < key.earliest - tolerance)
      client_.expect(exists, "no key expires early", describe(key));
    key.gone = key.gone || !exists;
  }

  /// A node adds the time that was left at the read to its clock at the response.
  void note_expires(Key& key, Sent sent, const std::string& text) {
    client_.expect(!text.empty(), "a key keeps its expiry", describe(key));
    if (text.empty() || !client_.facts().clocks_were_right()) return;
    const Duration latest =
        since_1970(text) - std::chrono::microseconds(client_.facts().wall_origin);
    const Duration earliest = latest - (now() - sent.at);
    client_.expect(earliest <= key.latest + tolerance && latest >= key.earliest - tolerance,
                   "Ouro-Expires states the expiry",
                   describe(key) + ", not at " + std::to_string(latest / 1ms));
    key.latest = std::min(key.latest, latest);
  }

  Task<bool> create() {
    const std::string name = "expiring/" + std::to_string(client_.unique()) + ".";
    const std::uint64_t seconds = 1 + client_.random().below(client_.random().one_in(3) ? 20 : 5);
    Key key{name, now() + 1s * seconds};
    const bool adds = client_.random().one_in(2);
    RestRequest request = adds ? client_.request("POST", "kv", "/" + name + "?add=1")
                               : client_.request("PUT", "kv", "/" + name, "1");
    request.fields.emplace_back("Ouro-TTL", std::to_string(seconds));
    const RestResponse response = co_await client_.send(std::move(request));
    if (!client_.has_status(response, {200, 201})) co_return false;
    key.latest = now() + 1s * seconds;
    key.by_right_clocks = client_.facts().clocks_were_right();
    keys_.push_back(std::move(key));
    co_return true;
  }

  Task<bool> get(Key& key) {
    const Sent sent = sending(key);
    const RestResponse response =
        co_await client_.send(client_.request("GET", "kv", "/" + key.name));
    if (!client_.has_status(response, {200, 404})) co_return false;
    note(key, sent, response.status == 200);
    if (response.status == 200) note_expires(key, sent, response.expires);
    co_return true;
  }

  Task<bool> list(Key& key, bool snapshot) {
    const Sent sent = sending(key);
    const std::string query = (snapshot ? "?snapshot=1&prefix=" : "?prefix=") + key.name;
    const RestResponse response = co_await client_.send(client_.request("GET", "kv", query));
    if (!client_.has_status(response, {200, 410}) || response.status == 410) co_return false;
    note(key, sent, !Json::parse(response.body).at("items").empty());
    co_return true;
  }

  Task<bool> put_and_keep(Key& key) {
    const Sent sent = sending(key);
    RestRequest request = client_.request("PUT", "kv", "/" + key.name, "1");
    request.fields = {{"Ouro-TTL", "keep"}, {"If-Match", "*"}};
    const RestResponse response = co_await client_.send(std::move(request));
    if (!client_.has_status(response, {204, 412})) co_return false;
    note(key, sent, response.status == 204);
    co_return true;
  }

  /// The second key makes it a transaction of two shards, most of the time.
  Task<bool> add(Key& key) {
    const Sent sent = sending(key);
    Json body;
    body["compare"][0] = {{"key", key.name}, {"exists", true}};
    body["then"][0] = {{"op", "add"}, {"key", key.name}, {"by", 1}, {"ttl", 3000}};
    body["then"][1] = {{"op", "add"}, {"key", "adds/" + key.name}, {"by", 1}};
    const RestResponse response = co_await client_.send(client_.transaction(body));
    if (!client_.has_status(response, {200})) co_return false;
    note(key, sent, Json::parse(response.body).at("succeeded").get<bool>());
    co_return true;
  }

  /// Empty once the keys can be listed, and those that must have expired are gone.
  Task<std::string> unsettled() {
    const std::optional<Values> stored = co_await client_.snapshot("expiring/");
    if (!stored) co_return "there is no snapshot";
    for (const Key& key : keys_)
      if ((key.by_right_clocks || key.gone) && stored->contains(key.name)) co_return describe(key);
    co_return "";
  }

  RestClient& client_;
  std::deque<Key> keys_;
};

}  // namespace

std::unique_ptr<Workload> make_ttl_workload(RestClient& client) {
  return std::make_unique<TtlWorkload>(client);
}

}  // namespace ouro::consistency
