// Bringing this replica up to what others hold of one key, before it decides something about it.
#pragma once

#include "kv/coordinator/write_terms.hpp"
#include "kv/model/placed.hpp"
#include "kv/replica/part.hpp"
#include "kv/request.hpp"

namespace ouro::kv {

struct CaughtUp {
  DotSet contexts;        ///< Of the responses, and with Lookup::covering of this replica.
  bool majority = false;  ///< Whether a majority of the replicas responded.
  std::shared_ptr<const ArchivedRequest> archived{};  ///< FetchAnswer::archived of any response.
};

/// What the replicas are asked for first. If one is known to differ, objects save a round trip.
enum class FirstFetch : std::uint8_t { digest, object };

/// Merges into this node's replica what others hold of the key, until a majority of the replicas,
/// this one among them, have told; fewer if no more can be reached and it needs no majority. With
/// waits_for_all() the others get as long again as that took, at least 100 ms. Where some cannot be
/// reached, those that stand in for them are asked as well. Equal digests cost no data. Returns
/// the contexts of the responses. It returns by `deadline`. With regions, all this applies to
/// each list of the write's scope.
/// Failures quorum_not_met, timeout: too few answered; nothing was written by anybody's order.
Task<Outcome<CaughtUp>> catch_up(Collaborators with, const Placed& placed, WriteDemands demands,
                                 Lookup lookup, Instant deadline,
                                 FirstFetch first = FirstFetch::digest,
                                 std::uint64_t request_key = 0);

}  // namespace ouro::kv
