// Clients take one lock and add their token to a shared list by read-modify-write; some stall past
// their lease's TTL in between. With fencing no update may be lost. Tokens must rise, a lease must
// not end early, and its keys must go when it ends.
#include "tests/consistency/rest_client.hpp"

#include <algorithm>
#include <functional>
#include <set>

namespace ouro::consistency {
namespace {

using namespace std::chrono_literals;

class LockWorkload final : public Workload {
 public:
  LockWorkload(RestClient& client, bool fenced) : client_(client), fenced_(fenced) {}

  Task<bool> step(unsigned) override {
    Session session;
    session.renewed = client_.transport().elapsed();
    const RestResponse granted =
        co_await client_.send(client_.request("POST", "leases", "", R"({"ttl":2})"));
    if (!client_.has_status(granted, {201})) co_return false;
    session.lease = Json::parse(granted.body).at("lease").get<std::string>();
    RestRequest attach = client_.request("PUT", "kv", "/leased/" + session.lease, "alive");
    attach.fields.emplace_back("Ouro-Lease", session.lease);
    const RestResponse attached = co_await client_.send(std::move(attach));
    lease_is_alive(session, attached);
    bool updated = co_await acquire(session);
    if (updated) updated = co_await update(session);
    if (!client_.random().one_in(6)) co_await finish(session);
    co_return updated;
  }

  Task<void> verify() override {
    const RestResponse last = co_await client_.send_until_answered(list_request("GET", ""));
    const std::vector<std::uint64_t> tokens = numbers_in(last.status == 200 ? last.body : "");
    if (std::ranges::adjacent_find(tokens, std::greater_equal()) != tokens.end())
      client_.report("locks: holders wrote out of token order: " + last.body);
    const std::set<std::uint64_t> stored(tokens.begin(), tokens.end());
    for (const auto& [token, outcome] : updates_) {
      if (outcome == Outcome::applied && !stored.contains(token))
        client_.report("locks: lost update of token " + std::to_string(token));
      if (outcome == Outcome::rejected && stored.contains(token))
        client_.report("locks: a rejected update was applied: " + std::to_string(token));
    }
    co_await verify_expiry();
  }

 private:
  static constexpr Duration ttl = 2s;
  struct Session {
    std::string lease;
    std::string token;
    Duration renewed{};  // when the last successful grant or renewal was sent
  };

  static std::uint64_t number_of(const std::string& token) {
    return std::stoull(token, nullptr, 16);
  }

  RestRequest list_request(const char* method, std::string body) const {
    return client_.request(method, "kv", "/holders", std::move(body));
  }

  RestRequest fenced_write(const Session& session, std::string list) const {
    RestRequest put = list_request("PUT", std::move(list));
    if (fenced_) put.fields.emplace_back("If-Fence", "lock=job;token=" + session.token);
    return put;
  }

  bool lease_is_alive(const Session& session, const RestResponse& response) {
    if (!client_.has_status(response, {200, 201, 202, 404}) || response.status != 404) return true;
    const Duration age = client_.transport().elapsed() - session.renewed;
    if (age < ttl * 9 / 10)
      client_.report("locks: lease " + session.lease + " ended " + std::to_string(age / 1ms) +
                     " ms after its renewal");
    return false;
  }

  Task<bool> acquire(Session& session) {
    const std::string body = Json{{"lease", session.lease}, {"wait", 1}}.dump();
    const std::string earlier_token = highest_token_;
    for (int round = 0; round < 6; ++round) {
      const Duration sent = client_.transport().elapsed();
      const RestResponse renewal =
          co_await client_.send(client_.request("PUT", "leases", "/" + session.lease));
      if (!lease_is_alive(session, renewal)) co_return false;
      if (renewal.status == 200) session.renewed = sent;
      const RestResponse response =
          co_await client_.send(client_.request("POST", "locks", "/job", body));
      if (!lease_is_alive(session, response)) co_return false;
      if (response.status != 200 && response.status != 202) continue;
      const std::string token = Json::parse(response.body).at("token");
      if (token <= earlier_token || (!session.token.empty() && token != session.token))
        client_.report("locks: token " + token + " is stale, or changed from " + session.token);
      session.token = token;
      highest_token_ = std::max(highest_token_, token);
      if (response.status == 200) co_return true;
    }
    co_return false;
  }

  Task<bool> update(const Session& session) {
    const RestResponse read = co_await client_.send(list_request("GET", ""));
    if (!client_.has_status(read, {200, 404})) co_return false;
    if (client_.random().one_in(6)) co_await client_.transport().delay(ttl * 3 / 2);
    const std::uint64_t token = number_of(session.token);
    std::string list = (read.status == 200 ? read.body : "") + std::to_string(token) + ",";
    const RestResponse written = co_await client_.send(fenced_write(session, std::move(list)));
    updates_[token] = written.status == 412 ? Outcome::rejected : written.outcome;
    if (written.status == 412 && client_.transport().elapsed() - session.renewed < ttl * 9 / 10)
      client_.report("locks: the live holder " + session.token + " was fenced");
    co_return client_.has_status(written, {201, 204, 412}) && written.status != 412;
  }

  Task<void> finish(const Session& session) {
    if (!session.token.empty() && client_.random().one_in(2)) {
      const RestResponse released =
          co_await client_.send(client_.request("DELETE", "locks", "/job?token=" + session.token));
      if (fenced_ && client_.has_status(released, {204, 412})) {
        const RestResponse late = co_await client_.send(fenced_write(session, "0,"));
        client_.has_status(late, {412});
      }
    }
    const RestResponse revoked =
        co_await client_.send(client_.request("DELETE", "leases", "/" + session.lease));
    if (!client_.has_status(revoked, {204, 404}) || revoked.status == 404) co_return;
    const RestResponse key =
        co_await client_.send(client_.request("GET", "kv", "/leased/" + session.lease));
    client_.has_status(key, {404});
  }

  Task<void> verify_expiry() {
    Values keys;
    for (int second = 0; second < 30; ++second) {
      keys = co_await client_.final_snapshot("leased/");
      const RestResponse lock =
          co_await client_.send_until_answered(client_.request("GET", "locks", "/job"));
      if (keys.empty() && lock.status == 404) co_return;
      co_await client_.transport().delay(1s);
    }
    client_.report("locks: abandoned leases keep the lock or these keys: " + Json(keys).dump());
  }

  RestClient& client_;
  bool fenced_;
  std::string highest_token_;
  std::map<std::uint64_t, Outcome> updates_;
};

}  // namespace

std::unique_ptr<Workload> make_lock_workload(RestClient& client, bool fenced) {
  return std::make_unique<LockWorkload>(client, fenced);
}

}  // namespace ouro::consistency
