#include "kv/coordinator/replica_fetcher.hpp"

#include "kv/wire/bundle.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

struct PendingFetch : ReplicaFetcher::Fetch {
  Instant began;
};

/// A replica that rejects a fetch at once must not look like the fastest one.
bool shows_latency(const Result<FetchAnswer>& answer) {
  return answer || answer.error().code == ErrorCode::stale_epoch;
}

void complete_fetch(const Collaborators& with, NodeId node, const PendingFetch& fetch,
                    Result<FetchAnswer> answer) {
  const Duration time = with.loop.clock().now() - fetch.began;
  if (shows_latency(answer)) with.statistics.latency[Operation::get][Stage::replica].record(time);
  fetch.inbox->send(FetchResult{node, fetch.order.digest_only, std::move(answer), time});
}

Task<void> fetch_singly(Collaborators with, NodeId node, PendingFetch fetch, OpenSpan span) {
  Message message = encode(fetch.order);
  add_trace(message, span.context());
  PeerWatch::Call call(with.watch, node, PeerWatch::Call::Kind::read);
  const Result<Message> reply = co_await with.loop.peers().call(node, PeerLane::foreground,
                                                                std::move(message), fetch.deadline);
  span.end();
  Result<FetchAnswer> answer = reply ? decode_fetch_reply(*reply) : reply.error();
  if (shows_latency(answer)) call.answered();
  complete_fetch(with, node, fetch, std::move(answer));
}

Task<void> fetch_together(Collaborators with, NodeId node, std::vector<PendingFetch> fetches) {
  std::vector<Message> parts;
  parts.reserve(fetches.size());
  for (const PendingFetch& fetch : fetches) parts.push_back(encode(fetch.order));
  Message message = bundle(BundleKind::fetches, parts);
  // The latest: each read watches its own deadline.
  const Instant deadline = std::ranges::max_element(fetches, {}, &PendingFetch::deadline)->deadline;
  PeerWatch::Call call(with.watch, node, PeerWatch::Call::Kind::read);
  const Result<Message> reply =
      co_await with.loop.peers().call(node, PeerLane::foreground, std::move(message), deadline);
  if (!reply) {
    for (const PendingFetch& fetch : fetches) complete_fetch(with, node, fetch, reply.error());
    co_return;
  }
  const Result<std::vector<Message>> replies = unbundle(BundleKind::answers, *reply);
  const bool readable = replies && replies->size() == fetches.size();
  for (std::size_t i = 0; i < fetches.size(); ++i) {
    if (readable && !is_left_out((*replies)[i])) {
      call.answered();
      complete_fetch(with, node, fetches[i], decode_fetch_reply((*replies)[i]));
    } else {
      with.nursery.spawn(fetch_singly(with, node, std::move(fetches[i]), OpenSpan()));
    }
  }
}

}  // namespace

struct ReplicaFetcher::Bundle {
  std::vector<PendingFetch> fetches;
};

void ReplicaFetcher::start(NodeId node, Fetch fetch, OpenSpan span) {
  PendingFetch pending{std::move(fetch), with_.loop.clock().now()};
  const bool traced = span.context().sampled;
  if (traced || pending.order.kept || with_.metadata.view()->feature_level() < 2) {
    with_.nursery.spawn(fetch_singly(with_, node, std::move(pending), std::move(span)));
    return;
  }
  std::weak_ptr<Bundle>& newest = bundles_[node];
  if (const auto open = newest.lock(); open && open->fetches.size() < bundle_fetches_max) {
    open->fetches.push_back(std::move(pending));
    return;
  }
  auto open = std::make_shared<Bundle>();
  open->fetches.push_back(std::move(pending));
  newest = open;
  with_.nursery.spawn(send(with_, node, std::move(open)));
}

Task<void> ReplicaFetcher::send(Collaborators with, NodeId node, std::shared_ptr<Bundle> open) {
  co_await yield_to(with.loop.executor());
  std::vector<PendingFetch> fetches = std::move(open->fetches);
  open.reset();  // the only owner: later fetches start a new bundle
  Task<void> sending = fetches.size() == 1
                           ? fetch_singly(with, node, std::move(fetches.front()), OpenSpan())
                           : fetch_together(with, node, std::move(fetches));
  co_await std::move(sending);
}

}  // namespace ouro::kv
