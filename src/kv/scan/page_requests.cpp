#include "kv/scan/page_requests.hpp"

#include "kv/replica/replica_read.hpp"
#include "kv/wire/call.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

Task<Result<Page>> read_locally(PageSource& source, PageOrder order, Instant deadline) {
  return source.read(std::move(order), deadline);
}
Task<Result<Page>> read_locally(PageSource& source, LookOrder order, Instant deadline) {
  return source.look(std::move(order), deadline);
}
Task<Result<NamePage>> read_locally(PageSource& source, NameOrder order, Instant deadline) {
  return source.names(std::move(order), deadline);
}

// Requests for a few keys are urgent; a long list may take its time.
PeerLane lane_of(const PageOrder& /*order*/) { return PeerLane::bulk; }
PeerLane lane_of(const LookOrder& /*order*/) { return PeerLane::foreground; }
PeerLane lane_of(const NameOrder& order) {
  return order.keys <= few_names ? PeerLane::foreground : PeerLane::bulk;
}

}  // namespace

template <class Order>
Task<ResponseTo<Order>> request_page(Collaborators with, PageSource& source, NodeId node,
                                     Order order, Instant deadline) {
  if (node != with.self && !with.loop.peers().reachable(node))
    deadline = std::min(deadline, with.loop.clock().now() + unreachable_timeout(with, node));
  PeerWatch::Call watched(with.watch, node, CallKind::page);
  auto request = node == with.self ? read_locally(source, std::move(order), deadline)
                                   : call(with.loop.peers(), node, lane_of(order), order, deadline);
  ResponseTo<Order> page = co_await std::move(request);
  if (page || is_response(page.error())) watched.answered();
  co_return page;
}

template <class Reply>
Task<typename cluster::FanOut<Reply>::Responses> await_pages(cluster::FanOut<Reply>& fan_out,
                                                             Coverage& coverage) {
  const auto count_late = [&fan_out] {
    return std::ranges::count(fan_out.pending(), true, &cluster::FanOut<Reply>::Pending::hedged);
  };
  auto late = count_late();
  const bool has_new = late < std::ssize(fan_out.pending());
  cluster::WaitPolicy policy;
  policy.done = [&] {
    return count_late() < late || (has_new && late == std::ssize(fan_out.pending())) ||
           fan_out.has_error(ErrorCode::stale_epoch);
  };
  policy.hedge = [&](NodeId node, std::size_t /*request*/) {
    ++late;
    coverage.timed_out(node);
  };
  policy.hedge_delay = page_failover_time;
  co_await fan_out.wait(policy);
  for (const auto& [node, request, page] : fan_out.responses()) {
    if (page)
      coverage.responded(node);
    else if (page.error().code != ErrorCode::stale_epoch)
      coverage.failed(node, page.error());
  }
  co_return fan_out.take();
}

template Task<Result<Page>> request_page(Collaborators, PageSource&, NodeId, PageOrder, Instant);
template Task<Result<Page>> request_page(Collaborators, PageSource&, NodeId, LookOrder, Instant);
template Task<Result<NamePage>> request_page(Collaborators, PageSource&, NodeId, NameOrder,
                                             Instant);
template Task<cluster::FanOut<Page>::Responses> await_pages(cluster::FanOut<Page>&, Coverage&);
template Task<cluster::FanOut<NamePage>::Responses> await_pages(cluster::FanOut<NamePage>&,
                                                                Coverage&);

Coverage coverage_for(const Collaborators& with, std::shared_ptr<const cluster::View> view,
                      ReplicaSurvey survey) {
  ReplicaSelector selector = selector_for(with, *view, ReadDemand::range);
  return Coverage(std::move(selector), std::move(view), std::move(survey));
}

Failure cluster_changed_during_scan() {
  Failure failure;
  failure.code = FailureCode::stale_epoch;
  failure.detail = "the cluster changed during the scan: try again";
  failure.retryable = true;
  return failure;
}

}  // namespace ouro::kv
