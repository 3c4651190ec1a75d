// Lets the code of a command talk to simulated nodes.
#pragma once

#include "client/client.hpp"
#include "tests/consistency/transport.hpp"

#include <nlohmann/json.hpp>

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

}  // namespace ouro::node
