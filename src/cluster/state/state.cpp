#include "cluster/state/state.hpp"

#include "cluster/state/names.hpp"

#include "base/check.hpp"
#include "base/feature.hpp"
#include "cluster/state/counter_slots.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/rules.hpp"
#include "ring/placement.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace ouro::cluster {
namespace {

std::string_view founder_region(const Founder& founder) {
  return founder.region.empty() ? default_region : std::string_view(founder.region);
}

// By id: ordered by their lowest founder that has a weight, those without any last.
std::vector<std::string_view> founding_regions(const Founding& founding) {
  std::map<std::pair<bool, NodeId>, std::string_view> ordered;
  for (const Founder& founder : founding.founders)
    ordered.emplace(std::pair(founder.seat.weight == 0, founder.id), founder_region(founder));
  std::vector<std::string_view> names;
  for (const auto& [order, name] : ordered)
    if (std::ranges::count(names, name) == 0) names.push_back(name);
  return names;
}

Status check_founding_regions(const Founding& founding) {
  const std::vector<std::string_view> names = founding_regions(founding);
  for (const std::string_view name : names) {
    if (const Status named = check_region_name(name); !named) return named;
    if (name != default_region && !supports(founding.feature_level, Feature::regions))
      return invalid("regions need feature level " + std::to_string(level_of(Feature::regions)) +
                     ", but the cluster would start at " + std::to_string(founding.feature_level) +
                     ": run this release on all nodes");
  }
  if (names.size() > RegionLimits::regions)
    return invalid("the nodes are in " + std::to_string(names.size()) + " regions; the limit is " +
                   std::to_string(RegionLimits::regions));
  if (std::ranges::all_of(founding.founders, [](const Founder& f) { return f.seat.weight == 0; }))
    return invalid("all nodes have weight 0: at least one must store data");
  if (founding.defaults.scope != Scope::local &&
      !supports(founding.feature_level, Feature::regions))
    return invalid("a default scope needs feature level " +
                   std::to_string(level_of(Feature::regions)));
  return {};
}

/// Each region has a ring of its own.
std::size_t largest_region_size(const Founding& founding) {
  std::map<std::string_view, std::size_t> sizes;
  std::size_t most = 0;
  for (const Founder& founder : founding.founders)
    most = std::max(most, ++sizes[founder_region(founder)]);
  return most;
}

Status check_founders(const Founding& founding) {
  if (founding.founders.empty()) return invalid("the cluster has no nodes: specify at least one");
  if (const std::size_t most = largest_region_size(founding); most > founding.arcs)
    return invalid("there are more nodes than arcs: use at least " +
                   std::to_string(std::bit_ceil(most)) + " arcs");
  std::set<NodeId> ids;
  std::set<std::string_view> names;
  std::set<std::uint64_t> instances;
  const bool several = founding_regions(founding).size() > 1;
  for (const Founder& founder : founding.founders) {
    const Member& member = founder.member;
    if (const Status named = check_node_name(member.name); !named) return named;
    if (const Status seated = check_seat(founder.seat, several); !seated) return seated;
    if (const Status found = check_address(member.host, member.http_port, member.peer_port); !found)
      return found;
    if (const Status able = check_features(member.features, founding.feature_level); !able)
      return able;
    if (founder.id == NodeId{} || to_integer(founder.id) == UINT32_MAX)
      return invalid("node " + member.name + " has an id outside the range 1 to 4294967294");
    if (!ids.insert(founder.id).second)
      return invalid("node " + member.name + " repeats the id " +
                     std::to_string(to_integer(founder.id)));
    if (!names.insert(member.name).second) return invalid("two nodes are named " + member.name);
    if (member.instance != 0 && !instances.insert(member.instance).second)
      return invalid("node " + member.name + " has the same data directory as another node");
  }
  return {};
}

void found_table(State& state, const Founding& founding) {
  const std::vector<std::string_view> names = founding_regions(founding);
  std::map<RegionId, std::vector<ring::Member>> members;
  for (const Founder& founder : founding.founders) {
    Seat seat = founder.seat;
    seat.region =
        static_cast<RegionId>(std::ranges::find(names, founder_region(founder)) - names.begin());
    if (names.size() > 1 || names.front() != default_region)
      state.regions.emplace(seat.region, founder_region(founder));
    if (seat.weight > 0) members[seat.region].push_back({founder.id, seat.zone, seat.weight});
    state.table.seats.emplace(founder.id, std::move(seat));
  }
  state.next_region = static_cast<std::uint16_t>(names.size());
  for (auto& [region, owners] : members) {
    const ring::Ring ring = ring::place(1, founding.arcs, std::move(owners));
    (region == state.table.first ? state.table.owners : state.table.other_owners[region])
        .assign(ring.owners().begin(), ring.owners().end());
  }
}

}  // namespace

std::string_view name(MemberStatus status) {
  switch (status) {
    case MemberStatus::staged:
      return "staged";
    case MemberStatus::joining:
      return "joining";
    case MemberStatus::active:
      return "active";
    case MemberStatus::leaving:
      return "leaving";
    case MemberStatus::removed:
      return "removed";
  }
  return "unknown";
}

ring::Ring ring_of(const Table& table, Epoch epoch) {
  return {epoch, table.owners, ring_members(table.seats, table.first)};
}

RegionRings region_rings(const Table& table, Epoch epoch) {
  RegionRings rings{table.first};
  for (const auto& [region, owners] : table.other_owners)
    rings.others.emplace(region, ring::Ring(epoch, owners, ring_members(table.seats, region)));
  return rings;
}

Result<State> found(const Founding& founding) {
  if (founding.cluster == 0) return invalid("the cluster id is 0: choose another");
  if (!std::has_single_bit(founding.arcs) || founding.arcs > ring::arc_count_max)
    return invalid("the number of arcs is " + std::to_string(founding.arcs) +
                   ": it must be a power of two up to " + std::to_string(ring::arc_count_max));
  if (const Status checked = check_founders(founding); !checked) return checked.error();
  if (const Status checked = check_founding_regions(founding); !checked) return checked.error();
  if (const Status checked = check_defaults(founding.defaults); !checked) return checked.error();
  if (!founding.defaults.regions.empty())
    return invalid("the defaults can get regions only after the cluster is founded");
  if (const Status checked = check_origin(founding.origin); !checked) return checked.error();

  State state;
  state.cluster = founding.cluster;
  state.hash_seed = founding.hash_seed;
  state.founding_id = founding.founding_id;
  state.epoch = 1;
  found_table(state, founding);
  state.changed_at.assign(founding.arcs, 1);
  state.staged_at = 1;
  state.defaults = founding.defaults;
  state.defaults.generation = 1;
  state.feature_level = founding.feature_level;
  state.autopilot.enabled = founding.autopilot && supports(state.feature_level, Feature::autopilot);
  if (supports(founding.feature_level, Feature::arc_holders))
    state.holders = {1, FallbackNodes::n, has_strict_writes(state.defaults)};
  state.requires_founding_mark =
      founding.founding_id != 0 && supports(founding.feature_level, Feature::founded_tokens);
  for (const Founder& founder : founding.founders) {
    Member member = founder.member;
    member.registered = member.instance == 0 ? 0 : 1;
    member.lost = false;
    state.members.emplace(founder.id, std::move(member));
    state.next_node = std::max(state.next_node, NodeId(to_integer(founder.id) + 1));
  }
  for (const auto& [node, member] : state.members) assign_counter_slot(state, node);
  state.audit.push_back({1, "the cluster was founded", founding.origin});
  return state;
}

Result<MemberStatus> status(const State& state, NodeId node) {
  if (state.removed.contains(node)) return MemberStatus::removed;
  if (!state.members.contains(node))
    return Error{ErrorCode::not_found, "there is no " + title(state, node)};
  const bool now = state.table.seats.contains(node);
  const bool then = state.change ? state.change->target.seats.contains(node) : now;
  if (now) return then ? MemberStatus::active : MemberStatus::leaving;
  return then ? MemberStatus::joining : MemberStatus::staged;
}

const Member* member(const State& state, NodeId node) {
  const auto at = state.members.find(node);
  return at == state.members.end() ? nullptr : &at->second;
}

std::optional<NodeId> member_named(const State& state, std::string_view name) {
  for (const auto& [id, member] : state.members)
    if (member.name == name) return id;
  return std::nullopt;
}

std::optional<NodeId> member_with_instance(const State& state, std::uint64_t instance) {
  for (const auto& [id, member] : state.members)
    if (member.instance == instance && instance != 0) return id;
  return std::nullopt;
}

std::string title(const State& state, NodeId node) {
  const std::string number = "node " + std::to_string(to_integer(node));
  if (const auto at = state.members.find(node); at != state.members.end())
    return at->second.name + " (" + number + ")";
  if (const auto at = state.removed.find(node); at != state.removed.end())
    return at->second.name + " (" + number + ")";
  return number;
}

const Seat* seat(const State& state, NodeId node) {
  if (const auto at = state.table.seats.find(node); at != state.table.seats.end())
    return &at->second;
  const auto staged = state.staged.find(node);
  if (staged != state.staged.end()) return &staged->second.seat;
  if (!state.change) return nullptr;
  const auto target = state.change->target.seats.find(node);
  return target == state.change->target.seats.end() ? nullptr : &target->second;
}

RegionId region_of(const State& state, NodeId node) {
  const Seat* const place = seat(state, node);
  return place != nullptr ? place->region : state.table.first;
}

std::string_view region_name(const State& state, RegionId region) {
  if (state.regions.empty() && region == RegionId{}) return default_region;
  const auto at = state.regions.find(region);
  return at != state.regions.end() ? std::string_view(at->second) : std::string_view();
}

std::optional<RegionId> region_named(const State& state, std::string_view name) {
  if (state.regions.empty() && name == default_region) return RegionId{};
  for (const auto& [region, known] : state.regions)
    if (known == name) return region;
  return std::nullopt;
}

std::map<NodeId, Seat> seats_with(std::map<NodeId, Seat> seats, const Actions& actions) {
  for (const auto& [node, action] : actions) {
    if (action.kind == ActionKind::leave) {
      seats.erase(node);
      continue;
    }
    if (action.kind == ActionKind::replace) seats.erase(action.replaces);
    seats[node] = action.seat;
  }
  return seats;
}

std::map<NodeId, Seat> seats_after(const State& state) {
  return seats_with(state.change ? state.change->target.seats : state.table.seats, state.staged);
}

namespace {

const Action* find_action(const Actions& actions, NodeId node) {
  if (const auto at = actions.find(node); at != actions.end()) return &at->second;
  for (const auto& [by, action] : actions)
    if (action.kind == ActionKind::replace && action.replaces == node) return &action;
  return nullptr;
}

}  // namespace

const Action* staged_action(const State& state, NodeId node) {
  return find_action(state.staged, node);
}

const Action* running_action(const State& state, NodeId node) {
  return state.change ? find_action(state.change->actions, node) : nullptr;
}

BucketProperties bucket(const State& state, std::string_view name) {
  const auto at = state.buckets.find(name);
  if (at == state.buckets.end()) return state.defaults;
  if (!at->second.dropped) return at->second.properties;
  BucketProperties properties = state.defaults;
  properties.generation = at->second.properties.generation;
  if (!takes_values(at->second.properties)) properties.value_max = 0;
  return properties;
}

IndexDefinitions indexes_of(const State& state, std::string_view bucket) {
  const auto at = state.indexes.find(bucket);
  return at == state.indexes.end() ? IndexDefinitions() : IndexDefinitions(at->second);
}

Status check_restore_lock(const State& state, const std::string& bucket, std::uint64_t restore) {
  const auto at = state.restore_locks.find(bucket);
  if (at != state.restore_locks.end() && std::ranges::count(at->second, RestoreLock{restore}) > 0)
    return {};
  return Error{
      ErrorCode::stale_epoch,
      "bucket " + bucket +
          " is not locked by this restore: it was dropped, or the restore was abandoned or "
          "taken over"};
}

const BucketClasses<Bucket>& bucket_classes(const State& state) { return state.buckets.summary(); }

std::map<unsigned, unsigned> families(const State& state) {
  std::map<unsigned, unsigned> families{{state.defaults.family(), state.defaults.n}};
  for (const auto& [name, bucket] : bucket_classes(state))
    if (!bucket.dropped) families.emplace(bucket.properties.family(), bucket.properties.n);
  for (const RegionId region :
       internal_regions(state, state.change ? state.change->target : state.table))
    families.emplace(internal_family(static_cast<unsigned>(region)), state.defaults.configured_n());
  return families;
}

}  // namespace ouro::cluster
