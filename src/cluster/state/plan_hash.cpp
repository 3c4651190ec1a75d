#include "cluster/state/plan_hash.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "base/text.hpp"

#include <charconv>
#include <set>

namespace ouro::cluster {
namespace {

constexpr std::uint64_t plan_seed = 0x6f75726f706c616e;  // "ouroplan"

void put_owners(std::string& out, const std::vector<NodeId>& owners) {
  put_varint(out, owners.size());
  for (const NodeId owner : owners) put_varint(out, to_integer(owner));
}

void put_seat(std::string& out, const Seat& seat) {
  put_sized(out, seat.zone);
  put_varint(out, seat.weight);
}

void put_regions(std::string& out, const State& state, const OtherOwners& other_targets) {
  for (const auto& [node, member] : state.members)
    put_varint(out, static_cast<std::uint64_t>(region_of(state, node)));
  for (const OtherOwners* const tables : {&state.table.other_owners, &other_targets}) {
    put_varint(out, tables->size());
    for (const auto& [region, owners] : *tables) {
      put_varint(out, static_cast<std::uint64_t>(region));
      put_owners(out, owners);
    }
  }
  std::set<Layout> layouts;
  if (!state.defaults.regions.empty()) layouts.insert(state.defaults.regions);
  for (const auto& [name, bucket] : bucket_classes(state))
    if (!bucket.properties.regions.empty()) layouts.insert(bucket.properties.regions);
  for (const Layout& layout : layouts) {
    put_varint(out, layout.size());
    for (const RegionReplicas& part : layout) {
      put_varint(out, static_cast<std::uint64_t>(part.region));
      put_varint(out, part.n);
    }
  }
}

}  // namespace

std::uint64_t plan_hash(const State& state, const std::vector<NodeId>& target,
                        const OtherOwners& other_targets) {
  std::string bytes;
  put_fixed(bytes, state.cluster);
  put_owners(bytes, state.table.owners);
  put_varint(bytes, state.table.seats.size());
  for (const auto& [node, seat] : state.table.seats) {
    put_varint(bytes, to_integer(node));
    put_seat(bytes, seat);
  }
  put_varint(bytes, state.staged_at);
  put_varint(bytes, state.staged.size());
  for (const auto& [node, action] : state.staged) {
    put_varint(bytes, to_integer(node));
    put_varint(bytes, static_cast<std::uint64_t>(action.kind));
    put_varint(bytes, to_integer(action.replaces));
    put_seat(bytes, action.seat);
  }
  for (const auto& [node, member] : state.members)
    if (member.lost) put_varint(bytes, to_integer(node));
  put_varint(bytes, 0);  // no node has this id
  std::set<unsigned> counts;
  for (const auto& [family, n] : families(state)) counts.insert(n);
  for (const unsigned n : counts) put_varint(bytes, n);
  put_varint(bytes, 0);
  put_owners(bytes, target);
  if (has_regions(state) || !other_targets.empty()) put_regions(bytes, state, other_targets);
  return hash64(bytes, plan_seed);
}

std::string plan_hash_text(std::uint64_t hash) { return to_hex(hash); }

std::optional<std::uint64_t> parse_plan_hash(std::string_view text) {
  std::uint64_t hash = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), hash, 16);
  if (text.size() != 16 || error != std::errc() || end != text.data() + text.size())
    return std::nullopt;
  return hash;
}

}  // namespace ouro::cluster
