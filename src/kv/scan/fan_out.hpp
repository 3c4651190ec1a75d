// One round of page requests to several replicas.
#pragma once

#include "kv/replica/part.hpp"
#include "kv/request.hpp"
#include "kv/scan/page_source.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace ouro {
template <class Message>
class Inbox;
}

namespace ouro::kv {

/// After this long without a response, a scan turns to another replica if there is one.
constexpr Duration page_failover_time = std::chrono::seconds(2);

/// Sends each node its request, collects the responses until a timeout, and reports which nodes
/// failed. The caller plans the requests and merges the pages. `Order` is PageOrder, LookOrder or
/// NameOrder. For one round on one loop. Borrows its arguments; requests may outlive it.
template <class Order>
class FanOut {
 public:
  using Reply = typename ResponseTo<Order>::value_type;

  /// Both lists are in order of arrival.
  struct Responses {
    std::vector<std::pair<NodeId, Reply>> pages;
    /// Nodes that returned an error, then those that were silent until the timeout.
    std::vector<std::pair<NodeId, Error>> failed;
    /// The error that ended the round early. Its node and the outstanding ones are in no list.
    std::optional<ErrorCode> aborted;
  };

  /// The round ends after `timeout`, or at `deadline` if that is sooner.
  FanOut(const Collaborators& with, PageSource& source, Instant deadline,
         Duration timeout = page_failover_time);

  /// Starts the request in the background. Each node, this one included, gets at most one.
  void send(NodeId node, Order order);
  /// The same request as a task that the caller awaits, which saves spawning one.
  Task<void> call(NodeId node, Order order);
  /// Waits for all responses, the timeout, or an error in `abort_on`. Call it once.
  Task<Responses> collect(std::span<const ErrorCode> abort_on);

 private:
  using Response = std::pair<NodeId, Result<Reply>>;

  const Collaborators& with_;
  PageSource& source_;
  Instant until_;
  std::vector<NodeId> outstanding_;
  std::shared_ptr<Inbox<Response>> responses_;
};

/// The failure of a scan whose round was aborted by stale_epoch.
Failure cluster_changed_during_scan();

}  // namespace ouro::kv
