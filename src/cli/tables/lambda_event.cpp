#include "cli/tables/lambda_event.hpp"

#include "client/endpoint.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

/// An entry that names no record of the batch fails all of it.
HandlerOutcome partial_outcome(const nlohmann::json& failures, StreamRecords records) {
  if (!failures.is_array()) return {0, "batchItemFailures is not an array"};
  if (failures.empty()) return {records.size()};
  std::size_t lowest = records.size();
  for (const nlohmann::json& failure : failures) {
    const auto id = failure.find("itemIdentifier");
    const auto record = id != failure.end() && id->is_string()
                            ? std::ranges::find(records, id->get<std::string>(), sequence_number_of)
                            : records.end();
    if (record == records.end())
      return {0, "an itemIdentifier in batchItemFailures is not a SequenceNumber of the batch"};
    lowest = std::min(lowest, static_cast<std::size_t>(record - records.begin()));
  }
  return {lowest, "it is in batchItemFailures", HandlerFailure::named};
}

HandlerFailure failure_of_error(ErrorCode code) {
  if (code == ErrorCode::timeout || code == ErrorCode::connection_lost)
    return HandlerFailure::no_response;
  if (code == ErrorCode::unsupported) return HandlerFailure::rejected;  // it is too large
  return HandlerFailure::unavailable;
}

HandlerFailure failure_of_status(unsigned status) {
  if (status == 429 || status == 503) return HandlerFailure::unavailable;
  if (status == 502 || status == 504) return HandlerFailure::no_response;
  return HandlerFailure::rejected;
}

}  // namespace

std::string sequence_number_of(const nlohmann::json& record) {
  return record.at("dynamodb").at("SequenceNumber").get<std::string>();
}

Result<net::HttpClientRequest> handler_request(std::string_view url) {
  Error invalid{ErrorCode::invalid_argument,
                "--url must be http://HOST[:PORT][/PATH] or the same with https, without "
                "spaces, a password or a fragment"};
  const auto is_allowed = [](char c) { return c > ' ' && c <= '~' && c != '#'; };
  if (!url.starts_with("http://") && !url.starts_with("https://")) return invalid;
  if (!std::ranges::all_of(url, is_allowed)) return invalid;
  const std::size_t host_begin = url.find("//") + 2;
  const std::string_view origin = url.substr(0, url.find_first_of("/?", host_begin));
  const auto endpoints = client::parse_endpoints(origin);
  if (!endpoints || endpoints->size() != 1) return invalid;
  const client::Endpoint& endpoint = endpoints->front();

  net::HttpClientRequest request;
  request.method = "POST";
  request.host = endpoint.host;
  request.port = endpoint.tls ? 443 : 80;
  if (origin.rfind(':') > host_begin && !origin.ends_with(']')) request.port = endpoint.port;
  if (endpoint.tls) request.tls.emplace();
  const std::string_view path = url.substr(origin.size());
  request.target = fmt::format("{}{}", path.starts_with('/') ? "" : "/", path);
  request.fields.emplace_back("Content-Type", "application/json");
  request.response_body_max = 6 << 20;
  return request;
}

std::string lambda_event(StreamRecords records, const std::string& stream_arn) {
  nlohmann::json event;
  for (nlohmann::json record : records) {
    record["eventSourceARN"] = stream_arn;
    if (const auto identity = record.find("userIdentity"); identity != record.end())
      *identity = {{"type", identity->at("Type")}, {"principalId", identity->at("PrincipalId")}};
    event["Records"].push_back(std::move(record));
  }
  return event.dump();
}

HandlerOutcome handler_outcome(const Result<net::HttpClientResponse>& response,
                               StreamRecords records) {
  constexpr std::size_t shown_max = 200;
  if (!response) return {0, response.error().message, failure_of_error(response.error().code)};
  const std::string excerpt = response->body.substr(0, shown_max);
  if (const unsigned status = response->status; status / 100 != 2)
    return {0, fmt::format("status {} {}", status, excerpt), failure_of_status(status)};
  const nlohmann::json body = nlohmann::json::parse(response->body, nullptr, false);
  const auto has = [&body](const char* name) {
    return body.contains(name) && !body.at(name).is_null();
  };
  // The runtime interface emulator reports a timeout as plain text with status 200.
  if (response->field("X-Amz-Function-Error").data() != nullptr || has("errorType") ||
      excerpt.starts_with("Task timed out after"))
    return {0, "function error " + excerpt};
  if (has("batchItemFailures")) return partial_outcome(body.at("batchItemFailures"), records);
  if (body.is_discarded() && excerpt.starts_with('{')) return {0, "invalid JSON " + excerpt};
  return {records.size()};
}

std::vector<std::string> dead_letter_parts(std::string_view event, const std::string& error) {
  constexpr std::size_t part_size = 1'000'000;  // leaves room for the error in 1 MiB
  std::vector<std::string> parts;
  for (std::size_t at = 0; at < event.size(); at += part_size)
    parts.emplace_back(event.substr(at, part_size));
  const std::string quoted =
      nlohmann::json(error).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  parts.at(0).insert(1, R"("error":)" + quoted + ',');
  return parts;
}

}  // namespace ouro::cli
