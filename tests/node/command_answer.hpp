// Lets the code of a command talk to simulated nodes.
#pragma once

#include "backup/http_cluster.hpp"
#include "client/client.hpp"
#include "client/sdk/transport.hpp"
#include "tests/consistency/transport.hpp"

#include <nlohmann/json.hpp>

#include <functional>
#include <memory>
#include <utility>

namespace ouro::node {

inline Result<client::Answer> command_answer(const consistency::RestResponse& response) {
  if (response.status == 0) return Error{ErrorCode::connection_lost, "no response"};
  client::Answer answer;
  answer.status = response.status;
  answer.body = response.body;
  if (answer.ok()) return answer;
  const nlohmann::json problem = nlohmann::json::parse(response.body);
  answer.code = problem.value("code", "");
  answer.detail = problem.value("detail", "");
  answer.indeterminate = problem.value("indeterminate", false);
  answer.retryable = problem.value("retryable", false);
  return answer;
}

/// The cluster of a backup command whose requests go to `send`.
inline std::unique_ptr<backup::Cluster> command_cluster(
    std::function<Result<client::Answer>(consistency::RestRequest)> send) {
  auto forward = [send_rest = std::move(send)](const sdk::Request& request) {
    consistency::RestRequest sent(request.method, request.target, request.body);
    sent.fields = request.headers;
    return send_rest(std::move(sent));
  };
  return backup::make_http_cluster(std::move(forward), [] { return false; });
}

}  // namespace ouro::node
