// Requests pages of replicas. For source files only: it has coroutines.
#pragma once

#include "cluster/fan_out.hpp"
#include "kv/replica/part.hpp"
#include "kv/request.hpp"
#include "kv/scan/coverage.hpp"
#include "kv/scan/page_source.hpp"

#include <chrono>
#include <memory>

namespace ouro::kv {

/// After this long without a response, a scan also asks another replica if there is one.
constexpr Duration page_failover_time = std::chrono::seconds(2);

/// Whether the error shows that the node has handled the request in time.
inline bool is_response(const Error& error) {
  return error.code != ErrorCode::timeout && error.code != ErrorCode::busy &&
         error.code != ErrorCode::unreachable && error.code != ErrorCode::connection_lost;
}

/// Asks `node`, or `source` if that is this node, and records how long it took. `Order` is
/// PageOrder, LookOrder or NameOrder.
template <class Order>
Task<ResponseTo<Order>> request_page(Collaborators with, PageSource& source, NodeId node,
                                     Order order, Instant deadline);

/// Waits until a scan must plan again: each request has ended or is late, a late one has ended, or
/// an error is stale_epoch. Tells `coverage` of the outcomes, and leaves late requests running.
template <class Reply>
Task<typename cluster::FanOut<Reply>::Responses> await_pages(cluster::FanOut<Reply>& fan_out,
                                                             Coverage& coverage);

/// Goes by what the loop knows of its peers. Borrows `with`.
Coverage coverage_for(const Collaborators& with, std::shared_ptr<const cluster::View> view,
                      ReplicaSurvey survey);

/// The failure of a scan whose round was aborted by stale_epoch.
Failure cluster_changed_during_scan();

}  // namespace ouro::kv
