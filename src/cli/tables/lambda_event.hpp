// What a trigger sends to its handler, and what the response means. Both follow AWS Lambda.
#pragma once

#include "base/result.hpp"
#include "net/http/http_client.hpp"

#include <nlohmann/json.hpp>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace ouro::cli {

/// Elements of `Records` in a response to GetRecords.
using StreamRecords = std::span<const nlohmann::json>;

std::string sequence_number_of(const nlohmann::json& record);

/// A POST to `url`, without its body. Error invalid_argument, which does not quote the URL.
Result<net::HttpClientRequest> handler_request(std::string_view url);

/// {"Records":[...]}
std::string lambda_event(StreamRecords records, const std::string& stream_arn);

struct HandlerOutcome {
  std::size_t handled = 0;  ///< The leading records that need no retry.
  std::string problem{};    ///< Empty if those are all.
};

HandlerOutcome handler_outcome(const Result<net::HttpClientResponse>& response,
                               StreamRecords records);

}  // namespace ouro::cli
