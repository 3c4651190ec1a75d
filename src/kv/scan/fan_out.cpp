#include "kv/scan/fan_out.hpp"

#include "base/check.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>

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

/// One request. It holds nothing of the FanOut, which may be gone before the node responds.
template <class Reply>
struct PageCall {
  Peers& peers;
  PageSource* local;  ///< Null unless `node` is this one.
  NodeId node;
  Instant until;
  std::shared_ptr<Inbox<std::pair<NodeId, Result<Reply>>>> responses;
};

template <class Reply, class Order>
Task<void> request_page(PageCall<Reply> call, Order order) {
  if (call.local != nullptr) {
    Result<Reply> page = co_await read_locally(*call.local, std::move(order), call.until);
    call.responses->send({call.node, std::move(page)});
    co_return;
  }
  Result<Reply> page = co_await kv::call(call.peers, call.node, lane_of(order), order, call.until);
  call.responses->send({call.node, std::move(page)});
}

}  // namespace

template <class Order>
FanOut<Order>::FanOut(const Collaborators& with, PageSource& source, Instant deadline,
                      Duration timeout)
    : with_(with),
      source_(source),
      until_(std::min(deadline, with.loop.clock().now() + timeout)),
      responses_(std::make_shared<Inbox<Response>>(with.loop.clock())) {}

template <class Order>
void FanOut<Order>::send(NodeId node, Order order) {
  with_.nursery.spawn(call(node, std::move(order)));
}

template <class Order>
Task<void> FanOut<Order>::call(NodeId node, Order order) {
  check(std::ranges::find(outstanding_, node) == outstanding_.end());
  outstanding_.push_back(node);
  PageSource* const local = node == with_.self ? &source_ : nullptr;
  return request_page(PageCall<Reply>{with_.loop.peers(), local, node, until_, responses_},
                      std::move(order));
}

template <class Order>
auto FanOut<Order>::collect(std::span<const ErrorCode> abort_on) -> Task<Responses> {
  Responses all;
  all.pages.reserve(outstanding_.size());
  while (!outstanding_.empty()) {
    std::optional<Response> response = co_await responses_->next(until_);
    if (!response) break;
    const NodeId node = response->first;
    Result<Reply>& page = response->second;
    std::erase(outstanding_, node);
    if (page) {
      all.pages.emplace_back(node, *std::move(page));
    } else if (std::ranges::find(abort_on, page.error().code) == abort_on.end()) {
      all.failed.emplace_back(node, page.error());
    } else {
      all.aborted = page.error().code;
      co_return all;
    }
  }
  for (const NodeId node : outstanding_)
    all.failed.emplace_back(node, Error{ErrorCode::timeout, "no response in time"});
  co_return all;
}

template class FanOut<PageOrder>;
template class FanOut<LookOrder>;
template class FanOut<NameOrder>;

Failure cluster_changed_during_scan() {
  Failure failure;
  failure.code = FailureCode::stale_epoch;
  failure.detail = "the cluster changed during the scan: try again";
  failure.retryable = true;
  return failure;
}

}  // namespace ouro::kv
