#include "client/client.hpp"

#include "client/answer.hpp"
#include "client/sdk/transport.hpp"
#include "runtime/url.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace ouro::client {
namespace {

bool same_field_name(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

std::string name_path(std::string_view bucket, std::string_view key) {
  return percent_encode(bucket, false) + "/" + percent_encode(key, true);
}

sdk::Request request_for(std::string method, std::string target,
                         std::chrono::milliseconds timeout) {
  return {.method = std::move(method),
          .target = std::move(target),
          .sends_timeout = false,
          .timeout = timeout};
}

void read_problem(Answer& answer) {
  const auto problem = nlohmann::json::parse(answer.body, nullptr, false);
  if (!problem.is_object()) return;
  const auto text = [&problem](const char* key) {
    const auto at = problem.find(key);
    return at != problem.end() && at->is_string() ? at->get<std::string>() : std::string();
  };
  const auto flag = [&problem](const char* key) {
    const auto at = problem.find(key);
    return at != problem.end() && at->is_boolean() && at->get<bool>();
  };
  answer.code = text("code");
  answer.detail = text("detail");
  answer.retryable = flag("retryable");
  answer.indeterminate = flag("indeterminate");
}

}  // namespace

bool worth_another(const Result<Answer>& answer, bool reads) {
  if (answer) return answer->retryable && !answer->indeterminate;
  switch (answer.error().code) {
    case ErrorCode::unreachable:
    case ErrorCode::untrusted:
      return true;
    case ErrorCode::connection_lost:
    case ErrorCode::timeout:
      return reads;
    default:
      return false;
  }
}

Answer read_answer(net::HttpClientResponse response) {
  Answer answer;
  answer.status = response.status;
  answer.content_type = response.field("Content-Type");
  answer.context = response.field("Ouro-Context");
  answer.etag = response.field("ETag");
  answer.replicas = response.field("Ouro-Replicas");
  answer.body = std::move(response.body);
  answer.fields = std::move(response.fields);
  if (answer.content_type == "application/problem+json") read_problem(answer);
  return answer;
}

std::string_view Answer::field(std::string_view name) const {
  for (const auto& [field_name, value] : fields)
    if (same_field_name(field_name, name)) return value;
  return {};
}

Client::Client(std::vector<Endpoint> nodes, Credentials credentials)
    : transport_(std::make_shared<sdk::Transport>(std::move(nodes), credentials)) {}

Result<Answer> Client::get(std::string_view bucket, std::string_view key, const Options& options) {
  return transport_->try_nodes(
      request_for("GET", key_target(bucket, key, options), options.timeout));
}

Result<Answer> Client::put(std::string_view bucket, std::string_view key, std::string value,
                           const Options& options) {
  auto request = request_for("PUT", key_target(bucket, key, options), options.timeout);
  request.headers = options.fields;
  if (options.context) request.headers.emplace_back("Ouro-Context", *options.context);
  if (options.content_type) request.headers.emplace_back("Content-Type", *options.content_type);
  if (options.ttl_seconds)
    request.headers.emplace_back("Ouro-TTL", std::to_string(*options.ttl_seconds));
  request.body = std::move(value);
  return transport_->try_nodes(request);
}

Result<Answer> Client::remove(std::string_view bucket, std::string_view key,
                              const Options& options) {
  auto request = request_for("DELETE", key_target(bucket, key, options), options.timeout);
  request.headers = options.fields;
  if (options.context) request.headers.emplace_back("Ouro-Context", *options.context);
  return transport_->try_nodes(request);
}

Result<Answer> Client::fetch(const std::string& target, std::chrono::milliseconds timeout) {
  return transport_->try_nodes(request_for("GET", target, timeout));
}

Result<Answer> Client::send(const std::string& method, const std::string& target, std::string body,
                            std::vector<std::pair<std::string, std::string>> fields,
                            std::chrono::milliseconds timeout) {
  auto request = request_for(method, target, timeout);
  request.headers = std::move(fields);
  request.body = std::move(body);
  return transport_->try_nodes(request);
}

Result<Answer> Client::post(const std::string& target, std::string document,
                            std::chrono::milliseconds timeout) {
  auto request = request_for("POST", target, timeout);
  request.headers.emplace_back("Content-Type", "application/json");
  request.body = std::move(document);
  return transport_->try_nodes(request);
}

std::string key_target(std::string_view bucket, std::string_view key, const Options& options) {
  std::string target = "/v1/kv/" + name_path(bucket, key);
  char separator = '?';
  const auto add = [&target, &separator](std::string_view name, std::string_view value) {
    target += separator;
    target.append(name).append("=").append(value);
    separator = '&';
  };
  if (options.r) add("r", std::to_string(*options.r));
  if (options.w) add("w", std::to_string(*options.w));
  if (!options.consistency.empty()) add("consistency", options.consistency);
  if (!options.scope.empty()) add("scope", options.scope);
  if (options.timeout != Options().timeout) add("timeout", std::to_string(options.timeout.count()));
  return target;
}

std::string locate_target(std::string_view bucket, std::string_view key) {
  return "/v1/ring/locate/" + name_path(bucket, key);
}

}  // namespace ouro::client
