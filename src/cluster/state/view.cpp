#include "cluster/state/view.hpp"

#include "base/check.hpp"
#include "cluster/state/families.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {

namespace {

bool is_in(const ring::Ring& ring, NodeId node) {
  return std::ranges::find(ring.members(), node, &ring::Member::id) != ring.members().end();
}

bool is_former(const BucketProperties& bucket, std::uint64_t generation) {
  return bucket.former != 0 && generation == bucket.former;
}

}  // namespace

bool Replicas::contains(NodeId node) const {
  return std::ranges::find(writes, node) != writes.end() ||
         std::ranges::find(joint, node) != joint.end();
}

View::View(ViewParts parts, const View* previous) : parts_(std::move(parts)) {
  check(!parts_.target || parts_.phases.size() == parts_.ring.arc_count());
  check(parts_.target || !parts_.bucket_change);
  add_family(parts_.defaults);
  for (const auto& [name, bucket] : parts_.buckets) add_family(bucket);
  if (parts_.bucket_change) {
    const BucketProperties& after = parts_.bucket_change->properties;
    families_[after.family()].next = after.n;
  }
  const ViewParts* const old = previous != nullptr ? &previous->parts_ : nullptr;
  lists_ = walk(parts_.ring, &Counts::now, old != nullptr ? &old->ring : nullptr,
                old != nullptr ? &previous->lists_ : nullptr);
  if (!parts_.target) return;
  const bool had_target = old != nullptr && old->target;
  target_lists_ = walk(*parts_.target, &Counts::next, had_target ? &*old->target : nullptr,
                       had_target ? &previous->target_lists_ : nullptr);
  is_ending_ = std::ranges::none_of(parts_.phases, [](ArcPhase phase) {
    return phase == ArcPhase::before || phase == ArcPhase::write_both;
  });
}

void View::add_family(const BucketProperties& bucket) {
  families_[bucket.family()] = {bucket.n, bucket.n};
  youngest_ = std::max(youngest_, birth_of(bucket.family()));
}

View::Lists View::walk(const ring::Ring& ring, unsigned Counts::*n, const ring::Ring* before,
                       const Lists* known) const {
  const bool same = before != nullptr && std::ranges::equal(ring.owners(), before->owners()) &&
                    std::ranges::equal(ring.members(), before->members());
  Lists lists;
  for (const auto& [family, counts] : families_) {
    auto& list = lists[counts.*n];
    if (!list && same && known->contains(counts.*n)) list = known->at(counts.*n);
    if (!list) list = std::make_shared<const ring::PreferenceTable>(ring, counts.*n);
  }
  return lists;
}

const Node* View::node(NodeId id) const {
  const auto at = std::ranges::lower_bound(parts_.nodes, id, {}, &Node::id);
  return at != parts_.nodes.end() && at->id == id ? &*at : nullptr;
}

const Node* View::node_named(std::string_view name) const {
  const auto at = std::ranges::find(parts_.nodes, name, &Node::name);
  return at != parts_.nodes.end() ? &*at : nullptr;
}

const BucketProperties& View::bucket(std::string_view name) const {
  const auto at = parts_.buckets.find(name);
  return at != parts_.buckets.end() ? at->second : parts_.defaults;
}

const BucketProperties& View::bucket(std::string_view name, std::uint64_t generation) const {
  const BucketProperties& present = bucket(name);
  return is_former(present, generation) ? parts_.defaults : present;
}

const StrongBucket* View::strong(std::string_view name) const {
  const auto at = parts_.strong.find(name);
  return at != parts_.strong.end() ? &at->second : nullptr;
}

bool View::is_past(std::string_view name, std::uint64_t generation) const {
  const BucketProperties& present = bucket(name);
  return generation < present.generation && !is_former(present, generation);
}

Terms View::terms(std::string_view name, ring::Arc arc) const {
  const BucketProperties& before = bucket(name);
  if (!is_changing(name)) return {before, before};
  const BucketProperties& after = parts_.bucket_change->properties;
  return is_moved(arc) ? Terms{after, before} : Terms{before, after};
}

bool View::is_changing(std::string_view bucket) const {
  if (!parts_.bucket_change) return false;
  if (!parts_.bucket_change->name.empty()) return parts_.bucket_change->name == bucket;
  return parts_.by_defaults.contains(bucket) || !parts_.buckets.contains(bucket);
}

std::vector<unsigned> View::families() const {
  std::vector<unsigned> families;
  for (const auto& [family, counts] : families_) families.push_back(family);
  return families;
}

unsigned View::n(unsigned family) const {
  const auto at = families_.find(family);
  return at != families_.end() ? at->second.now : 0;
}

const std::string* View::bucket_of(unsigned family) const {
  const auto at = std::ranges::find_if(
      parts_.buckets, [family](const auto& bucket) { return bucket.second.own_family == family; });
  return family != 0 && at != parts_.buckets.end() ? &at->first : nullptr;
}

bool View::watches(unsigned family) const {
  const auto watched = [family](const BucketProperties& bucket) {
    return bucket.family() == family && bucket.watch;
  };
  return watched(parts_.defaults) || std::ranges::any_of(parts_.buckets, [&](const auto& bucket) {
           return watched(bucket.second);
         });
}

Replicas View::replicas(ring::Arc arc, unsigned family) const {
  const auto at = families_.find(family);
  if (at == families_.end()) return {};
  const std::span<const NodeId> now = lists_.at(at->second.now)->list(arc);
  if (!parts_.target) return {now, now, {}};
  const std::span<const NodeId> target = target_lists_.at(at->second.next)->list(arc);
  const bool same = std::ranges::equal(now, target);
  switch (phase(arc)) {
    case ArcPhase::before:
      return {now, now, {}};
    case ArcPhase::write_both:
      return {now, now, same ? std::span<const NodeId>() : target};
    case ArcPhase::read_new:
      return {target, target, same ? std::span<const NodeId>() : now};
    case ArcPhase::after:
      break;
  }
  return {target, target, {}};
}

std::vector<NodeId> View::fallbacks(ring::Arc arc, unsigned family) const {
  const auto at = families_.find(family);
  if (at == families_.end()) return {};
  const bool moved = is_moved(arc);
  const ring::Ring& ring = moved ? *parts_.target : parts_.ring;
  return ring.fallbacks(arc, moved ? at->second.next : at->second.now);
}

bool View::stays(NodeId node) const {
  if (parts_.target && is_in(*parts_.target, node)) return true;
  return !is_ending_ && is_in(parts_.ring, node);
}

bool View::leaves(NodeId node) const { return is_in(parts_.ring, node) && !stays(node); }

bool View::may_hold(const Node& node) const {
  return !node.lost && (stays(node.id) || leaves(node.id));
}

bool View::is_moved(ring::Arc arc) const {
  const ArcPhase now = phase(arc);
  return now == ArcPhase::read_new || now == ArcPhase::after;
}

ArcPhase View::phase(ring::Arc arc) const {
  return parts_.target ? parts_.phases.at(arc) : ArcPhase::before;
}

Epoch View::changed_at(ring::Arc arc) const {
  return parts_.changed_at.empty() ? 0 : parts_.changed_at.at(arc);
}

}  // namespace ouro::cluster
