#include "cli/interchange/batch_client.hpp"

#include "cli/process.hpp"
#include "cli/response_parser.hpp"
#include "net/os/system_random.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

namespace ouro::cli {
namespace {

constexpr int batch_attempts_max = 6;
constexpr std::chrono::milliseconds batch_backoff{200};

/// Stops at the first part that fails.
Result<client::Answer> send_parts(client::Client& client, Reach reach, const std::string& bucket,
                                  const std::vector<std::string>& parts) {
  constexpr unsigned route_timeout_ms = 70'000;  // longer than the route's own deadline
  reach.timeout_ms = std::max(reach.timeout_ms, route_timeout_ms);
  const std::string path = "/v1/backup/records/" + percent_encode(bucket, false);
  Request request{"POST", path + "?repeated=1", "", {{"Content-Type", "application/octet-stream"}}};
  Result<client::Answer> answer = client::Answer();
  for (const std::string& part : parts) {
    request.body = part;
    answer = ask(client, reach, request);
    if (!answer || !answer->ok()) break;
    const Json counts = Json::parse(answer->body, nullptr, false);
    if (counts.contains("restored") && counts["restored"] == 1) request.target = path + "?append=1";
  }
  return answer;
}

}  // namespace

std::optional<Json> BatchClient::post(const std::string& body, std::size_t count, bool writes) {
  const Request request{"POST", "/v1/batch", body, {{"Content-Type", "application/json"}}};
  Result<client::Answer> answer = ask(client_, reach_, request);
  for (int attempt = 1; attempt < batch_attempts_max && answer && answer->retryable; ++attempt) {
    pause_for(batch_backoff * attempt);
    answer = ask(client_, reach_, request);
  }
  if (answer && answer->ok()) {
    Json document = parse_response(answer->body);
    if (document.contains("results") && document["results"].size() == count)
      return std::optional<Json>(std::in_place, std::move(document["results"]));
    answer = Error{ErrorCode::corruption, "cannot parse the response of /v1/batch"};
  }
  exit_code_ = tell_failure(answer, writes);
  return std::nullopt;
}

std::optional<std::vector<Json>> BatchClient::run(const std::vector<std::string>& operations,
                                                  bool writes) {
  std::vector<Json> results(operations.size());
  std::vector<std::size_t> pending(operations.size());
  std::iota(pending.begin(), pending.end(), 0);
  for (int attempt = 1; !pending.empty();) {
    std::string body = R"({"ops":[)";
    for (const std::size_t index : pending) body.append(operations[index]).append(1, ',');
    body.back() = ']';
    body += '}';
    std::optional<Json> received = post(body, pending.size(), writes);
    if (!received) return std::nullopt;
    std::vector<std::size_t> again;
    for (std::size_t i = 0; i < pending.size(); ++i) {
      if (received->at(i).value("retryable", false)) again.push_back(pending[i]);
      results[pending[i]] = std::move(received->at(i));
    }
    // A round that finished some operation is free: large values fill a response a few at a time.
    if (again.size() == pending.size()) {
      if (attempt == batch_attempts_max) break;
      pause_for(batch_backoff * attempt++);
    }
    pending = std::move(again);
  }
  return results;
}

std::optional<Json> BatchClient::run_one(std::string operation, bool writes) {
  std::vector<std::string> operations;
  operations.push_back(std::move(operation));
  std::optional<std::vector<Json>> results = run(operations, writes);
  if (!results) return std::nullopt;
  return std::optional<Json>(std::in_place, std::move(results->front()));
}

std::optional<client::Answer> BatchClient::restore(const std::string& bucket,
                                                   const std::vector<std::string>& parts) {
  Result<client::Answer> answer = send_parts(client_, reach_, bucket, parts);
  for (int attempt = 1;
       attempt < batch_attempts_max && answer && (answer->retryable || answer->indeterminate);
       ++attempt) {
    pause_for(batch_backoff * attempt);
    answer = send_parts(client_, reach_, bucket, parts);
  }
  if (answer) return *std::move(answer);
  exit_code_ = tell_failure(answer, true);
  return std::nullopt;
}

client::Answer answer_of_result(const Json& result) {
  client::Answer answer;
  answer.status = result.value("status", 500U);
  answer.code = result.value("code", "");
  answer.detail = result.value("detail", "");
  answer.retryable = result.value("retryable", false);
  answer.indeterminate = result.value("indeterminate", false);
  return answer;
}

std::optional<Json> bucket_properties(client::Client& client, const Reach& reach,
                                      const std::string& bucket) {
  const Result<client::Answer> answer =
      ask(client, reach, {"GET", "/v1/buckets/" + percent_encode(bucket, false)});
  if (!answer || !answer->ok()) return std::nullopt;
  Json properties = Json::parse(answer->body, nullptr, false);
  if (!properties.is_object()) return std::nullopt;
  return std::optional<Json>(std::in_place, std::move(properties));
}

std::string new_idempotency_key() {
  net::SystemRandom random;
  return fmt::format("{:016x}{:016x}", random.next(), random.next());
}

std::int64_t unix_time_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

}  // namespace ouro::cli
