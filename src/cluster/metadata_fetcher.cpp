#include "cluster/metadata_fetcher.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr Duration fetch_interval = std::chrono::milliseconds(100);
/// The timeout starts short, because the source may just have been cut off. It doubles after each
/// failure, because the source may be slow to begin its response.
constexpr Duration fetch_timeout_min = std::chrono::seconds(1);
constexpr Duration fetch_timeout_max = std::chrono::seconds(16);

}  // namespace

std::vector<NodeId> metadata_sources(const View& view, const LivenessView& liveness, NodeId self,
                                     Epoch awaited, const std::function<bool(NodeId)>& reachable) {
  std::vector<NodeId> ahead;
  std::vector<NodeId> neighbors;
  std::vector<NodeId> remote;
  for (const MemberLiveness& member : liveness.members) {
    const bool is_ahead = member.epoch > view.epoch();
    if ((!is_ahead && awaited <= view.epoch()) || !reachable(member.id)) continue;
    if (view.same_region(self, member.id))
      (is_ahead ? ahead : neighbors).push_back(member.id);
    else if (is_ahead)
      remote.push_back(member.id);
  }
  if (!ahead.empty()) return ahead;
  neighbors.insert(neighbors.end(), remote.begin(), remote.end());
  return neighbors;
}

MetadataFetcher::MetadataFetcher(Parts parts)
    : Worker("metadata_fetcher", parts.loop, fetch_interval),
      parts_(parts),
      timeouts_(fetch_timeout_min, fetch_timeout_max) {}

void MetadataFetcher::start() {
  if (running() || !parts_.metadata.view()->has_regions()) return;
  epoch_ = parts_.metadata.view()->epoch();
  Worker::start();
}

Task<WorkerStep> MetadataFetcher::step() {
  const std::shared_ptr<const View> view = parts_.metadata.view();
  if (!view->has_regions()) co_return WorkerStep::finished();
  if (std::exchange(epoch_, view->epoch()) != view->epoch())
    co_return WorkerStep::idle(fetch_interval);
  const auto reachable = [this](NodeId node) { return parts_.loop.peers().reachable(node); };
  const std::vector<NodeId> sources = metadata_sources(*view, *parts_.liveness.view(), parts_.self,
                                                       parts_.metadata.take_awaited(), reachable);
  if (sources.empty()) co_return WorkerStep::idle(fetch_interval);
  const NodeId source = sources[turn_++ % sources.size()];
  const Instant deadline = parts_.loop.clock().now() + timeouts_.next();
  const Status fetched = co_await parts_.metadata.fetch_from(source, deadline);
  if (fetched) timeouts_.reset();
  epoch_ = parts_.metadata.view()->epoch();
  co_return WorkerStep::of(fetched, fetch_interval);
}

}  // namespace ouro::cluster
