#include "kv/repair/arc_scrub.hpp"

#include "kv/flow/in_pieces.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration sums_within = 10min;
/// Writes come in between the two looks; after so many tries the arc waits for its next turn.
constexpr unsigned tries_max = 5;
/// The most tries that get past the comparison of clocks and read keys.
constexpr unsigned reads_max = 2;
constexpr std::size_t findings_max = 20;
constexpr std::size_t spares_max = 256;  // of 2 KiB each
/// In one comparison: a disk that lost much would fill the log with the names of its keys.
constexpr std::size_t keys_named = 100;

/// Omits the member of a set, which is data: findings are shown without the permission `read`.
std::string text_of(const std::string& data_key, const cluster::View& view) {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key) return "a malformed key";
  const std::string bucket = std::string(key->bucket) + "/";
  if (view.bucket(key->bucket, key->generation).type == cluster::BucketType::set)
    if (const std::optional<SetMember> parts = split_member_key(key->key))
      return bucket + parts->set;
  return bucket + std::string(key->key);
}

/// Of the same state as the objects: what is settled by now may not have been then.
Result<Sums> begin_sums(const ArcSnapshot& at) {
  const Result<DotSet> clock = clock_in(at);
  if (!clock) return clock.error();
  const Result<Passed> passed = passed_in(at);
  if (!passed) return passed.error();
  Sums sums;
  sums.clock = clock->hash();
  sums.settled = passed->covered_by(*clock);
  return sums;
}

/// With `all_families`, also prepares the sums of the families that ReplicaScrub visits next.
Result<SumsStep> begin_step(ArcSnapshot at, NodeId self, bool all_families) {
  const ArcId arc = at.arc;
  SumsStep step;
  Result<Sums> sums = begin_sums(at);
  if (!sums) return sums.error();
  step.sums = std::move(*sums);
  if (!all_families || arc.arc_count() != at.view->ring().arc_count()) return step;
  for (const unsigned family : at.view->families()) {
    if (family <= arc.n || !at.view->replicas(arc.arc, family).contains(self)) continue;
    at.arc = {arc.arc, family, arc.arc_count()};
    sums = begin_sums(at);
    if (!sums) return sums.error();
    step.others.emplace(family, std::move(*sums));
  }
  return step;
}

// As while an arc is cut in two, and where a node gave its clock up.
bool lacks_clock(const Sums& sums) {
  return sums.clock == DotSet().hash() && sums.leaves != Sums().leaves;
}

}  // namespace

ArcScrub::ArcScrub(Parts parts)
    : Worker("canary", parts.loop, parts.schedule.interval),
      parts_(std::move(parts)),
      canary_due_(parts_.loop.clock().now() + parts_.schedule.first_canary) {}

Task<WorkerStep> ArcScrub::step() {
  Status proved;
  if (parts_.loop.clock().now() >= canary_due_) proved = co_await prove();
  co_return WorkerStep::of(proved, parts_.schedule.interval);
}

Task<ArcScrub::Outcome> ArcScrub::scrub(ArcId arc, bool is_retry) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  Outcome outcome;
  if (!is_first_owner(*view, arc)) co_return outcome;
  const auto is_local = [&](NodeId node) { return view->same_region(node, parts_.self); };
  const cluster::Replicas replicas = view->replicas(arc.arc, arc.n);
  const auto local_owners = std::ranges::count_if(replicas.reads, is_local);
  outcome.responsible =
      local_owners > 1 || (replicas.reads.size() > 1 && replicas.reads.front() == parts_.self);
  if (!outcome.responsible) co_return outcome;
  follow_topology(*view);
  const auto is_done = [&](NodeId node) {
    return node == parts_.self || comparisons_[Copy(arc, node)].complete;
  };
  const std::vector<NodeId> with = others(arc);
  std::optional<Sums> mine;
  for (const NodeId other : with) {
    if (is_done(other)) continue;
    SumsOrder order;
    order.arc = arc;
    Differences found = co_await compare(std::move(order), other, mine);
    outcome.attempted = true;
    if (!found.error.empty()) outcome.error = "arc " + std::to_string(arc.arc) + ": " + found.error;
    outcome.differences += record(Copy(arc, other), std::move(found));
  }
  // Under load, clocks in different regions are seldom equal. That must not stall the round.
  const auto is_missing = [&](NodeId node) { return is_local(node) && !is_done(node); };
  outcome.complete = local_owners > 1 ? std::ranges::none_of(replicas.reads, is_missing)
                                      : !with.empty() && std::ranges::all_of(with, is_done);
  if (outcome.complete) {
    ++report_.arcs;
    report_.last = parts_.loop.clock().wall();
  } else if (outcome.attempted || !is_retry) {
    ++report_.postponed;
  }
  co_return outcome;
}

std::uint64_t ArcScrub::record(const Copy& copy, Differences found) {
  if (found.count > 0)
    differing_.insert(copy);
  else if (found.complete)
    differing_.erase(copy);
  Comparison& comparison = comparisons_[copy];
  found.drop_first(comparison.reported);  // each attempt finds them in the same order
  comparison.reported += found.count;
  comparison.complete = found.complete;
  report(copy.first, copy.second, found);
  return found.count;
}

/// Passes the differences of split arcs to their halves, and forgets those that this loop will not
/// compare again.
void ArcScrub::follow_topology(const cluster::View& view) {
  const std::vector<unsigned> families = view.families();
  std::vector<Copy> copies(differing_.begin(), differing_.end());
  differing_.clear();
  while (!copies.empty()) {
    const auto [arc, node] = copies.back();
    copies.pop_back();
    if (arc.arc_count() < view.ring().arc_count()) {
      copies.emplace_back(arc.half(0), node);
      copies.emplace_back(arc.half(1), node);
    } else if (std::ranges::count(families, arc.n) > 0 && is_first_owner(view, arc)) {
      const cluster::Replicas replicas = view.replicas(arc.arc, arc.n);
      if (replicas.contains(node) &&
          (view.same_region(node, parts_.self) || replicas.reads.front() == parts_.self))
        differing_.emplace(arc, node);
    }
  }
}

void ArcScrub::end_round() {
  ++report_.rounds;
  comparisons_.clear();
  follow_topology(*parts_.metadata.view());
  report_.replicas_differ = !differing_.empty();
}

/// On this loop, and within this node's region.
bool ArcScrub::is_first_owner(const cluster::View& view, ArcId arc) const {
  if (arc.arc_count() != view.ring().arc_count() || !parts_.home.state().at_home(arc)) return false;
  const cluster::Replicas replicas = view.replicas(arc.arc, arc.n);
  return !replicas.reads.empty() &&
         view.serving(replicas.reads, view.region_of(parts_.self)).front() == parts_.self;
}

std::vector<NodeId> ArcScrub::others(ArcId arc) const {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const cluster::Replicas replicas = view->replicas(arc.arc, arc.n);
  std::vector<NodeId> nodes;
  for (const NodeId node : replicas.reads) {
    if (node == parts_.self || !parts_.loop.peers().reachable(node)) continue;
    const bool represented = !nodes.empty() && view->same_region(nodes.back(), node);
    if (view->same_region(node, parts_.self) || differing_.contains(Copy(arc, node)) ||
        (replicas.reads.front() == parts_.self && !represented))
      nodes.push_back(node);
  }
  return nodes;
}

void ArcScrub::Differences::add(const std::string& key) {
  ++count;
  if (keys.size() < keys_named) keys.push_back(key);
}

void ArcScrub::Differences::drop_first(std::uint64_t number) {
  count -= std::min(count, number);
  const auto named = static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(keys.size(), number));
  keys.erase(keys.begin(), keys.begin() + named);
}

// An owner that is busy or does not respond only postpones the comparison.
void ArcScrub::Differences::note(const Error& failure) {
  if (failure.code == ErrorCode::io || failure.code == ErrorCode::corruption ||
      failure.code == ErrorCode::unsupported)
    error = failure.message;
}

Task<ArcScrub::Differences> ArcScrub::compare(SumsOrder order, NodeId other,
                                              std::optional<Sums>& mine) {
  Differences found;
  const Sums* const known = mine ? &*mine : nullptr;
  const Result<std::optional<Pair>> looked = co_await look_at_both(order, other, known);
  if (!looked) found.note(looked.error());
  found.complete = looked && looked->has_value();
  if (!found.complete) co_return found;
  const Pair& whole = **looked;
  mine = whole.mine;
  // Where one stretch cannot be compared the others cannot either: the node does not answer, which
  // takes long to find out, or the arc is written to.
  for (std::size_t leaf = 0; found.complete && leaf < Sums::leaves_max; ++leaf) {
    if (whole.mine.leaves[leaf] == whole.theirs.leaves[leaf]) continue;
    order.keys = leaf_range(order.arc, leaf);
    co_await compare_keys(order, other, found);
  }
  co_return found;
}

// As many at a time as an answer takes: a partition of a bucket may have any number on one token.
Task<void> ArcScrub::compare_keys(SumsOrder order, NodeId other, Differences& found) {
  do {
    Result<std::optional<Pair>> keys = co_await look_at_both(order, other);
    if (!keys) found.note(keys.error());
    if (!keys || !*keys) {
      found.complete = false;
      break;
    }
    auto& [mine, theirs] = **keys;
    // Where this node has more keys its answer was full earlier.
    order.keys->start = mine.next.empty() ? theirs.next : mine.next;
    if (!mine.next.empty())
      theirs.keys.erase(theirs.keys.lower_bound(mine.next), theirs.keys.end());
    for (const auto& [key, hash] : mine.keys) {
      const auto same = theirs.keys.find(key);
      if (same == theirs.keys.end() || same->second != hash) found.add(key);
    }
    for (const auto& [key, hash] : theirs.keys)
      if (!mine.keys.contains(key)) found.add(key);
  } while (!order.keys->start.empty());
}

Task<Result<std::optional<ArcScrub::Pair>>> ArcScrub::look_at_both(SumsOrder order, NodeId other,
                                                                   const Sums* known) {
  // The sums of an empty range of keys have the clock, and cost no scan.
  SumsOrder clock_only;
  clock_only.arc = order.arc;
  clock_only.keys = engine::Range{"-", "-"};
  unsigned reads = 0;
  for (unsigned attempt = 0; attempt < tries_max && reads < reads_max && !closing(); ++attempt) {
    const Result<std::optional<Pair>> clocks = co_await try_both(clock_only, other);
    if (!clocks) co_return clocks.error();
    if (!*clocks) continue;
    ++reads;
    Result<std::optional<Pair>> sums = co_await try_both(order, other, known);
    if (!sums || *sums) co_return sums;
  }
  co_return std::optional<Pair>();
}

Task<Result<std::optional<ArcScrub::Pair>>> ArcScrub::try_both(SumsOrder order, NodeId other,
                                                               const Sums* known) {
  order.as_of = parts_.latest_time ? parts_.latest_time() : parts_.loop.clock().wall();
  const std::shared_ptr<const engine::Snapshot> snapshot = parts_.db.snapshot();
  Result<Sums> theirs = co_await ask(other, order);
  if (!theirs) co_return theirs.error();
  std::optional<Pair> pair;
  if (known != nullptr && known->comparable(*theirs) && known->leaves == theirs->leaves) {
    pair = Pair{*known, std::move(*theirs)};
    co_return pair;
  }
  if (order.keys && !theirs->next.empty()) order.keys->end = theirs->next;
  Result<Sums> mine = co_await look(std::move(order), snapshot, &*theirs);
  if (!mine) co_return mine.error();
  if (mine->comparable(*theirs)) pair = Pair{std::move(*mine), std::move(*theirs)};
  co_return pair;
}

Task<Result<Sums>> ArcScrub::ask(NodeId other, SumsOrder order) {
  const Instant deadline = parts_.loop.clock().now() + sums_within;
  return call(parts_.loop.peers(), other, PeerLane::bulk, order, deadline);
}

Task<Result<Sums>> ArcScrub::sums(SumsOrder order) {
  if (order.arc.arc_count() != parts_.metadata.view()->ring().arc_count())
    co_return Error{ErrorCode::busy, "the nodes do not agree on the number of arcs yet"};
  co_return co_await look(order, parts_.db.snapshot());
}

Task<Result<Sums>> ArcScrub::look(SumsOrder order, std::shared_ptr<const engine::Snapshot> snapshot,
                                  const Sums* theirs) {
  const ArcSnapshot at{&parts_.db, std::move(snapshot), parts_.metadata.view(), order.arc};
  const bool whole = !order.keys && order.spoilt.empty();
  auto beginning = [at, self = parts_.self, whole] { return begin_step(at, self, whole); };
  auto reading = on_lane<SumsStep>(parts_.lane, std::move(beginning));
  Result<SumsStep> begun = co_await std::move(reading);
  if (!begun) co_return begun.error();
  SumsStep step = std::move(*begun);
  if (whole)
    if (std::optional<Sums> spare = take_spare(at, step.sums)) co_return std::move(*spare);
  do {
    if (theirs != nullptr && !step.sums.comparable(*theirs)) break;
    if (!order.keys && !step.sums.settled) break;  // the sums of such an arc are never used
    auto work = [at, order, step = std::move(step)]() mutable {
      return add_sums(at, order, std::move(step), ScanLimits());
    };
    auto adding = on_lane<SumsStep>(parts_.lane, std::move(work));
    Result<SumsStep> next = co_await std::move(adding);
    if (!next) co_return next.error();
    if (closing()) co_return Error{ErrorCode::closed, "this node is shutting down"};
    if (next->bytes > 0) co_await admit_in_pieces(parts_.governor, next->bytes);
    step = std::move(*next);
    if (step.next.empty()) keep_spares(at, std::exchange(step.others, {}));
  } while (!step.next.empty());
  if (lacks_clock(step.sums)) step.sums.settled = false;
  co_return std::move(step.sums);
}

// Values may have expired since. That only causes a comparison of keys, which reads them again.
std::optional<Sums> ArcScrub::take_spare(const ArcSnapshot& at, const Sums& begun) {
  const auto spare = std::ranges::find(spares_, at.arc, &Spare::arc);
  if (spare == spares_.end()) return std::nullopt;
  std::optional<Sums> sums;
  if (spare->epoch == at.view->epoch() && parts_.loop.clock().now() < spare->expires &&
      spare->sums.comparable(begun))
    sums = std::move(spare->sums);
  spares_.erase(spare);
  return sums;
}

void ArcScrub::keep_spares(const ArcSnapshot& at, std::map<unsigned, Sums> families) {
  for (auto& [family, sums] : families) {
    const ArcId arc{at.arc.arc, family, at.arc.arc_count()};
    std::erase_if(spares_, [arc](const Spare& spare) { return spare.arc == arc; });
    if (lacks_clock(sums)) continue;
    if (spares_.size() == spares_max) spares_.pop_front();
    spares_.push_back(
        {arc, at.view->epoch(), parts_.loop.clock().now() + sums_within, std::move(sums)});
  }
}

void ArcScrub::report(ArcId arc, NodeId other, const Differences& differences) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const cluster::Node* const node = view->node(other);
  const std::string where =
      " different on this node and on " + (node != nullptr ? node->name : "a removed node");
  for (const std::string& key : differences.keys)
    tell(text_of(key, *view) + " is" + where +
         ", although both have seen the same writes: compare the two copies (/v1/debug/key) and "
         "write the correct value again");
  const std::uint64_t more = differences.count - differences.keys.size();
  if (more > 0)
    tell(std::to_string(more) + " more keys of arc " + std::to_string(arc.arc) + " are" + where);
  report_.differences += differences.count;
  if (differences.count > 0) report_.replicas_differ = true;
}

void ArcScrub::tell(std::string finding) {
  if (parts_.found) parts_.found(finding);
  report_.findings.push_back(std::move(finding));
  if (report_.findings.size() > findings_max) report_.findings.erase(report_.findings.begin());
}

}  // namespace ouro::kv
