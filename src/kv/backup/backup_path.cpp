#include "kv/backup/backup_path.hpp"

#include "base/base64.hpp"
#include "base/coding.hpp"
#include "kv/backup/bucket_names.hpp"
#include "kv/backup/range_walk.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "kv/scan/fan_out.hpp"
#include "kv/scan/lister.hpp"
#include "kv/scan/page_wire.hpp"
#include "kv/scan/silent_arcs.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

/// A node that does not respond within this time is missed for the rest of the request.
constexpr Duration backup_peer_timeout = std::chrono::seconds(5);
/// After this time a page is returned as it is.
constexpr Duration backup_page_time = std::chrono::seconds(2);

/// The nodes that one request does without.
class MissedNodes {
 public:
  explicit MissedNodes(const Collaborators& with) : with_(with) {}

  void add(NodeId node) { nodes_.insert(node); }
  bool contains(NodeId node) const { return nodes_.contains(node); }

  /// Whether to ask the node. One that is unreachable is missed from now on.
  bool usable(NodeId node) {
    if (node != with_.self && !with_.loop.peers().reachable(node)) add(node);
    return !contains(node);
  }

  std::vector<std::string> names(const cluster::View& view) const {
    std::vector<std::string> names;
    for (const cluster::Node& node : view.nodes())
      if (contains(node.id) && view.may_hold(node)) names.push_back(node.name);
    return names;
  }

  /// Whether an arc's quorums are met as `scope` demands, by the replicas for which `responded` is
  /// true. Notes the regions in which they are not.
  bool suffice(const cluster::View& view, const ScanQuorums& quorums, cluster::Scope scope,
               const Reachable& responded) {
    std::size_t met = 0;
    for (const auto& [replicas, needed] : quorums) {
      if (std::cmp_greater_equal(std::ranges::count_if(replicas, responded), needed))
        ++met;
      else
        regions_.emplace(view.region_name(view.region_of(replicas.front())));
    }
    return met == quorums.size() || (scope == cluster::Scope::local && met > 0);
  }

  std::vector<std::string> region_names() const { return {regions_.begin(), regions_.end()}; }

  Failure no_quorum(const cluster::View& view, const cluster::BucketProperties& bucket) const {
    const auto quorums = [&](ring::Arc arc) {
      return backup_quorums(view, bucket, view.replicas(arc, bucket.family()).reads);
    };
    Failure failure = quorum_not_met(0, backup_quorum(bucket, bucket.n), false);
    failure.detail = "no read quorum: " +
                     silent_arcs(view, quorums, [this](NodeId id) { return !contains(id); });
    return failure;
  }

 private:
  const Collaborators& with_;
  std::set<NodeId> nodes_;
  std::set<std::string> regions_;
};

Failure backup_failure(FailureCode code, std::string detail) {
  Failure failure;
  failure.code = code;
  failure.detail = std::move(detail);
  failure.retryable = code != FailureCode::cursor_too_old;
  return failure;
}

/// Reads one window of arcs under one view.
class WindowRead {
 public:
  WindowRead(const BackupPath::Parts& parts, const cluster::View& view, const RangeRead& request,
             MissedNodes& missed)
      : parts_(parts), view_(view), request_(request), missed_(missed) {}

  Task<std::optional<Failure>> run(RangeWalk& walk, RangeWalk::Output& output) {
    window_ = walk.next_window(view_.ring().arc_count());
    // A write moves in this order: a leaving node passes its hints on, and a hint reaches a
    // replica. The replica that returns the values goes last, so that it is the most recent.
    static constexpr std::array rounds{Round::leaving, Round::hints, Round::versions,
                                       Round::values};
    for (const Round round : rounds) {
      const PageOrder order = order_of(round, walk, output.keys_left);
      const Plan plan = plan_of(round);
      std::optional<Failure> failure = co_await ask(plan, order);
      if (failure) co_return failure;
    }
    for (const ring::Arc arc : window_.arcs) {
      const cluster::BucketProperties& terms = view_.terms(request_.bucket, arc).now;
      const auto was_read = [&](NodeId node) { return read_.contains({node, arc}); };
      if (window_.reaches(arc) &&
          !missed_.suffice(view_, backup_quorums(view_, terms, replicas(arc)), request_.scope,
                           was_read))
        co_return missed_.no_quorum(view_, terms);
    }
    const Status merged = walk.advance(std::move(window_), output);
    if (!merged) co_return local_failure(merged.error());
    co_return std::nullopt;
  }

 private:
  enum class Round : std::uint8_t { leaving, hints, versions, values };
  using Plan = std::map<NodeId, std::vector<ring::Arc>>;

  std::span<const NodeId> replicas(ring::Arc arc) const {
    return view_.replicas(arc, view_.bucket(request_.bucket).family()).reads;
  }

  PageOrder order_of(Round round, const RangeWalk& walk, std::size_t keys_left) const {
    PageOrder order;
    order.epoch = view_.epoch();
    order.arc_count = window_.arc_count;
    order.n = view_.bucket(request_.bucket).family();
    order.bucket = request_.bucket;
    order.generation = request_.generation;
    order.start = walk.position();
    order.end = window_.end;
    order.keys = static_cast<std::uint32_t>(std::min(walk.keys(), keys_left));
    order.values = round == Round::values || walk.all_values();
    order.kept = round == Round::leaving || round == Round::hints;
    order.whole = true;
    return order;
  }

  Plan plan_of(Round round) {
    Plan plan;
    for (const ring::Arc arc : window_.arcs) {
      if (!window_.reaches(arc)) break;
      if (round == Round::versions) plan_versions(arc, plan);
      if (round == Round::values && bearers_.contains(arc) && missed_.usable(bearers_[arc]))
        plan[bearers_[arc]].push_back(arc);
      if (round != Round::leaving && round != Round::hints) continue;
      for (const cluster::Node& node : view_.nodes())
        if (view_.may_hold(node) && view_.leaves(node.id) == (round == Round::leaving) &&
            missed_.usable(node.id))
          plan[node.id].push_back(arc);
    }
    return plan;
  }

  /// Chooses the replica that returns the arc's values, and plans the others.
  void plan_versions(ring::Arc arc, Plan& plan) {
    std::vector<NodeId> nodes;
    for (const NodeId node : replicas(arc))
      if (missed_.usable(node)) nodes.push_back(node);
    if (nodes.empty()) return;
    const NodeId self = parts_.with.self;
    const auto distance = [&](NodeId node) {
      return node == self ? 0 : view_.same_region(node, self) ? 1 : 2;
    };
    const NodeId bearer = bearers_[arc] = *std::ranges::min_element(nodes, {}, distance);
    for (const NodeId node : nodes)
      if (node != bearer) plan[node].push_back(arc);
  }

  Task<std::optional<Failure>> ask(Plan plan, PageOrder order) {
    const std::array abort_on{ErrorCode::stale_epoch};
    FanOut<PageOrder> fan_out(parts_.with, parts_.source, request_.deadline, backup_peer_timeout);
    for (const auto& [node, arcs] : plan) {
      order.arcs = arcs;
      fan_out.send(node, order);
    }
    auto responses = co_await fan_out.collect(abort_on);
    for (auto& [node, page] : responses.pages) {
      const std::size_t arcs = page.arcs.size();
      if (!window_.add(plan[node], std::move(page), !order.kept))
        missed_.add(node);
      else if (!order.kept)
        for (std::size_t i = 0; i < arcs; ++i) read_.emplace(node, plan[node][i]);
    }
    for (const auto& [node, error] : responses.failed) missed_.add(node);
    if (responses.aborted)
      co_return backup_failure(FailureCode::stale_epoch,
                               "the cluster changed while the range was read: try again");
    // The request's own deadline says nothing about the nodes.
    if (parts_.with.loop.clock().now() >= request_.deadline) co_return too_late(0, 1, false);
    co_return std::nullopt;
  }

  const BackupPath::Parts& parts_;
  const cluster::View& view_;
  const RangeRead& request_;
  MissedNodes& missed_;
  RangeWindow window_;
  std::map<ring::Arc, NodeId> bearers_;
  std::set<std::pair<NodeId, ring::Arc>> read_;  // the replicas that have returned a page
};

/// The position of buckets(): the hints of each node by id, then the data of each node.
struct NamesCursor {
  BucketQuery query{true};
  std::uint32_t node = 0;  ///< The first id that is not finished.

  std::string encode() const {
    std::string bytes;
    put_varint(bytes, query.hints ? 1 : 0);
    put_fixed(bytes, node);
    put_sized(bytes, query.position);
    return encode_base64(bytes, Base64::url);
  }

  bool decode(const std::string& text) {
    const Result<std::string> bytes = decode_base64(text, Base64::url);
    Reader reader(bytes ? *bytes : std::string_view());
    query.hints = reader.varint_up_to(1) == 1;
    node = reader.fixed<std::uint32_t>();
    query.position = reader.sized();
    return reader.finished();
  }

  /// Moves to the next node to ask. False if there is none.
  bool settle(const cluster::View& view) {
    for (const cluster::Node& each : view.nodes()) {
      if (to_integer(each.id) < node || !view.may_hold(each)) continue;
      if (std::exchange(node, to_integer(each.id)) != to_integer(each.id)) query.position.clear();
      return true;
    }
    if (!query.hints) return false;
    *this = {BucketQuery()};
    return settle(view);
  }
};

bool defaults_have_quorum(const cluster::View& view, MissedNodes& missed) {
  const auto usable = [&missed](NodeId node) { return missed.usable(node); };
  for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc) {
    const std::span<const NodeId> replicas = view.replicas(arc, view.defaults().family()).reads;
    if (!missed.suffice(view, backup_quorums(view, view.defaults(), replicas), cluster::Scope::each,
                        usable))
      return false;
  }
  return true;
}

}  // namespace

Task<Outcome<RecordPage>> BackupPath::read(RangeRead request) {
  if (auto wrong = check_name({request.bucket, "key"})) co_return std::move(*wrong);
  if (request.limit < 1 || request.limit > list_limit_max || request.first > request.last)
    co_return invalid_request("limit must be from 1 to " + std::to_string(list_limit_max) +
                              ", and first must not be above last");
  Result<RangeWalk> walk = RangeWalk::resume(request);
  if (!walk) co_return invalid_request(walk.error().message);
  const Collaborators& with = parts_.with;
  Clock& clock = with.loop.clock();
  const LoopSemaphore::Permit permit =
      co_await reads_.acquire(clock, 1, clock.now() + (request.deadline - clock.now()) / 2);
  if (!permit.granted())
    co_return backup_failure(FailureCode::overloaded, "too many backup reads are in progress");
  if (with.clocks.in_doubt()) co_await with.clocks.confirm(request.deadline);
  const Instant enough = clock.now() + backup_page_time;
  MissedNodes missed(with);
  RangeWalk::Output output;
  output.keys_left = request.limit;
  while (true) {
    const std::shared_ptr<const cluster::View> view = with.metadata.view();
    const cluster::BucketProperties& bucket = view->bucket(request.bucket);
    if (bucket.generation < request.generation)
      co_return backup_failure(FailureCode::stale_epoch, "this node's metadata is behind");
    if (bucket.generation > request.generation)
      co_return backup_failure(FailureCode::cursor_too_old, "the bucket was dropped or truncated");
    if (walk->done() || output.keys_left == 0 || output.records.size() >= record_page_size / 2 ||
        clock.now() >= enough)
      co_return RecordPage{walk->cursor(), walk->token(), missed.names(*view),
                           std::move(output.records), missed.region_names()};
    output.conflicts = bucket.conflicts;
    output.type = bucket.type;
    output.now = with.time();
    WindowRead window(parts_, *view, request, missed);
    std::optional<Failure> failure = co_await window.run(*walk, output);
    if (!failure) continue;
    if (failure->code != FailureCode::stale_epoch) co_return std::move(*failure);
    const bool newer = co_await reach_epoch(with.metadata, clock, view->epoch() + 1, enough);
    if (!newer) co_return std::move(*failure);
  }
}

Task<Outcome<BucketNames>> BackupPath::buckets(std::string cursor, cluster::Scope scope,
                                               Instant deadline) {
  constexpr std::size_t names_enough = 1000;
  NamesCursor at;
  if (!cursor.empty() && !at.decode(cursor)) co_return invalid_request("the cursor is malformed");
  Clock& clock = parts_.with.loop.clock();
  const Instant enough = clock.now() + backup_page_time;
  const std::shared_ptr<const cluster::View> view = parts_.with.metadata.view();
  MissedNodes missed(parts_.with);
  std::set<std::string> names;
  BucketNames page;
  while (at.settle(*view)) {
    if (names.size() >= names_enough || clock.now() >= enough) {
      page.cursor = at.encode();
      break;
    }
    const NodeId node{at.node};
    const Instant until = std::min(deadline, clock.now() + backup_peer_timeout);
    Result<BucketReply> reply = Error{ErrorCode::unreachable, ""};
    if (missed.usable(node)) reply = co_await buckets_of(node, at.query, until);
    if (reply) names.insert(reply->names.begin(), reply->names.end());
    if (!reply) missed.add(node);
    at.query.position = reply ? reply->next : std::string();
    if (at.query.position.empty()) ++at.node;
  }
  const bool may_miss = view->has_regions() && scope == cluster::Scope::local;
  if (!defaults_have_quorum(*view, missed) && !may_miss)
    co_return missed.no_quorum(*view, view->defaults());
  page.missed_regions = missed.region_names();
  page.names.assign(names.begin(), names.end());
  page.missed = missed.names(*view);
  co_return page;
}

Task<Result<BucketReply>> BackupPath::buckets_of(NodeId node, BucketQuery query, Instant deadline) {
  if (node != parts_.with.self) {
    Message request = encode(query);
    const auto reply =
        co_await parts_.with.loop.peers().call(node, PeerLane::bulk, std::move(request), deadline);
    if (!reply) co_return reply.error();
    co_return decode_bucket_reply(*reply);
  }
  auto work = [&db = parts_.db, view = parts_.with.metadata.view(), query] {
    return local_buckets(db, *view, query);
  };
  const Deadline until{&parts_.with.loop.clock(), deadline};
  auto reading = on_lane<BucketReply>(parts_.lane, disk_queue_, until, std::move(work));
  co_return co_await std::move(reading);
}

bool BackupPath::is_request(std::uint16_t kind) {
  return kind == static_cast<std::uint16_t>(ScanKind::buckets);
}

Task<Message> BackupPath::answer(Message request, Instant deadline) {
  Result<BucketQuery> query = decode_bucket_query(request);
  if (!query) co_return encode_bucket_reply(query.error());
  const Result<BucketReply> reply =
      co_await buckets_of(parts_.with.self, *std::move(query), deadline);
  co_return encode_bucket_reply(reply);
}

}  // namespace ouro::kv
