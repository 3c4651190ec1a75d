#include "kv/scan/list_path.hpp"

#include "base/coding.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/read_scope.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/scan/list_run.hpp"
#include "kv/scan/resume_position.hpp"
#include "kv/scan/set_terms.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t arcs_at_first = 8;
constexpr std::size_t arcs_at_once_max = 512;
constexpr Duration survey_time_max = 2s;
/// Between attempts while hints are being delivered.
constexpr Duration catch_up_pause = 200ms;
/// A query waits this long for an index. That suffices after a truncate, or for a small bucket.
constexpr Duration build_patience = 700ms;

std::optional<Failure> check_list(const List& request) {
  if (auto wrong = check_name({request.bucket, "key"})) return wrong;
  if (request.limit < 1 || request.limit > list_limit_max)
    return invalid_request("limit must be from 1 to " + std::to_string(list_limit_max));
  if (request.reverse && request.order == ListOrder::token)
    return invalid_request("reverse requires order=key");
  return std::nullopt;
}

Failure too_many_keys() {
  return invalid_request("the bucket has more than " + std::to_string(sorted_keys_max) +
                         " keys, and the key index is not ready on all responding nodes: use "
                         "order=token, omit partial=1, or retry later");
}

Failure too_busy() {
  return local_failure(
      {ErrorCode::busy, "too many scans are in progress on this node: try again later"});
}

Failure has_no_sets(const std::string& bucket) {
  Failure failure;
  failure.code = FailureCode::wrong_type;
  failure.detail = "bucket " + bucket + " does not have type=set, so its keys have no members";
  return failure;
}

Failure dropped() {
  Failure failure;
  failure.code = FailureCode::cursor_too_old;
  failure.detail = "the bucket was dropped during the scan: start without a cursor";
  return failure;
}

/// Where all keys of the list lie, if they lie together. `filter` has stored keys.
std::optional<ring::Token> partition_of(const List& request, const cluster::View& view,
                                        const KeyFilter& filter) {
  const cluster::BucketProperties& bucket = view.bucket(request.bucket);
  const std::string& delimiter = bucket.placement;
  if (!request.set && (delimiter.empty() || request.prefix.find(delimiter) == std::string::npos))
    return std::nullopt;
  return token_of_key(view.hash_seed(), request.bucket, bucket, filter.prefix);
}

const List& list_of(const List& request) { return request; }
const List& list_of(const IndexQuery& request) { return request.list; }
bool names_index(const List& /*request*/) { return false; }
bool names_index(const IndexQuery& request) { return !request.index.empty(); }

}  // namespace

std::optional<Failure> check_restores(const List& request, const cluster::View& view,
                                      const KeyFilter& filter) {
  if (request.kept || !view.has_restore_locks()) return std::nullopt;
  const cluster::RestoreLock* const lock = cluster::lock_in_range(
      view.restore_locks(request.bucket), std::max(filter.start, filter.prefix),
      smaller_end(filter.end, prefix_end(filter.prefix)));
  if (lock == nullptr) return std::nullopt;
  return being_restored(request.bucket, *lock);
}

std::optional<Failure> check_absences(const List& request, const cluster::View& view,
                                      std::optional<ring::Token> partition, NodeId self) {
  if (request.kept) return std::nullopt;
  cluster::QuorumRequest read = request.quorum();
  read.origin = view.region_of(self);
  std::optional<ring::Arc> arc;
  if (partition) arc = view.arc_of(*partition);
  return check_handed_over(view, request.bucket, arc, read);
}

/// A way through all arcs, a few at a time.
struct ListPath::Walk {
  std::string position;
  std::size_t width = arcs_at_first;
  std::size_t visited = 0;
  bool done = false;

  std::vector<ring::Arc> arcs(const cluster::View& view) const {
    const ring::Arc first = position.empty() ? 0 : view.arc_of(load_big64(position.data()));
    std::vector<ring::Arc> arcs;
    for (ring::Arc arc = first; arc < view.ring().arc_count() && arcs.size() < width; ++arc)
      arcs.push_back(arc);
    return arcs;
  }
  /// Behind what was read of `asked` arcs.
  void go_on(const MergedArc& last, std::size_t read, std::size_t asked, std::uint32_t arc_count) {
    visited += last.end.empty() ? read : read - 1;
    width = read < asked ? read : std::min(width * 4, arcs_at_once_max);
    done = last.end.empty() && last.arc + 1 == arc_count;
    if (!last.end.empty()) {
      position = last.end;
    } else if (!done) {
      position = arc_range({last.arc + 1, 1, arc_count}).start;
    }
  }
};

template <class Page, class Request>
Task<Outcome<Page>> ListPath::with_retries(Request whole) {
  const List& request = list_of(whole);
  if (auto wrong = check_list(request)) co_return std::move(*wrong);
  const std::size_t weight = request.limit <= few_names ? 1 : long_list;
  // What is left of the time is for the list.
  const Instant now = parts_.with.loop.clock().now();
  const LoopSemaphore::Permit permit =
      co_await lists_.acquire(parts_.with.loop.clock(), weight, now + (request.deadline - now) / 2);
  if (!permit.granted()) co_return too_busy();
  Outcome<Page> listing = Failure();
  const Instant began = parts_.with.loop.clock().now();
  while (true) {
    const Epoch epoch = parts_.with.metadata.view()->epoch();
    ReplicaSurvey survey;
    listing = co_await list_once(whole, survey);
    // A few hints are delivered in a moment, so that is worth a third of the time.
    const Instant again = parts_.with.loop.clock().now() + catch_up_pause;
    if (!listing && listing.error().code == FailureCode::quorum_not_met &&
        survey.has_incomplete() && again < began + (request.deadline - began) / 3) {
      co_await sleep_until(parts_.with.loop.clock(), again);
      continue;
    }
    if (!listing && listing.error().code == FailureCode::index_building && names_index(whole) &&
        again < began + std::min(build_patience, (request.deadline - began) / 3)) {
      co_await sleep_until(parts_.with.loop.clock(), again);
      continue;
    }
    if (listing || listing.error().code != FailureCode::stale_epoch) break;
    // Some arc has other replicas since: read again, under the newer view.
    Task<bool> newer =
        reach_epoch(parts_.with.metadata, parts_.with.loop.clock(), epoch + 1, request.deadline);
    const bool reached = co_await std::move(newer);
    if (!reached) break;
  }
  co_return listing;
}

Task<Outcome<Listing>> ListPath::list(List request) {
  return with_retries<Listing>(std::move(request));
}

Task<Outcome<QueryPage>> ListPath::query(IndexQuery request) {
  return with_retries<QueryPage>(std::move(request));
}

Task<Outcome<Listing>> ListPath::list_once(const List& request, ReplicaSurvey& survey) {
  ClusterClock& clock = parts_.with.clocks;
  if (clock.in_doubt()) co_await clock.confirm(request.deadline);
  const auto view = parts_.with.metadata.view();
  // The creation of a strong bucket itself looks for keys and hints of the suspended name.
  if (view->strong(request.bucket) != nullptr && !request.kept)
    co_return strong_bucket(request.bucket);
  const cluster::BucketProperties& bucket = view->bucket(request.bucket);
  KeyFilter filter{request.prefix, request.start, request.end};
  if (bucket.type == cluster::BucketType::set)
    filter = stored_filter(request);
  else if (request.set)
    co_return has_no_sets(request.bucket);
  if (auto locked = check_restores(request, *view, filter)) co_return std::move(*locked);
  const std::optional<ring::Token> partition = partition_of(request, *view, filter);
  if (auto absent = check_absences(request, *view, partition, parts_.with.self))
    co_return std::move(*absent);
  // With `kept` all hints are read anyway, and one replica promises nothing.
  if (!request.kept && (request.r != 1U || request.pr > 1))
    survey = co_await survey_replicas(request, *view, partition);
  const ArcReader::Terms terms{request.quorum(), request.partial, request.kept};
  Run run{request, view, bucket, survey, ArcReader(parts_, terms, survey), std::move(filter)};
  co_return co_await read_page(run, partition.has_value());
}

Task<ReplicaSurvey> ListPath::survey_replicas(const List& request, const cluster::View& view,
                                              std::optional<ring::Token> partition) {
  const cluster::BucketProperties& bucket = view.bucket(request.bucket);
  const auto nodes_of = [&](ring::Arc arc, std::optional<ring::Arc> only) {
    const ScanQuorums quorums =
        scan_quorums(view, view.replicas(arc, bucket.family()).reads,
                     view.terms(request.bucket, arc).now, request.quorum(), parts_.with.self);
    cluster::ListParts lists;
    for (const ScanQuorum& quorum : quorums)
      lists.emplace_back(quorum.replicas.data(), quorum.replicas.size());
    return nodes_to_survey(view, bucket.family(), lists, only);
  };
  std::vector<NodeId> nodes;
  if (partition) {
    nodes = nodes_of(view.arc_of(*partition), view.arc_of(*partition));
  } else {
    // Arcs that are in the same phase of a change have their replicas in the same regions.
    std::set<cluster::ArcPhase> phases;
    std::set<NodeId> all;
    for (ring::Arc arc = 0; arc < (view.target() ? view.ring().arc_count() : 1); ++arc)
      if (phases.insert(view.phase(arc)).second)
        for (const NodeId node : nodes_of(arc, std::nullopt)) all.insert(node);
    nodes.assign(all.begin(), all.end());
  }
  if (nodes.empty()) co_return ReplicaSurvey();
  const Instant now = parts_.with.loop.clock().now();
  const Instant until = now + std::min(survey_time_max, (request.deadline - now) / 3);
  BacklogQuery query{request.bucket, bucket.generation, partition};
  co_return co_await surveyor_.survey(view, std::move(nodes), std::move(query), until);
}

Task<Outcome<Listing>> ListPath::read_page(Run& run, bool in_one_partition) {
  const List& request = run.request;
  const ClusterClock& clock = parts_.with.clocks;
  run.now = parts_.with.time();
  run.enough = clock.now() + (request.deadline - clock.now()) / 3;
  bool by_token = request.order == ListOrder::token;
  Walk walk;
  if (!request.cursor.empty()) {
    Result<ListCursor> cursor = decode_cursor(cluster::unmarked_cursor(request.cursor), request);
    if (!cursor) co_return invalid_request(cursor.error().message);
    if (!run.view->founding_mark().accepts_cursor(request.cursor)) co_return foreign_cursor();
    if (cursor->generation != run.bucket.generation) co_return dropped();
    run.first = false;
    by_token = !cursor->by_key;
    if (run.in_set_bucket()) cursor->position = stored_position(request, *cursor);
    // A client can forge a cursor, so it may only narrow the range that was authorized.
    if (by_token)
      walk.position = run.began = std::move(cursor->position);
    else if (request.reverse)
      run.filter.end = smaller_end(run.filter.end, cursor->position);
    else
      run.filter.start = std::max(run.filter.start, cursor->position);
  }
  if (in_one_partition) co_return co_await in_partition(run);
  run.sorts = !by_token;
  if (run.sorts && !request.partial) {
    std::optional<Outcome<Listing>> named = co_await by_name(run);
    if (named) co_return std::move(*named);
  }
  if (run.sorts) co_return co_await by_key(run);
  std::vector<ListItem> none;
  co_return co_await this->by_token(run, std::move(walk), std::move(none));
}

Task<Outcome<Listing>> ListPath::in_partition(Run& run) {
  const KeyFilter& filter = run.filter;
  const ring::Token token =
      token_of_key(run.view->hash_seed(), run.request.bucket, run.bucket, filter.prefix);
  const std::string all = data_key_prefix(token, run.request.bucket, run.bucket.generation);
  const std::string key_end = smaller_end(filter.end, prefix_end(filter.prefix));
  PageOrder order = run.order();
  order.arcs.push_back(run.view->arc_of(token));
  order.start = all + std::max(filter.start, filter.prefix);
  order.end = key_end.empty() ? prefix_end(all) : all + key_end;
  order.values = run.request.values;
  order.backwards = run.request.reverse;
  std::vector<ListItem> items;
  bool more = order.start < order.end;
  bool late = false;
  std::uint32_t least = 0;
  while (more && !late && !run.full(items)) {
    order.keys = std::max(static_cast<std::uint32_t>(run.request.limit + 1 - items.size()), least);
    auto read = co_await run.reader.read(run.view, order, run.request.deadline);
    if (!read) co_return read.error();
    MergedArc& arc = read->front();
    parts_.with.statistics.scanned_keys.add(arc.keys.size());
    if (run.is_plain()) {
      if (order.backwards) std::ranges::reverse(arc.keys);
      run.take(arc.keys, items);
    } else {
      auto failure = co_await take_typed(run, arc, order.backwards, items);
      if (failure) co_return std::move(*failure);
    }
    more = !arc.end.empty();
    (order.backwards ? order.end : order.start) = arc.end;
    // What was deleted or has expired leaves rows for a while, which may be many in succession.
    least = larger_read(least);
    late = parts_.with.loop.clock().now() >= run.enough;
  }
  Listing listing;
  listing.partition = listing.by_key = true;
  std::string rest;
  const std::string& stop = order.backwards ? order.end : order.start;
  if (more) rest = stop.substr(std::min(all.size(), stop.size()));
  co_return co_await finish(run, std::move(items), std::move(listing), std::move(rest));
}

// All keys are visited, and those kept that come first. Where nobody asked for an order this is
// given up as soon as it takes too long, and what was read is the beginning of a list by token.
Task<Outcome<Listing>> ListPath::by_key(Run& run) {
  const bool optional = run.first && run.request.order == ListOrder::best && !run.request.reverse;
  const auto before = [&run](const ListItem& a, const ListItem& b) {
    return run.request.reverse ? b.listed.key < a.listed.key : a.listed.key < b.listed.key;
  };
  Walk walk;
  std::vector<ListItem> items;
  while (!walk.done) {
    auto failure = co_await step(run, walk, items, sorted_keys_max);
    if (failure) co_return std::move(*failure);
    const bool many = too_many_to_sort(items.size(), walk.visited, run.view->ring().arc_count());
    const bool late = !walk.done && parts_.with.loop.clock().now() >= run.enough;
    if (optional && (many || late))
      co_return co_await by_token(run, std::move(walk), std::move(items));
    if (items.size() <= sorted_keys_max) continue;
    if (run.first) co_return too_many_keys();
    // The bucket has grown since the list began: it ends as it began.
    const auto kept = items.begin() + static_cast<std::ptrdiff_t>(run.request.limit + 1);
    std::ranges::nth_element(items, kept, before);
    items.erase(kept, items.end());
  }
  std::ranges::sort(items, before);
  Listing listing;
  listing.by_key = true;
  std::string nothing;
  co_return co_await finish(run, std::move(items), std::move(listing), std::move(nothing));
}

Task<Outcome<Listing>> ListPath::by_token(Run& run, Walk walk, std::vector<ListItem> items) {
  const std::string begin = walk.position;
  const auto spent = [&] {
    return walk.position != begin && parts_.with.loop.clock().now() >= run.enough;
  };
  while (!walk.done && !run.full(items) && !spent()) {
    auto failure = co_await step(run, walk, items, run.request.limit + 1 - items.size());
    // What was read is worth more than the failure, which the next page will tell.
    if (failure && walk.position == begin && items.empty()) co_return std::move(*failure);
    if (failure) break;
  }
  std::string rest;
  if (!walk.done)
    rest = resume_position(walk.position, items.empty() ? run.began : items.back().data_key,
                           {run.request.bucket, run.bucket.generation, run.filter});
  co_return co_await finish(run, std::move(items), Listing(), std::move(rest));
}

// Reads the next few arcs.
Task<std::optional<Failure>> ListPath::step(Run& run, Walk& walk, std::vector<ListItem>& items,
                                            std::size_t keys) {
  PageOrder order = run.order();
  order.arcs = walk.arcs(*run.view);
  order.start = walk.position;
  order.filter = run.filter;
  order.keys = static_cast<std::uint32_t>(keys);
  order.values = run.request.values && !run.sorts;
  const std::size_t asked = order.arcs.size();
  auto read = co_await run.reader.read(run.view, std::move(order), run.request.deadline);
  if (!read) co_return read.error();
  const std::size_t before = items.size();
  std::size_t taken = 0;
  for (MergedArc& arc : *read) {
    ++taken;
    parts_.with.statistics.scanned_keys.add(arc.keys.size());
    if (run.is_plain()) {
      run.take(arc.keys, items);
      continue;
    }
    auto failure = co_await take_typed(run, arc, false, items);
    if (failure) {
      items.resize(before);  // the walk has not passed them
      co_return failure;
    }
    const bool late = run.lists_sets() && parts_.with.loop.clock().now() >= run.enough;
    if (!arc.end.empty() || (late && !run.sorts)) break;
  }
  walk.go_on((*read)[taken - 1], taken, asked, run.view->ring().arc_count());
  co_return std::nullopt;
}

// `rest`: where what was not read begins, as in a cursor; empty: all was.
Task<Outcome<Listing>> ListPath::finish(Run& run, std::vector<ListItem> items, Listing listing,
                                        std::string rest) {
  std::size_t count = 0, bytes = 0;
  while (count < items.size() && count < run.request.limit) {
    if (run.request.values) bytes += items[count].listed.size;
    if (count > 0 && bytes > values_size_max) break;
    ++count;
  }
  ListCursor cursor{listing.by_key, run.bucket.generation, std::move(rest)};
  if (count < items.size()) {
    const ListItem& next = items[count];
    cursor.position = !listing.by_key       ? next.data_key
                      : run.request.reverse ? items[count - 1].listed.key
                                            : next.listed.key;
  }
  listing.more = !cursor.position.empty();
  listing.partial = run.reader.made_do();
  if (run.may_have_missed || run.reader.may_have_missed())
    listing.missed = run.survey.missed(*run.view);
  if (run.in_set_bucket())
    cursor.position = issued_position(run.request, std::move(cursor.position));
  if (listing.more)
    listing.cursor = run.view->founding_mark().mark_cursor(encode_cursor(cursor, run.request));
  std::vector<Listed*> diverged;
  for (std::size_t i = 0; i < count; ++i)
    if (items[i].diverged) diverged.push_back(&items[i].listed);
  if (!diverged.empty()) {
    auto failure = co_await fetch_doubtful(run, diverged);
    if (failure) co_return std::move(*failure);
  }
  for (std::size_t i = 0; i < count; ++i)
    if (!items[i].diverged || items[i].listed.siblings > 0)
      listing.items.push_back(std::move(items[i].listed));
  if (run.in_set_bucket()) {
    name_items(run.request, listing.items);
    listing.keys_only = run.lists_sets();
  } else if (run.request.values) {
    auto failure = co_await fetch_values(run, listing.items);
    if (failure) co_return std::move(*failure);
  }
  co_return listing;
}

}  // namespace ouro::kv
