#include "client/sdk/failover.hpp"

#include "client/answer.hpp"

#include <algorithm>
#include <deque>
#include <utility>

namespace ouro::sdk {
namespace {

using Liveness = Transport::Liveness;

/// The silence of an attempt after which its node is probed.
constexpr Milliseconds probe_interval = std::chrono::seconds(1);

bool is_cancelled(const Request& request) { return request.cancelled && request.cancelled(); }

bool may_have_applied(const Result<client::Answer>& answer) {
  if (answer) return answer->indeterminate;
  return answer.error().code == ErrorCode::timeout ||
         answer.error().code == ErrorCode::connection_lost;
}

}  // namespace

void keep_failure(std::optional<Result<client::Answer>>& kept, Result<client::Answer> latest) {
  const auto unreachable = [](const Result<client::Answer>& failure) {
    return !failure && failure.error().code == ErrorCode::unreachable;
  };
  if (!kept || unreachable(*kept) || !unreachable(latest)) kept = std::move(latest);
}

Result<client::Answer> Failover::try_unless_hung(const client::Endpoint& node, Request request) {
  const std::function<bool()> cancelled = std::move(request.cancelled);
  const auto is_alternative = [&](const client::Endpoint& other) {
    return other.id() != node.id() &&
           transport_.probe(other, Transport::probe_timeout, cancelled) == Liveness::responds;
  };
  TimePoint next_probe = std::chrono::steady_clock::now() + probe_interval * 9 / 10;
  bool hung = false;
  request.cancelled = [&] {
    if (hung || (cancelled && cancelled())) return true;
    if (std::chrono::steady_clock::now() < next_probe) return false;
    hung = transport_.probe(node, Transport::probe_timeout, cancelled) == Liveness::hangs &&
           std::ranges::any_of(pool_.failover_order(0), is_alternative);
    next_probe = std::chrono::steady_clock::now() + probe_interval;
    return hung || (cancelled && cancelled());
  };
  Result<client::Answer> answer = transport_.try_node(node, request);
  if (answer || !hung || answer.error().code == ErrorCode::unreachable) return answer;
  return Error{ErrorCode::timeout, node.url() + " stopped responding"};
}

Result<client::Answer> Failover::run(const Request& request, std::size_t first) {
  struct Candidate {
    client::Endpoint node;
    bool hung_before = false;
  };
  std::deque<Candidate> candidates;
  for (client::Endpoint& node : pool_.failover_order(first))
    candidates.push_back({std::move(node)});
  const bool has_choice = candidates.size() > 1;
  const bool reads = request.method == "GET" || request.only_reads;
  const bool repeatable = reads || !request.idempotency_key.empty();
  const Milliseconds patience = transport_.timeout_with_grace(request);
  std::optional<Result<client::Answer>> failure, unknown;
  bool any_responded = false;
  for (; !candidates.empty(); candidates.pop_front()) {
    const auto& [node, hung_before] = candidates.front();
    // If no node responds, those that seemed to hang get the whole timeout: they may only be slow.
    if (hung_before && any_responded) break;
    if (has_choice && !reads &&
        transport_.probe(node, hung_before ? patience : Transport::probe_timeout,
                         request.cancelled) == Liveness::hangs) {
      pool_.report_responsive(node, false);
      keep_failure(failure, Error{ErrorCode::unreachable,
                                  node.url() + " does not respond; the request was not sent"});
      if (!hung_before) candidates.push_back({node, true});
      continue;
    }
    const bool may_leave = has_choice && (repeatable || request.caller_retries);
    Result<client::Answer> answer =
        may_leave ? try_unless_hung(node, request) : transport_.try_node(node, request);
    pool_.report_responsive(node, answer.has_value());
    any_responded = any_responded || answer.has_value();
    if (answer && answer->ok()) return answer;
    const bool in_doubt = !reads && may_have_applied(answer);
    const bool goes_on = in_doubt ? repeatable : client::worth_another(answer, reads);
    if (in_doubt) unknown = answer;
    if (!goes_on || is_cancelled(request)) return unknown.value_or(std::move(answer));
    keep_failure(failure, std::move(answer));
  }
  return unknown.value_or(
      failure.value_or(Error{ErrorCode::invalid_argument, "no node is specified"}));
}

}  // namespace ouro::sdk
