// The arithmetic of quorums in one list of replicas.
//
// cluster::resolve_quorums() applies it to the lists of a request. It is in this layer because a
// restore, which is a client, also needs it.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

namespace ouro::cluster {

/// A number of replicas, or one of the two constants below. It becomes a count only when it meets a
/// list, because the lists of one request differ by region and by the phase of a change.
using Quorum = unsigned;
/// These values are sent to peers from feature level 3 on.
inline constexpr Quorum quorum_majority = 100;
inline constexpr Quorum quorum_all = 101;

constexpr bool is_number(Quorum quorum) {
  return quorum != quorum_majority && quorum != quorum_all;
}

constexpr std::size_t majority_of(std::size_t replicas) { return replicas / 2 + 1; }

/// How many of `replicas` a quorum is, at most all. As in a bucket's `r` and `w`, 0 is a majority.
constexpr std::size_t votes(Quorum quorum, std::size_t replicas) {
  if (quorum == quorum_all) return replicas;
  const bool is_majority = quorum == 0 || quorum == quorum_majority;
  return std::min<std::size_t>(is_majority ? majority_of(replicas) : quorum, replicas);
}

/// As votes(), for `pr` and `pw`, where 0 demands none.
constexpr std::size_t primary_votes(Quorum quorum, std::size_t replicas) {
  return quorum == 0 ? 0 : votes(quorum, replicas);
}

/// The properties of a bucket that have these names.
struct QuorumSettings {
  Quorum r = 0, w = 0, pr = 0, pw = 0;
  bool sloppy = true;
};

/// How many nodes can respond for one list of replicas.
struct ListAvailability {
  std::size_t replicas = 0;
  std::size_t primaries = 0;  ///< Replicas that are up.
  std::size_t readers = 0;    ///< Nodes that count for `r`.
  std::size_t nodes = 0;      ///< Replicas and fallback nodes that are up.
};

struct QuorumShortfall {
  std::string_view property;
  std::size_t required = 0;
  std::size_t available = 0;
};

/// The first quorum that cannot be met, in the order in which they can be lowered.
constexpr std::optional<QuorumShortfall> find_shortfall(const QuorumSettings& bucket,
                                                        const ListAvailability& list) {
  const std::array<QuorumShortfall, 4> all{
      {{"pr", primary_votes(bucket.pr, list.replicas), list.primaries},
       {"pw", primary_votes(bucket.pw, list.replicas), list.primaries},
       {"r", votes(bucket.r, list.replicas), list.readers},
       {"w", votes(bucket.w, list.replicas), bucket.sloppy ? list.nodes : list.primaries}}};
  for (const QuorumShortfall& quorum : all)
    if (quorum.required > quorum.available) return quorum;
  return std::nullopt;
}

}  // namespace ouro::cluster
