#include "strong/leader/ownership.hpp"

#include "strong/leader/calls.hpp"

#include <algorithm>

namespace ouro::strong {

Ownership::Ownership(KeyLayout& layout, std::uint32_t shard) : layout_(layout), shard_(shard) {
  layout_.learn(shard);
  set_depth(cluster::initial_depth(shard, layout.first_shards));
  publish();
}

KeyLayout Ownership::layout_after(std::uint32_t child) const {
  KeyLayout layout = layout_.with({});
  layout.learn(shard_);
  layout.learn(child);
  return layout;
}

bool Ownership::has_split() const {
  return depth_ > cluster::initial_depth(shard_, layout_.first_shards);
}

OwnerFilter Ownership::filter_of(std::uint32_t child) const { return {layout_after(child), child}; }

OwnerFilter Ownership::filter_at(unsigned depth) const {
  const bool split = depth > cluster::initial_depth(shard_, layout_.first_shards);
  return {layout_after(split ? cluster::child_shard(shard_, depth - 1) : shard_), shard_};
}

void Ownership::set_depth(unsigned depth) {
  depth_ = depth;
  published_ = false;
  owned_ = filter_at(depth);
  staying_ = {layout_after(next_child()), shard_};
}

void Ownership::publish() {
  published_ = true;
  if (has_split()) layout_.learn(last_child());
}

bool Ownership::moves(const Claims& claims) const {
  const auto leaves = [this](const Claims::Row& row) { return !staying_.owns_row(row.key); };
  return !claims.ranges.empty() || std::ranges::any_of(claims.rows, leaves);
}

std::optional<Failure> Ownership::check(const CallHandle& call) const {
  if (call.depth == depth_) return std::nullopt;
  Failure failure = shard_splitting();
  if (call.depth < depth_ && published_ && has_split()) failure.moved = last_child();
  return failure;
}

std::optional<Failure> Ownership::check(const CallHandle& call, const Claims& claims) const {
  if (auto failure = check(call); failure || gate_ == Gate::open) return failure;
  const auto is_queued = [this](const Claims::Row& row) {
    return row.exclusive && (!staying_.owns_row(row.key) ||
                             row.key.starts_with(static_cast<char>(RowKind::receipt)));
  };
  if (gate_ == Gate::closed ? moves(claims) : std::ranges::any_of(claims.rows, is_queued))
    return shard_splitting();
  return std::nullopt;
}

std::optional<Failure> Ownership::check(const CallHandle& call, const ReadSet& reads) const {
  return gate_ == Gate::open ? check(call) : check(call, claims_of(reads));
}

Failure shard_splitting() {
  return {FailureCode::no_leader,
          "a shard is being split; retry, and check that every shard of the bucket has a leader"};
}

}  // namespace ouro::strong
