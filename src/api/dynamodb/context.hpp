// What every operation of the DynamoDB API works with.
#pragma once

#include "api/dynamodb/api_error.hpp"
#include "api/dynamodb/parameters.hpp"
#include "api/http/route.hpp"
#include "runtime/task.hpp"
#include "strong/service.hpp"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api::ddb {

/// Long enough to hold a request through an election, because some SDKs retry only briefly.
constexpr Duration request_timeout = std::chrono::seconds(10);

/// One authenticated request. It outlives its operation, and is for its event loop only.
struct Context {
  const Call& call;
  Parameter body;

  const Services& services() const { return call.services; }
  const std::string& bucket() const { return call.name.bucket; }
  Instant deadline() const { return call.request.received + request_timeout; }
  strong::Target target() const { return {bucket(), deadline()}; }

  /// The same in all attempts of one SDK call. Empty if the client sends none.
  std::string_view invocation_id() const;
  /// Requires all of `verbs` on the table, and audits the denial or the access.
  std::optional<ApiError> authorize(Verbs verbs, std::string_view table) const;
};

/// Runs pure `work` on Services::lane, and waits for it, so it may refer to the caller's variables.
/// Fails with a 503 if the request's time is over before its turn. Admission bounds the queue.
Task<std::optional<ApiError>> run_on_lane(const Call& call, Job work);

/// Returns the JSON body of the response. dispatch.cpp lists all operations.
using OperationHandler = Task<Expected<std::string>> (*)(Context&);

}  // namespace ouro::api::ddb
