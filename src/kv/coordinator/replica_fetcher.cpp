#include "kv/coordinator/replica_fetcher.hpp"

#include "kv/wire/bundle.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

/// A replica that rejects a fetch at once must not look like the fastest one.
bool shows_latency(const Result<FetchAnswer>& answer) {
  return answer || answer.error().code == ErrorCode::stale_epoch;
}

}  // namespace

/// Owned by the callback that gets the reply.
struct ReplicaFetcher::Call {
  Call(const Nursery::Ticket& ticket, NodeId to, std::vector<Fetch> sent, OpenSpan opened,
       PeerWatch& watch)
      : work(ticket),
        node(to),
        fetches(std::move(sent)),
        span(std::move(opened)),
        watched(watch, to, CallKind::read) {}

  Nursery::Ticket work;
  NodeId node;
  std::vector<Fetch> fetches;
  OpenSpan span;
  PeerWatch::Call watched;
};

void ReplicaFetcher::start(NodeId node, Fetch&& fetch, OpenSpan span) {
  if (span || fetch.order.kept)
    return send_singly(node, std::move(fetch), std::move(span), with_.nursery.ticket());
  constexpr std::size_t usual_count = 8;
  Bundle& queued = queued_[node];
  while (!join_bundle(queued.work_class, queued.fetches.size(), fetch.work_class))
    send(node, std::exchange(queued, {}), OpenSpan(), with_.nursery.ticket());
  queued.fetches.reserve(usual_count);
  queued.fetches.push_back(std::move(fetch));
  if (queued.fetches.size() == bundle_fetches_max)
    send(node, std::exchange(queued, {}), OpenSpan(), with_.nursery.ticket());
  else if (!std::exchange(flush_scheduled_, true))
    flush_timer_->call_soon([this] { flush(); });
}

void ReplicaFetcher::flush() {
  flush_scheduled_ = false;
  const Nursery::Ticket work = with_.nursery.ticket();
  for (auto& [node, queued] : queued_)
    if (!queued.fetches.empty()) send(node, std::exchange(queued, {}), OpenSpan(), work);
}

void ReplicaFetcher::send_singly(NodeId node, Fetch fetch, OpenSpan span,
                                 const Nursery::Ticket& work) {
  Bundle one{{}, fetch.work_class};
  one.fetches.push_back(std::move(fetch));
  send(node, std::move(one), std::move(span), work);
}

void ReplicaFetcher::send(NodeId node, Bundle bundle, OpenSpan span, const Nursery::Ticket& work) {
  if (!work) return;  // the node shuts down
  const WorkScope scope(bundle.work_class);
  std::vector<Fetch>& fetches = bundle.fetches;
  Packer packer = Packer::of_requests(BundleKind::fetches, fetches.size());
  for (const Fetch& fetch : fetches) {
    Message request = encode(fetch.order);
    if (span) add_trace(request, span.context());
    packer.add(std::move(request));
  }
  // The latest: each read watches its own deadline.
  const Instant deadline = std::ranges::max_element(fetches, {}, &Fetch::deadline)->deadline;
  auto call = std::make_unique<Call>(work, node, std::move(fetches), std::move(span), with_.watch);
  with_.loop.peers().send(
      node, PeerLane::foreground, packer.take(), deadline,
      [this, sent = std::move(call)](const Result<Message>& reply) { on_reply(*sent, reply); });
}

void ReplicaFetcher::on_reply(Call& call, const Result<Message>& reply) {
  const std::size_t count = call.fetches.size();
  const Instant now = with_.loop.clock().now();
  call.span.end();
  const Result<std::vector<MessageView>> replies =
      reply ? unpack_replies(*reply, count) : reply.error();
  for (std::size_t i = 0; i < count; ++i) {
    Fetch& fetch = call.fetches[i];
    if (reply && count > 1 && (!replies || is_left_out((*replies)[i]))) {
      send_singly(call.node, std::move(fetch), OpenSpan(), call.work);
      continue;
    }
    FetchResult result{call.node, fetch.order.digest_only,
                       replies ? decode_fetch_reply((*replies)[i]) : replies.error(),
                       now - fetch.began, fetch.tag};
    if (shows_latency(result.fetched)) {
      call.watched.answered();
      if (purpose_ == Purpose::read)
        with_.statistics.latency[Operation::get][Stage::replica].record(result.time);
    }
    fetch.inbox->send(std::move(result));
  }
}

}  // namespace ouro::kv
