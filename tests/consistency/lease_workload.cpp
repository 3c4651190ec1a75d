// Even clients attach keys to a lease, take a lock with it, and revoke or abandon it. Odd clients
// look at recent leases in every way there is. While a lease is certainly live all its keys exist.
// Once any client has seen a sign of its end, none does, and their delete events follow.
#include "runtime/url.hpp"
#include "tests/consistency/rest_client.hpp"

#include <algorithm>
#include <deque>
#include <set>

namespace ouro::consistency {
namespace {

using namespace std::chrono_literals;

class LeaseWorkload final : public Workload {
 public:
  explicit LeaseWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override {
    const RestResponse granted = co_await client_.send_until_answered(
        client_.request("POST", "leases", "", R"({"ttl":3600})"));
    if (client_.has_status(granted, {201})) rival_ = Json::parse(granted.body).at("lease");
    if (!client_.facts().created_with_watch) co_return;
    const RestResponse polled = co_await client_.send_until_answered(poll_request("now"));
    if (client_.has_status(polled, {200})) cursor_ = Json::parse(polled.body).at("cursor");
  }

  Task<bool> step(unsigned client) override {
    if (client % 2 == 0 || leases_.empty()) return own();
    const std::size_t back = client_.random().below(std::min<std::size_t>(leases_.size(), 4));
    Lease& lease = leases_[leases_.size() - 1 - back];
    return client_.random().one_in(4) ? await_end(lease) : look(lease);
  }

  Task<void> verify() override {
    Values keys = co_await client_.final_snapshot("owned/");
    for (int second = 0; second < 30 && !keys.empty(); ++second) {
      co_await client_.transport().delay(1s);
      keys = co_await client_.final_snapshot("owned/");
    }
    client_.expect(keys.empty(), "abandoned leases end", Json(keys).dump());
    if (!cursor_.empty() && !client_.recovered()) co_await verify_events();
  }

 private:
  static constexpr Duration ttl = 2s;
  static constexpr std::size_t key_count = 5;

  /// All its keys were attached by one acknowledged transaction.
  struct Lease {
    std::string id;
    Duration renewed{};  // when the last successful grant or renewal was sent
    bool locked = false;
    bool revoking = false;
    bool claimed = false;             // its further key may have been created again
    std::optional<Duration> ended{};  // when a client first saw a sign of it

    std::string prefix() const { return "owned/" + id + "/"; }
    std::string key(std::size_t index) const { return prefix() + std::to_string(index); }
    std::string claim() const { return "claim/" + id; }
  };

  /// What a request that is sent now may rely on.
  struct Expectation {
    bool gone = false;
  };

  Duration now() const { return client_.transport().elapsed(); }

  static Expectation expectation(const Lease& lease) { return {lease.ended.has_value()}; }

  RestRequest poll_request(const std::string& since) const {
    return client_.request("GET", "watch",
                           "?feed=longpoll&prefix=owned/&since=" + percent_encode(since, false));
  }

  RestRequest lock_request(const Lease& lease, const std::string& taker, unsigned wait) const {
    return client_.request("POST", "locks", "/owner-" + lease.id,
                           Json{{"lease", taker}, {"wait", wait}}.dump());
  }

  void check_lifetime(const Lease& lease) {
    if (!lease.ended || lease.revoking) return;
    const Duration age = *lease.ended - lease.renewed;
    client_.expect(age >= ttl, "a lease and its keys last one TTL from a renewal",
                   lease.id + " ended after " + std::to_string(age / 1ms) + " ms");
  }

  void note_end(Lease& lease) {
    if (lease.ended) return;
    lease.ended = now();
    check_lifetime(lease);
  }

  void note_keys(Lease& lease, Expectation expected, std::size_t found, std::size_t sought,
                 const std::string& reader) {
    if (expected.gone)
      client_.expect(found == 0, "no " + reader + " shows a key of an ended lease", lease.id);
    if (found < sought) note_end(lease);
  }

  /// For a reader that sees all keys at one moment.
  void note_all_keys(Lease& lease, Expectation expected, std::size_t found,
                     const std::string& reader) {
    client_.expect(found == 0 || found == key_count, "the keys of a lease go together",
                   "a " + reader + " shows " + std::to_string(found) + " of " + lease.id);
    note_keys(lease, expected, found, key_count, reader);
  }

  Task<bool> own() {
    Lease fresh;
    fresh.renewed = now();
    const RestResponse granted =
        co_await client_.send(client_.request("POST", "leases", "", R"({"ttl":2})"));
    if (!client_.has_status(granted, {201})) co_return false;
    fresh.id = Json::parse(granted.body).at("lease");
    Json body;
    for (std::size_t index = 0; index <= key_count; ++index)
      body["then"].push_back({{"op", "put"},
                              {"key", index < key_count ? fresh.key(index) : fresh.claim()},
                              {"value", "x"},
                              {"lease", fresh.id}});
    const RestResponse attached = co_await client_.send(client_.transaction(body));
    if (attached.status == 404) note_end(fresh);
    if (!client_.has_status(attached, {200, 404}) || attached.status == 404) co_return false;
    Lease& lease = leases_.emplace_back(std::move(fresh));
    const RestResponse locked = co_await client_.send(lock_request(lease, lease.id, 0));
    lease.locked = client_.has_status(locked, {200, 404}) && locked.status == 200;
    for (std::uint64_t left = client_.random().below(3); left > 0; --left) co_await renew(lease);
    if (client_.random().one_in(2))
      co_await revoke(lease);
    else
      co_await await_end(lease);
    co_return true;
  }

  Task<void> renew(Lease& lease) {
    co_await client_.transport().delay(1ms * client_.random().below(1000));
    const Duration sent = now();
    const RestResponse response =
        co_await client_.send(client_.request("PUT", "leases", "/" + lease.id));
    if (!client_.has_status(response, {200, 404})) co_return;
    if (response.status == 404) co_return note_end(lease);
    lease.renewed = sent;
    check_lifetime(lease);
  }

  Task<void> revoke(Lease& lease) {
    lease.revoking = true;
    const RestResponse response =
        co_await client_.send(client_.request("DELETE", "leases", "/" + lease.id));
    if (!client_.has_status(response, {204, 404})) co_return;
    note_end(lease);
    co_await look(lease);
  }

  /// Looks at the keys at the first moment at which the lease is known to have ended.
  Task<bool> await_end(Lease& lease) {
    const bool by_lock = lease.locked && !client_.random().one_in(4);
    RestRequest request =
        by_lock ? lock_request(lease, rival_, 2) : client_.request("GET", "leases", "/" + lease.id);
    const RestResponse response = co_await client_.send(std::move(request));
    if (!client_.has_status(response, {200, by_lock ? 202U : 404U})) co_return false;
    if (response.status == (by_lock ? 200 : 404)) note_end(lease);
    co_return co_await look(lease);
  }

  Task<bool> look(Lease& lease) {
    const std::uint64_t choice = client_.random().below(6);
    if (choice == 0 && !lease.claimed) return create(lease);
    if (choice <= 1) return get(lease);
    if (choice <= 3) return read_in_transaction(lease, choice == 3);
    return choice == 4 ? read_page(lease) : read_snapshot(lease);
  }

  Task<bool> get(Lease& lease) {
    const Expectation expected = expectation(lease);
    const RestResponse response = co_await client_.send(
        client_.request("GET", "kv", "/" + lease.key(client_.random().below(key_count))));
    if (!client_.has_status(response, {200, 404})) co_return false;
    note_keys(lease, expected, response.status == 200 ? 1 : 0, 1, "GET");
    co_return true;
  }

  Task<bool> create(Lease& lease) {
    const Expectation expected = expectation(lease);
    RestRequest request = client_.request("PUT", "kv", "/" + lease.claim(), "successor");
    request.fields.emplace_back("If-None-Match", "*");
    lease.claimed = true;
    const RestResponse response = co_await client_.send(std::move(request));
    if (response.status == 412 || response.outcome == Outcome::rejected) lease.claimed = false;
    if (!client_.has_status(response, {201, 412})) co_return false;
    note_keys(lease, expected, response.status == 412 ? 1 : 0, 1, "create");
    co_return true;
  }

  Task<bool> read_in_transaction(Lease& lease, bool as_range) {
    const Expectation expected = expectation(lease);
    Json body;
    if (as_range) body["then"].push_back({{"op", "get"}, {"prefix", lease.prefix()}});
    for (std::size_t index = 0; !as_range && index < key_count; ++index)
      body["then"].push_back({{"op", "get"}, {"key", lease.key(index)}});
    // A transaction that writes takes another path.
    if (client_.random().one_in(2))
      body["then"].push_back({{"op", "put"}, {"key", "reader/" + lease.id}, {"value", "x"}});
    const RestResponse response = co_await client_.send(client_.transaction(body));
    if (!client_.has_status(response, {200})) co_return false;
    const Json results = Json::parse(response.body).at("results");
    std::size_t found = 0;
    for (const Json& result : results)
      if (result.at("status") == 200) found += result.value("count", std::size_t{1});
    note_all_keys(lease, expected, found, as_range ? "range" : "transaction");
    co_return true;
  }

  Task<bool> read_page(Lease& lease) {
    const Expectation expected = expectation(lease);
    const RestResponse response =
        co_await client_.send(client_.request("GET", "kv", "?prefix=" + lease.prefix()));
    if (!client_.has_status(response, {200})) co_return false;
    note_keys(lease, expected, Json::parse(response.body).at("items").size(), key_count, "page");
    co_return true;
  }

  Task<bool> read_snapshot(Lease& lease) {
    const Expectation expected = expectation(lease);
    const std::optional<Values> keys = co_await client_.snapshot(lease.prefix());
    if (keys) note_all_keys(lease, expected, keys->size(), "snapshot");
    co_return keys.has_value();
  }

  /// A delete event is logged with the deletion of the row, so this also shows that no row stays.
  Task<void> verify_events() {
    std::set<std::string> awaited;
    for (const Lease& lease : leases_)
      for (std::size_t index = 0; index < key_count; ++index) awaited.insert(lease.key(index));
    for (int idle = 0; idle < 20 && !awaited.empty();) {
      const RestResponse response = co_await client_.send_until_answered(poll_request(cursor_));
      if (!client_.has_status(response, {200})) co_return;
      const Json changes = Json::parse(response.body);
      for (const Json& event : changes.at("events"))
        if (event.at("event") == "delete") awaited.erase(event.at("key").get<std::string>());
      if (changes.at("events").empty()) ++idle;
      cursor_ = changes.at("cursor");
    }
    client_.expect(awaited.empty(), "the keys of ended leases get delete events",
                   Json(awaited).dump());
  }

  RestClient& client_;
  std::string rival_;  // a lease that outlives the run
  std::string cursor_;
  std::deque<Lease> leases_;
};

}  // namespace

std::unique_ptr<Workload> make_lease_workload(RestClient& client) {
  return std::make_unique<LeaseWorkload>(client);
}

}  // namespace ouro::consistency
