#include "tests/consistency/rest_client.hpp"

#include "runtime/url.hpp"

#include <algorithm>
#include <sstream>

namespace ouro::consistency {
namespace {

using namespace std::chrono_literals;

constexpr Duration recovery_time = 2min;

Outcome outcome_of(const RestResponse& response) {
  if (response.status == 0) return response.delivered ? Outcome::unknown : Outcome::rejected;
  if (response.status < 500) return Outcome::applied;
  return Json::parse(response.body).at("indeterminate").get<bool>() ? Outcome::unknown
                                                                    : Outcome::rejected;
}

}  // namespace

RestRequest RestClient::request(const char* method, const std::string& area,
                                const std::string& rest, std::string body) const {
  const std::string target = "/v1/" + area + "/" + bucket_ + rest;
  if (area == "indexes") return {method, target, std::move(body)};  // it takes no timeout
  const char* const separator = !rest.contains('?') ? "?" : "&";
  RestRequest made{method, target + separator + "timeout=" + std::to_string(timeout_ / 1ms),
                   std::move(body)};
  made.timeout = timeout_ + 3s;
  return made;
}

RestRequest RestClient::transaction(const Json& body) const {
  return request("POST", "txn", "", body.dump());
}

Task<RestResponse> RestClient::send(RestRequest request) {
  const std::uint64_t called = ++position_;
  RestResponse response = co_await transport_.send(random_.next(), std::move(request));
  response.interval = {called, ++position_};
  response.outcome = outcome_of(response);
  if (response.status == 500) report("an internal error: " + response.body);
  co_return response;
}

Task<RestResponse> RestClient::send_idempotent(RestRequest request) {
  request.fields.emplace_back("Idempotency-Key", "request-" + std::to_string(unique()));
  const std::uint64_t called = ++position_;
  bool in_doubt = false;
  RestResponse response;
  for (int attempt = 0; attempt < 3 && response.outcome != Outcome::applied; ++attempt) {
    response = co_await send(request);
    in_doubt = in_doubt || response.outcome == Outcome::unknown;
  }
  response.interval.called = called;
  if (in_doubt && response.outcome == Outcome::rejected) response.outcome = Outcome::unknown;
  co_return response;
}

// After a violation the run has failed, and long waits would only delay its report.
Duration RestClient::recovery_deadline() const {
  return transport_.elapsed() + (violations_.empty() ? recovery_time : Duration(1s));
}

Task<RestResponse> RestClient::send_until_answered(RestRequest request) {
  const Duration end = recovery_deadline();
  RestResponse response = co_await send(request);
  while (response.outcome != Outcome::applied && transport_.elapsed() < end) {
    co_await transport_.delay(200ms);
    response = co_await send(request);
  }
  if (response.outcome != Outcome::applied)
    report("a healthy cluster does not serve " + request.target + ": " + response.body);
  co_return response;
}

Task<std::optional<Values>> RestClient::snapshot(std::string prefix, Duration retry_until) {
  const std::string first = "?snapshot=1&values=1&limit=6&prefix=" + prefix;
  Values values;
  for (std::string query = first;;) {
    const RestResponse response = co_await send(request("GET", "kv", query));
    if (!response.delivered && transport_.elapsed() < retry_until) {
      co_await transport_.delay(10ms);
      continue;
    }
    if (!has_status(response, {200, 410}) || response.status == 410) co_return std::nullopt;
    const Json page = Json::parse(response.body);
    for (const Json& item : page.at("items"))
      if (!values.emplace(item.at("key"), item.at("value")).second)
        report("a snapshot list repeats " + item.dump());
    if (!page.at("more").get<bool>()) co_return values;
    query = first + "&cursor=" + percent_encode(page.at("cursor").get<std::string>(), false);
  }
}

Task<void> RestClient::await_expiry(std::string prefix) {
  for (const Duration end = transport_.elapsed() + 2min; transport_.elapsed() < end;) {
    co_await transport_.delay(2s);
    const RestResponse response =
        co_await send(request("GET", "kv", "?snapshot=1&prefix=" + prefix));
    if (response.status == 200) break;
  }
}

Task<Values> RestClient::final_snapshot(std::string prefix) {
  const Duration end = recovery_deadline();
  while (transport_.elapsed() < end) {
    std::optional<Values> values = co_await snapshot(prefix, end);
    if (values) co_return *std::move(values);
    co_await transport_.delay(200ms);
  }
  report("a healthy cluster does not list " + prefix);
  co_return Values();
}

bool RestClient::has_status(const RestResponse& response,
                            std::initializer_list<unsigned> statuses) {
  if (std::ranges::find(statuses, response.status) != statuses.end()) return true;
  if (response.outcome == Outcome::applied)
    report("unexpected status " + std::to_string(response.status) + ": " + response.body);
  return false;
}

void RestClient::report(std::string violation) {
  constexpr std::size_t violations_max = 20;
  if (violations_.size() == violations_max) return;
  violations_.push_back(std::to_string(transport_.elapsed() / 1ms) +
                        " ms: " + std::move(violation));
}

void RestClient::expect(bool holds, const std::string& rule, const std::string& detail) {
  ++checks_[rule];
  if (!holds) report("violated \"" + rule + "\": " + detail);
}

std::vector<std::uint64_t> numbers_in(const std::string& list) {
  std::vector<std::uint64_t> numbers;
  std::istringstream stream(list);
  for (std::string number; std::getline(stream, number, ',');)
    numbers.push_back(std::stoull(number));
  return numbers;
}

}  // namespace ouro::consistency
