#include "tests/node/quota_clients.hpp"

#include "base/check.hpp"
#include "sim/run.hpp"

#include <array>
#include <chrono>
#include <optional>
#include <utility>

namespace ouro::node {
namespace {

constexpr const char* quota_not_early = "a quota rejects nothing before it can have been reached";
constexpr const char* quota_no_effect = "a write that a quota rejected has no effect";
constexpr const char* quota_keeps = "a bucket with a quota keeps what it acknowledged";
constexpr const char* quota_closes = "a full bucket soon rejects new keys";
constexpr const char* quota_serves = "a full bucket serves all but writes that add data";
constexpr const char* quota_opens = "a bucket with room soon accepts new keys";

/// The bytes are in the keys, which every kind of bucket has.
constexpr std::size_t quota_key_bytes = 500, quota_overhead_max = 200;
constexpr std::uint64_t smallest_quota = 10 * quota_key_bytes;
constexpr Duration quota_lag = std::chrono::seconds(10);

struct QuotaBucketKind {
  const char* properties;
  const char* method;
  const char* query;
  const char* body;
};
constexpr std::array<QuotaBucketKind, QuotaClients::kinds> quota_kinds{
    {{R"("conflict":"siblings")", "PUT", "", "v"},
     {R"("conflict":"lww")", "PUT", "", "v"},
     {R"("type":"document")", "PATCH", "", R"({"f":1})"},
     {R"("type":"counter")", "POST", "?add=1", ""},
     {R"("type":"set")", "PATCH", "", R"({"add":["m"]})"},
     {R"("conflict":"strong","shards":2)", "PUT", "", "v"}}};

std::string quota_target(std::size_t key) {
  return "/v1/kv/limited/" + std::to_string(key) + std::string(quota_key_bytes, 'k');
}

bool is_quota_error(const consistency::RestResponse& response) {
  return response.status == 409 && response.body.contains("quota_exceeded");
}

}  // namespace

QuotaClients::Request QuotaClients::set_quota(std::uint64_t bytes) const {
  return {"PUT", "/v1/buckets/limited",
          R"({"quota":)" + std::to_string(bytes) + "," + quota_kinds.at(kind_).properties + "}"};
}

QuotaClients::Request QuotaClients::write(std::size_t key) const {
  const QuotaBucketKind& kind = quota_kinds.at(kind_);
  Request request(kind.method, quota_target(key) + kind.query, kind.body);
  request.fields.emplace_back("Content-Type", "application/json");
  return request;
}

std::size_t QuotaClients::new_key() {
  keys_.push_back(Fate::unknown);
  return keys_.size() - 1;
}

/// Tries random nodes until one responds below 500.
QuotaClients::Response QuotaClients::ask(const Request& request) {
  Response response;
  for (int attempt = 0; attempt < 300; ++attempt) {
    response = sim::run(cluster_.scheduler(), sim::outside,
                        transport_.send(random_.next(), request), std::chrono::minutes(1))
                   .value_or(Response());
    if (response.status != 0 && response.status < 500) break;
    cluster_.scheduler().run_for(std::chrono::milliseconds(100));
  }
  return response;
}

void QuotaClients::expect(const char* promise, bool holds, const Response& response) {
  log_.count(promise);
  if (!holds)
    log_.report(promise, std::string(quota_kinds.at(kind_).properties) + ": " +
                             std::to_string(response.status) + " " + response.body);
}

void QuotaClients::create() {
  check(cluster_.wait(std::chrono::minutes(1),
                      [this] { return cluster_.serving().size() == cluster_.nodes().size(); }));
  const Response created = ask(set_quota(smallest_quota));
  expect(quota_opens, created.status / 100 == 2, created);
  cluster_.scheduler().run_for(std::chrono::seconds(1));
}

void QuotaClients::start(Duration time) {
  working_ = true;
  sim::spawn(cluster_.scheduler(), sim::outside, work(transport_.elapsed() + time));
}

void QuotaClients::finish() {
  check(cluster_.wait(std::chrono::minutes(1), [this] { return !working_; }));
}

Task<void> QuotaClients::work(Duration end) {
  std::size_t accepted_max = 0;
  while (transport_.elapsed() < end) {
    const std::uint64_t node = random_.next();
    if (random_.one_in(30)) {
      Request change = set_quota(smallest_quota << random_.below(3));
      co_await transport_.send(node, std::move(change));
    } else if (!keys_.empty() && random_.one_in(4)) {
      const std::size_t key = random_.below(keys_.size());
      keys_[key] = Fate::unknown;
      Request removal("DELETE", quota_target(key));
      const Response removed = co_await transport_.send(node, std::move(removal));
      expect(quota_serves, !is_quota_error(removed), removed);
    } else {
      const std::size_t key = new_key();
      const Response written = co_await transport_.send(node, write(key));
      if (written.status / 100 == 2) keys_[key] = Fate::stored;
      if (is_quota_error(written)) {
        keys_[key] = Fate::rejected;
        expect(quota_not_early,
               accepted_max * (quota_key_bytes + quota_overhead_max) >= smallest_quota, written);
      } else if (written.delivered) {
        ++accepted_max;
      }
    }
    co_await transport_.delay(std::chrono::milliseconds(random_.below(300)));
  }
  working_ = false;
}

void QuotaClients::verify() {
  for (std::size_t key = 0; key < keys_.size(); ++key) {
    const Response read = ask({"GET", quota_target(key)});
    if (keys_[key] == Fate::stored)
      expect(quota_keeps, read.status == 200 || read.status == 300, read);
    if (keys_[key] == Fate::rejected) expect(quota_no_effect, read.status == 404, read);
  }
  const auto succeeds = [this](const char* promise, const Request& request) {
    const Response response = ask(request);
    expect(promise, response.status / 100 == 2, response);
  };
  succeeds(quota_opens, set_quota(1000 * smallest_quota));
  cluster_.scheduler().run_for(std::chrono::seconds(1));
  const std::size_t stored = keys_.size();
  for (std::size_t bytes = 0; bytes <= smallest_quota; bytes += quota_key_bytes)
    succeeds(quota_opens, write(new_key()));
  succeeds(quota_closes, set_quota(smallest_quota));
  cluster_.scheduler().run_for(quota_lag);
  for (int i = 0; i < 8; ++i) {
    const Response written = ask(write(new_key()));
    expect(quota_closes, is_quota_error(written), written);
  }
  succeeds(quota_serves, write(stored));
  succeeds(quota_serves, {"GET", quota_target(stored)});
  for (std::size_t key = 0; key < keys_.size(); ++key) {
    const Response removed = ask({"DELETE", quota_target(key)});
    expect(quota_serves, removed.status == 204 || removed.status == 404, removed);
  }
  cluster_.scheduler().run_for(quota_lag);
  for (int i = 0; i < 4; ++i) succeeds(quota_opens, write(new_key()));
}

std::vector<std::string> QuotaClients::checks() {
  return {quota_not_early, quota_no_effect, quota_keeps, quota_closes, quota_serves, quota_opens};
}

}  // namespace ouro::node
