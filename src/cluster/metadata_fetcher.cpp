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
    : parts_(parts), nursery_(parts.loop.executor(), parts.loop.clock()) {}

void MetadataFetcher::wake() {
  if (timer_ || closing_ || !parts_.metadata.view()->has_regions()) return;
  timer_ = parts_.loop.clock().make_timer();
  nursery_.spawn(run());
}

Task<void> MetadataFetcher::close() {
  closing_ = true;
  if (timer_) timer_->wake();
  co_await nursery_.close();
}

Task<void> MetadataFetcher::run() {
  const Clock& clock = parts_.loop.clock();
  const auto reachable = [this](NodeId node) { return parts_.loop.peers().reachable(node); };
  Duration timeout = fetch_timeout_min;
  std::size_t turn = 0;
  while (!closing_ && parts_.metadata.view()->has_regions()) {
    const Epoch before = parts_.metadata.view()->epoch();
    co_await timer_->wait_until(clock.now() + fetch_interval);
    const std::shared_ptr<const View> view = parts_.metadata.view();
    if (closing_ || view->epoch() != before) continue;
    const std::vector<NodeId> sources = metadata_sources(
        *view, *parts_.liveness.view(), parts_.self, parts_.metadata.take_awaited(), reachable);
    if (sources.empty()) continue;
    const NodeId source = sources[turn++ % sources.size()];
    const Status fetched = co_await parts_.metadata.fetch_from(source, clock.now() + timeout);
    timeout = fetched ? fetch_timeout_min : std::min(2 * timeout, fetch_timeout_max);
  }
  timer_.reset();
}

}  // namespace ouro::cluster
