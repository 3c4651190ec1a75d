#include "kv/backup/backup_path.hpp"

#include "base/base64.hpp"
#include "base/coding.hpp"
#include "cluster/fan_out.hpp"
#include "kv/backup/bucket_names.hpp"
#include "kv/backup/bucket_selection.hpp"
#include "kv/backup/range_walk.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "kv/replica/replica_read.hpp"
#include "kv/scan/lister.hpp"
#include "kv/scan/page_wire.hpp"
#include "kv/scan/silent_arcs.hpp"
#include "kv/scan/unmerged_keys.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <tuple>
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

  void add(NodeId node) {
    nodes_.insert(node);
    silent_.insert(node);
  }
  /// Of a node that lacks some replication groups, and is still asked for the others.
  void add_partly(NodeId node) { nodes_.insert(node); }
  bool contains(NodeId node) const { return nodes_.contains(node); }

  /// Whether to ask the node. One that is unreachable is missed from now on.
  bool usable(NodeId node) {
    const std::shared_ptr<const cluster::View> view = with_.metadata.view();
    if (!selector_for(with_, *view, ReadDemand::every_holder).is_available(node)) add(node);
    return !silent_.contains(node);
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
    std::size_t needed = 0;
    for (const ScanQuorum& quorum : quorums(0)) needed += quorum.needed;
    Failure failure = quorum_not_met(0, needed, false);
    failure.detail = "no read quorum: " +
                     silent_arcs(view, quorums, [this](NodeId id) { return !contains(id); });
    return failure;
  }

 private:
  const Collaborators& with_;
  std::set<NodeId> nodes_;
  std::set<NodeId> silent_;  // those of `nodes_` that are not asked again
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
  WindowRead(const BackupPath::Parts& parts, const BucketSelection& selection,
             const RangeRead& request, MissedNodes& missed)
      : parts_(parts),
        selection_(selection),
        view_(selection.view()),
        request_(request),
        missed_(missed) {}

  Task<std::optional<Failure>> run(RangeWalk& walk, RangeWalk::Output& output) {
    window_ = walk.next_window(selection_);
    window_.only_pending = request_.pending;
    // A write moves in this order: a leaving node passes its hints on, and a hint reaches a
    // replica. The replica that returns the values goes last, so that it is the most recent.
    static constexpr std::array rounds{Round::leaving, Round::hints, Round::versions,
                                       Round::values};
    for (const Round round : rounds) {
      const PageOrder order = order_of(round, walk, output.keys_left);
      const Plan plan = plan_of(round);
      std::optional<Failure> failure = co_await ask(plan, order);
      if (!failure && !corrupt_.empty()) failure = co_await ask_by_group(plan, order);
      if (failure) co_return failure;
    }
    if (std::optional<Failure> failure = check_quorums()) co_return failure;
    const Outcome<bool> corrected = co_await apply_archives();
    if (!corrected) co_return corrected.error();
    if (!*corrected) co_return std::nullopt;
    const Status merged = walk.advance(std::move(window_), selection_, output);
    if (!merged) co_return local_failure(merged.error());
    co_return std::nullopt;
  }

 private:
  enum class Round : std::uint8_t { leaving, hints, versions, values };
  using Plan = std::map<NodeId, std::vector<ArcId>>;

  /// R25. False if a replica has stopped responding, so that the window must be read without it.
  Task<Outcome<bool>> apply_archives() {
    const Clock& clock = parts_.with.loop.clock();
    for (const ring::Arc arc : window_.arcs) {
      if (!window_.reaches(arc)) break;
      std::vector<MergedKey>& keys = window_.keys(arc, selection_);
      if (std::ranges::none_of(keys, &MergedKey::diverged)) continue;
      std::vector<NodeId> nodes;
      for (const cluster::Node& node : view_.nodes()) {
        const auto has_family = [&](unsigned family) { return has_read(node.id, arc, family); };
        if (std::ranges::any_of(selection_.families(), has_family)) nodes.push_back(node.id);
      }
      const Instant deadline = std::min(request_.deadline, clock.now() + backup_peer_timeout);
      const auto silent = co_await correct_diverged(parts_.with, std::move(nodes), keys, deadline);
      if (!silent) co_return local_failure(silent.error());
      if (silent->empty()) continue;
      if (clock.now() >= request_.deadline) co_return too_late(0, 1, false);
      for (const NodeId node : *silent) missed_.add(node);
      co_return false;
    }
    co_return true;
  }

  bool has_read(NodeId node, ring::Arc arc, unsigned family) const {
    return read_.contains({node, {arc, family, window_.arc_count}});
  }

  std::optional<Failure> check_quorums() {
    for (const ring::Arc arc : window_.arcs) {
      if (!window_.reaches(arc)) break;
      for (const BucketSelection::Bucket& bucket : selection_.quorum_classes()) {
        const cluster::BucketProperties& terms = view_.terms(bucket.name, arc).now;
        const unsigned family = bucket.properties->family();
        const auto replicas = view_.replicas(arc, family).reads;
        const auto was_read = [&](NodeId node) { return has_read(node, arc, family); };
        if (missed_.suffice(view_, backup_quorums(view_, terms, replicas), request_.scope,
                            was_read))
          continue;
        Failure failure = missed_.no_quorum(view_, terms);
        if (!request_.buckets.empty())
          failure.detail = "bucket " + std::string(bucket.name) + ": " + failure.detail;
        return failure;
      }
    }
    return std::nullopt;
  }

  PageOrder order_of(Round round, const RangeWalk& walk, std::size_t keys_left) const {
    PageOrder order;
    order.epoch = view_.epoch();
    order.arc_count = window_.arc_count;
    order.all_buckets = selection_.current().size() > 1;
    if (order.all_buckets) {
      order.youngest = view_.youngest();
    } else {
      const BucketSelection::Bucket& bucket = selection_.current().front();
      order.n = bucket.properties->family();
      order.bucket = bucket.name;
      order.generation = bucket.properties->generation;
    }
    order.start = walk.position();
    order.end = window_.end;
    order.keys = static_cast<std::uint32_t>(std::min(walk.keys(), keys_left));
    order.values = round == Round::values || walk.all_values();
    order.kept = round == Round::leaving || round == Round::hints;
    order.whole = true;
    return order;
  }

  [[nodiscard]] bool is_holder(NodeId node, ring::Arc arc) const {
    return std::ranges::any_of(selection_.families(),
                               [&](unsigned family) { return view_.is_holder(node, arc, family); });
  }

  Plan plan_of(Round round) {
    Plan plan;
    for (const ring::Arc arc : window_.arcs) {
      if (!window_.reaches(arc)) break;
      if (round == Round::versions) plan_versions(arc, plan);
      if (round == Round::values)
        for (const auto& [node, groups] : bearers_[arc])
          if (missed_.usable(node))
            plan[node].insert(plan[node].end(), groups.begin(), groups.end());
      if (round != Round::leaving && round != Round::hints) continue;
      for (const cluster::Node& node : view_.nodes())
        if (is_holder(node.id, arc) && view_.stays(node.id) == (round == Round::hints) &&
            missed_.usable(node.id))
          plan[node.id].emplace_back(arc, 0, window_.arc_count);
    }
    return plan;
  }

  /// Chooses a replica of each family to return the arc's values, and plans the others. A node
  /// reads an arc once, so one that is chosen returns the values of all its families.
  void plan_versions(ring::Arc arc, Plan& plan) {
    const NodeId self = parts_.with.self;
    std::set<NodeId> chosen;
    const auto cost = [&](NodeId node) {
      const int distance = node == self ? 0 : view_.same_region(node, self) ? 1 : 2;
      return std::tuple(missed_.contains(node), distance, !chosen.contains(node));
    };
    Plan replicas;
    for (const unsigned family : selection_.families()) {
      std::vector<NodeId> nodes;
      for (const NodeId node : view_.replicas(arc, family).reads)
        if (missed_.usable(node)) nodes.push_back(node);
      for (const NodeId node : nodes) replicas[node].emplace_back(arc, family, window_.arc_count);
      if (!nodes.empty()) chosen.insert(*std::ranges::min_element(nodes, {}, cost));
    }
    for (const auto& [node, groups] : replicas) {
      std::vector<ArcId>& planned = chosen.contains(node) ? bearers_[arc][node] : plan[node];
      planned.insert(planned.end(), groups.begin(), groups.end());
    }
  }

  Task<std::optional<Failure>> ask(Plan plan, PageOrder order) {
    const Collaborators& with = parts_.with;
    const Instant until =
        std::min(request_.deadline, with.loop.clock().now() + backup_peer_timeout);
    cluster::FanOut<Page> fan_out(with.loop, with.nursery, with.self, until);
    const auto here = [this](PageOrder part, Instant deadline) {
      return parts_.source.read(std::move(part), deadline);
    };
    for (const auto& [node, groups] : plan) {
      order.arcs.clear();
      for (const ArcId group : groups)
        if (order.arcs.empty() || order.arcs.back() != group.arc) order.arcs.push_back(group.arc);
      if (order.all_buckets && !order.kept) order.groups = groups;
      fan_out.send(node, PeerLane::bulk, order, here);
    }
    cluster::WaitPolicy policy;
    policy.done = [&fan_out] { return fan_out.has_error(ErrorCode::stale_epoch); };
    co_await fan_out.wait(policy);
    if (policy.done())
      co_return backup_failure(FailureCode::stale_epoch,
                               "the cluster changed while the range was read: try again");
    for (auto& [node, request, page] : fan_out.finish()) {
      if (page)
        add_page(node, plan[node], std::move(*page), !order.kept);
      else if (page.error().code != ErrorCode::corruption || order.kept)
        missed_.add(node);
      else if (plan[node].size() == 1)
        missed_.add_partly(node);
      else
        corrupt_.push_back(node);
    }
    // The request's own deadline says nothing about the nodes.
    if (parts_.with.loop.clock().now() >= request_.deadline) co_return too_late(0, 1, false);
    co_return std::nullopt;
  }

  void add_page(NodeId node, const std::vector<ArcId>& asked, Page page, bool from_replica) {
    const std::size_t arcs = page.arcs.size();
    if (!window_.add(asked, std::move(page), from_replica, selection_)) return missed_.add(node);
    for (std::size_t i = 0; from_replica && i < arcs; ++i) read_.emplace(node, asked[i]);
  }

  /// A node under repair rejects a whole request if it is rebuilding one of the groups. It is then
  /// asked for each group by itself. Only the first arc is read in that way, to bound the requests
  /// and their responses.
  Task<std::optional<Failure>> ask_by_group(Plan plan, PageOrder order) {
    window_.keep_first_arc();
    const std::vector<NodeId> nodes = std::exchange(corrupt_, {});
    for (const NodeId node : nodes) {
      for (const ArcId group : plan[node]) {
        if (!window_.reaches(group.arc) || !missed_.usable(node)) break;
        const Plan single{{node, {group}}};
        std::optional<Failure> failure = co_await ask(single, order);
        if (failure) co_return failure;
      }
    }
    co_return std::nullopt;
  }

  const BackupPath::Parts& parts_;
  const BucketSelection& selection_;
  const cluster::View& view_;
  const RangeRead& request_;
  MissedNodes& missed_;
  RangeWindow window_;
  std::map<ring::Arc, Plan> bearers_;
  std::set<std::pair<NodeId, ArcId>> read_;  // the replicas that have returned a page
  std::vector<NodeId> corrupt_;              // those for ask_by_group()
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
    const Result<std::string> bytes = decode_base64(cluster::unmarked_cursor(text), Base64::url);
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

std::optional<Failure> check_range_read(const RangeRead& request,
                                        std::span<const BucketGeneration> buckets) {
  for (const BucketGeneration& bucket : buckets)
    if (auto wrong = check_name({bucket.name, "key"})) return wrong;
  if (request.limit < 1 || request.limit > list_limit_max || request.first > request.last)
    return invalid_request("limit must be from 1 to " + std::to_string(list_limit_max) +
                           ", and first must not be above last");
  return std::nullopt;
}

std::vector<BucketRecords> records_by_bucket(std::map<std::size_t, std::string> records,
                                             const BucketSelection& selection) {
  std::vector<BucketRecords> buckets;
  for (const std::size_t index : selection.dropped()) {
    buckets.push_back({index, true});
    records.erase(index);
  }
  for (auto& [index, bytes] : records)
    if (!bytes.empty()) buckets.push_back({index, false, std::move(bytes)});
  return buckets;
}

}  // namespace

Task<Outcome<RecordPage>> BackupPath::read(RangeRead request) {
  const bool single = request.buckets.empty();
  const BucketGeneration only{request.bucket, request.generation};
  std::span<const BucketGeneration> requested = request.buckets;
  if (single) requested = std::span(&only, 1);
  if (auto wrong = check_range_read(request, requested)) co_return std::move(*wrong);
  Result<RangeWalk> walk = RangeWalk::resume(request);
  if (!walk) co_return invalid_request(walk.error().message);
  const Collaborators& with = parts_.with;
  if (!with.metadata.view()->founding_mark().accepts_cursor(request.cursor))
    co_return foreign_cursor();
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
  output.fence_birth = request.fence_birth;
  std::optional<BucketSelection> selection;
  while (true) {
    const std::shared_ptr<const cluster::View> view = with.metadata.view();
    if (!selection || &selection->view() != view.get()) selection.emplace(view, requested);
    if (selection->is_behind())
      co_return backup_failure(FailureCode::stale_epoch, "this node's metadata is behind");
    const bool all_dropped = selection->current().empty();
    if (single && all_dropped)
      co_return backup_failure(FailureCode::cursor_too_old, "the bucket was dropped or truncated");
    if (all_dropped || walk->done() || output.keys_left == 0 ||
        output.bytes >= record_page_size / 2 || clock.now() >= enough) {
      RecordPage page{{}, walk->token(), missed.names(*view), {}, missed.region_names()};
      if (!all_dropped) page.cursor = view->founding_mark().mark_cursor(walk->cursor());
      if (single)
        page.records = std::move(output.records[0]);
      else
        page.buckets = records_by_bucket(std::move(output.records), *selection);
      co_return page;
    }
    output.now = with.time();
    WindowRead window(parts_, *selection, request, missed);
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
  if (!view->founding_mark().accepts_cursor(cursor)) co_return foreign_cursor();
  MissedNodes missed(parts_.with);
  std::set<std::string> names;
  BucketNames page;
  while (at.settle(*view)) {
    if (names.size() >= names_enough || clock.now() >= enough) {
      page.cursor = view->founding_mark().mark_cursor(at.encode());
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

Task<Result<BucketNames>> BackupPath::archived_requests(NodeId node, std::string bucket,
                                                        std::string cursor, Instant deadline) {
  BucketQuery query{false, std::move(cursor), std::move(bucket)};
  Result<BucketReply> reply = co_await buckets_of(node, std::move(query), deadline);
  if (!reply) co_return reply.error();
  co_return BucketNames{std::move(reply->names), std::move(reply->next)};
}

Task<Result<BucketReply>> BackupPath::buckets_of(NodeId node, BucketQuery query, Instant deadline) {
  if (node != parts_.with.self)
    return call(parts_.with.loop.peers(), node, PeerLane::bulk, query, deadline);
  auto work = [&db = parts_.db, view = parts_.with.metadata.view(), query] {
    return local_buckets(db, *view, query);
  };
  const Deadline until{&parts_.with.loop.clock(), deadline};
  return on_lane<BucketReply>(parts_.lane, disk_queue_, until, std::move(work));
}

}  // namespace ouro::kv
