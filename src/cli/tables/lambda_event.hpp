// What a trigger sends to its handler, and what the response means. Both follow AWS Lambda.
#pragma once

#include "base/result.hpp"
#include "net/http/http_client.hpp"

#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cli {

/// Elements of `Records` in a response to GetRecords.
using StreamRecords = std::span<const nlohmann::json>;

std::string sequence_number_of(const nlohmann::json& record);

/// A POST to `url`, without its body. Error invalid_argument, which does not quote the URL.
Result<net::HttpClientRequest> handler_request(std::string_view url);

/// {"Records":[...]}
std::string lambda_event(StreamRecords records, const std::string& stream_arn);

enum class HandlerFailure : std::uint8_t {
  none,
  unavailable,  ///< It says nothing about the records.
  no_response,  ///< The handler is down, or the records have crashed it or taken too long.
  rejected,     ///< The handler has responded with an error.
  named,        ///< The first record that is not handled is in batchItemFailures.
};

struct HandlerOutcome {
  std::size_t handled = 0;  ///< The leading records that need no retry.
  std::string problem{};    ///< Empty if those are all.
  HandlerFailure failure = problem.empty() ? HandlerFailure::none : HandlerFailure::rejected;
};

HandlerOutcome handler_outcome(const Result<net::HttpClientResponse>& response,
                               StreamRecords records);

/// `event` with the member "error", in parts that each fit a value of a strong bucket. Only the
/// first part depends on `error`, so the parts of two attempts fit together.
std::vector<std::string> dead_letter_parts(std::string_view event, const std::string& error);

}  // namespace ouro::cli
