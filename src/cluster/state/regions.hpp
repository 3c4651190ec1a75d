// Regions, the layouts of buckets over them, and the scopes in which quorums are counted.
#pragma once

#include "base/node_id.hpp"

#include <boost/container/small_vector.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace ouro::cluster {

/// Assigned by the metadata log and never reused. A cluster without regions has only region 0.
enum class RegionId : std::uint16_t {};

/// The name of region 0 until it is renamed.
inline constexpr std::string_view default_region = "default";

struct RegionLimits {
  static constexpr std::size_t regions = 16;    ///< That have members.
  static constexpr unsigned replicas = 7;       ///< Of a key in one region.
  static constexpr unsigned all_replicas = 16;  ///< Of a key in all regions.
};

struct RegionReplicas {
  RegionId region{};
  unsigned n = 0;

  auto operator<=>(const RegionReplicas&) const = default;
};

/// The bucket property `regions`, in its order. Each region occurs once.
using Layout = std::vector<RegionReplicas>;

/// Where the quorums of a request are counted.
enum class Scope : std::uint8_t {
  local,   ///< In the serving region.
  global,  ///< Over all replicas.
  each,    ///< In every region.
};

constexpr std::string_view name(Scope scope) {
  return scope == Scope::local ? "local" : scope == Scope::global ? "global" : "each";
}

constexpr std::optional<Scope> scope_named(std::string_view text) {
  for (const Scope scope : {Scope::local, Scope::global, Scope::each})
    if (name(scope) == text) return scope;
  return std::nullopt;
}

/// Consecutive parts of one preference list. They borrow that list.
using ListParts = boost::container::small_vector<std::span<const NodeId>, 3>;

/// Splits a preference list, which is a concatenation of regional lists, into these.
/// `region_of` maps a NodeId to its RegionId.
template <class RegionOf>
ListParts split_by_region(std::span<const NodeId> list, const RegionOf& region_of) {
  ListParts parts;
  std::size_t begin = 0;
  for (std::size_t end = 1; end <= list.size(); ++end) {
    if (end < list.size() && region_of(list[end]) == region_of(list[begin])) continue;
    parts.push_back(list.subspan(begin, end - begin));
    begin = end;
  }
  return parts;
}

/// The index of the part that serves requests received in `origin`: that region's if there is one,
/// and otherwise the first.
template <class RegionOf>
std::size_t serving_part(const ListParts& parts, RegionId origin, const RegionOf& region_of) {
  for (std::size_t i = 0; i < parts.size(); ++i)
    if (region_of(parts[i].front()) == origin) return i;
  return 0;
}

}  // namespace ouro::cluster
