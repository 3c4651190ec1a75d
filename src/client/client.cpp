#include "client/client.hpp"

#include "client/answer.hpp"
#include "runtime/url.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace ouro::client {
namespace {

// The server's deadline passes first, so that its answer says what is known.
constexpr std::chrono::milliseconds grace = std::chrono::seconds(2);
// A key's siblings can have 48 MiB, and JSON escapes a byte with up to six.
constexpr std::uint64_t answer_size_max = std::uint64_t{512} << 20;

bool same_field_name(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

std::string name_path(std::string_view bucket, std::string_view key) {
  return percent_encode(bucket, false) + "/" + percent_encode(key, true);
}

net::HttpClientRequest request_for(std::string method, std::string target,
                                   std::chrono::milliseconds timeout) {
  net::HttpClientRequest request;
  request.method = std::move(method);
  request.target = std::move(target);
  request.timeout = timeout + grace;
  request.response_body_max = answer_size_max;
  return request;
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

Result<Answer> Client::get(std::string_view bucket, std::string_view key, const Options& options) {
  return ask(request_for("GET", key_target(bucket, key, options), options.timeout));
}

Result<Answer> Client::put(std::string_view bucket, std::string_view key, std::string value,
                           const Options& options) {
  auto request = request_for("PUT", key_target(bucket, key, options), options.timeout);
  request.fields = options.fields;
  if (options.context) request.fields.emplace_back("Ouro-Context", *options.context);
  if (options.content_type) request.fields.emplace_back("Content-Type", *options.content_type);
  if (options.ttl_seconds)
    request.fields.emplace_back("Ouro-TTL", std::to_string(*options.ttl_seconds));
  request.body = std::move(value);
  return ask(std::move(request));
}

Result<Answer> Client::remove(std::string_view bucket, std::string_view key,
                              const Options& options) {
  auto request = request_for("DELETE", key_target(bucket, key, options), options.timeout);
  request.fields = options.fields;
  if (options.context) request.fields.emplace_back("Ouro-Context", *options.context);
  return ask(std::move(request));
}

Result<Answer> Client::fetch(const std::string& target, std::chrono::milliseconds timeout) {
  return ask(request_for("GET", target, timeout));
}

Result<Answer> Client::send(const std::string& method, const std::string& target, std::string body,
                            std::vector<std::pair<std::string, std::string>> fields,
                            std::chrono::milliseconds timeout) {
  auto request = request_for(method, target, timeout);
  request.fields = std::move(fields);
  request.body = std::move(body);
  return ask(std::move(request));
}

Result<Answer> Client::post(const std::string& target, std::string document,
                            std::chrono::milliseconds timeout) {
  auto request = request_for("POST", target, timeout);
  request.fields.emplace_back("Content-Type", "application/json");
  request.body = std::move(document);
  return ask(std::move(request));
}

Result<Answer> Client::ask(net::HttpClientRequest request) {
  const auto authorizes = [](const auto& field) {
    return same_field_name(field.first, "Authorization");
  };
  if (credentials_.token.empty() || std::ranges::any_of(request.fields, authorizes))
    return ask_nodes(request);
  const auto authorization = [this] {
    return "Bearer " +
           (credentials_.current_token ? credentials_.current_token() : credentials_.token);
  };
  std::string& sent = request.fields.emplace_back("Authorization", authorization()).second;
  Result<Answer> answer = ask_nodes(request);
  if (!answer || answer->status != 401) return answer;
  // The token may have been replaced while the request waited. A 401 means that it had no effect.
  std::string renewed = authorization();
  if (renewed == sent) return answer;
  sent = std::move(renewed);
  return ask_nodes(request);
}

Result<Answer> Client::ask_nodes(net::HttpClientRequest& request) {
  const bool reads = request.method == "GET";
  Result<Answer> answer = Error{ErrorCode::invalid_argument, "no node is specified"};
  const net::HttpClientTls tls{credentials_.ca_file, credentials_.cert_file, credentials_.key_file};
  for (const Endpoint& node : nodes_) {
    request.tls = node.tls ? std::optional(tls) : std::nullopt;
    request.host = node.host;
    request.port = node.port;
    Result<net::HttpClientResponse> response = http_.send(request);
    if (response)
      answer = read_answer(*std::move(response));
    else
      answer = response.error();
    if (!worth_another(answer, reads)) break;
  }
  return answer;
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
