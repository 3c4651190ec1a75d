#include "kv/scan/survey_round.hpp"

#include "kv/replica/replica_read.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

/// A node turns out to be slow by its silence, which is no event.
constexpr Duration straggler_poll_interval = std::chrono::milliseconds(50);

}  // namespace

SurveyRound::SurveyRound(Surveyor& surveyor, const cluster::View& view, std::vector<NodeId> nodes,
                         BacklogQuery query, Instant deadline)
    : surveyor_(surveyor),
      view_(view),
      deadline_(deadline),
      nodes_(std::move(nodes)),
      found_(view, query.bucket),
      fan_out_(surveyor.with().loop, surveyor.with().nursery, surveyor.with().self, deadline) {
  const ReplicaSelector selector = selector_for(surveyor.with(), view, ReadDemand::lookup);
  for (const NodeId node : nodes_)
    if (!selector.is_available(node)) query.ignored.push_back(node);
  for (const NodeId node : query.ignored) {
    found_.add_silent(node);
    std::erase(nodes_, node);
  }
  for (const NodeId node : nodes_) {
    marks_.push_back(surveyor.last_mark(node));
    fan_out_.start(node, surveyor.backlog_of(node, query, deadline));
  }
}

bool SurveyRound::expects_no_hints() const {
  return !found_.has_silent() && std::ranges::count(marks_, std::optional<HintMark>()) == 0 &&
         slow_nodes().empty();
}

std::vector<NodeId> SurveyRound::slow_nodes() const {
  const ReplicaSelector selector = selector_for(surveyor_.with(), view_, ReadDemand::range);
  std::vector<NodeId> slow;
  for (const NodeId node : nodes_)
    if (!selector.is_prompt(node)) slow.push_back(node);
  if (2 * slow.size() >= nodes_.size()) slow.clear();
  return slow;
}

Task<ReplicaSurvey> SurveyRound::wait(bool may_skip_straggler) {
  const Clock& clock = surveyor_.with().loop.clock();
  cluster::WaitPolicy policy;
  policy.done = [&] {
    const auto& pending = fan_out_.pending();
    return may_skip_straggler && pending.size() == 1 && !found_.has_silent() &&
           std::ranges::count(slow_nodes(), pending.front().node) > 0;
  };
  do {
    policy.until = clock.now() + straggler_poll_interval;
    co_await fan_out_.wait(policy);
  } while (!is_over() && !policy.done() && clock.now() < deadline_);
  for (const auto& [node, request, backlog] :
       clock.now() < deadline_ ? fan_out_.take() : fan_out_.finish()) {
    found_.add(node, backlog);
    if (backlog && backlog->mark && backlog->mark == marks_[request]) ++confirmed_;
  }
  ReplicaSurvey findings = found_;
  for (const auto& late : fan_out_.pending()) findings.add_silent(late.node);
  co_return findings;
}

}  // namespace ouro::kv
