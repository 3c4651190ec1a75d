// What must be true of a write before it may be called done, and may it be tried at all?
//
// Pure: the request's terms, the bucket's where the request has none, and refusals by name.
#pragma once

#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/model/placed.hpp"
#include "kv/request.hpp"
#include "kv/wire/wire.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace ouro::kv {

/// Whether a write needs the autopilot's single-copy mark, which its view lacks (P5).
enum class MarkNeed : std::uint8_t {
  none,
  preferred,  ///< Meanwhile its demands are raised to two synced votes.
  required,   ///< It has only one replica.
};

/// The terms of one write, settled.
struct WriteDemands {
  std::size_t w = 1;   ///< Replicas that must have it, or hints for them, in the largest list.
  std::size_t pw = 0;  ///< How many of those must be primaries; at most w.
  cluster::Durability durability = cluster::Durability::disk;
  bool sloppy = true;
  cluster::Scope scope = cluster::Scope::local;
  cluster::RegionId origin{};
  cluster::Quorums quorums{};  ///< They live as long as the view in which the write was placed.
  MarkNeed mark = MarkNeed::none;

  /// Whether the writes demand the same of their replicas, whichever those are.
  bool same_terms(const WriteDemands& other) const {
    return w == other.w && pw == other.pw && durability == other.durability &&
           sloppy == other.sloppy && scope == other.scope && origin == other.origin;
  }
};

/// Failure invalid_argument with the text of Quorums::error.
Outcome<WriteDemands> settle_terms(const WriteOrder& order, const Placed& placed);

/// How a write without a context learns of earlier writes that its coordinator has missed.
enum class Lookup : std::uint8_t {
  none,       ///< It need not, or cannot: it replaces only what its coordinator holds.
  votes,      ///< Replicas report them with their votes, and the write is repeated.
  reachable,  ///< It first reads from a majority, or from as many replicas as can be reached.
  covering,   ///< As `all`, but fewer will do if they have seen what its context covers.
  majority,   ///< It first reads from a majority, and fails without one.
  all,        ///< The same, but it also waits briefly for the remaining replicas.
};

/// Also of a write with a context, which reads first if it has an idempotency key or keeps the TTL.
Lookup lookup_of(const WriteOrder& order, const Placed& placed, const WriteDemands& demands);
inline bool reads_first(Lookup lookup) { return lookup >= Lookup::reachable; }
inline bool needs_majority(Lookup lookup) { return lookup >= Lookup::majority; }
inline bool waits_for_all(Lookup lookup) {
  return lookup == Lookup::covering || lookup == Lookup::all;
}

/// FetchOrder::request_key for the lookup of a write. Only opaque keys need the archive.
std::uint64_t archive_key_of(const WriteTerms& terms);

/// What the engine must do for it.
engine::Durability on_disk(cluster::Durability durability);

/// Failure invalid_argument if a part of the write is larger than its bucket, or the format, takes.
std::optional<Failure> check_sizes(const WriteOrder& order,
                                   const cluster::BucketProperties& bucket);

/// How long the write's value lives, in seconds; 0: for ever.
std::uint64_t ttl_of(const WriteOrder& order, const cluster::BucketProperties& bucket);

}  // namespace ouro::kv
