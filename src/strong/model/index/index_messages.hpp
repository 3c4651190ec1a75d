// What indexes add to the rows, calls and responses of shards.
#pragma once

#include "strong/model/index/shard_index.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::strong {

/// In the first three, writes maintain the index.
enum class IndexPhase : std::uint8_t {
  building,
  built,  ///< In this shard, which now serves queries.
  ready,  ///< All shards have built it.
  failed,
  dropping,
};

struct IndexStateRow {
  SharedIndex index{};
  IndexPhase phase = IndexPhase::building;
  Era recovered_era = 0;                  ///< The last recovery before its build began.
  std::string next{};                     ///< The first key that may lack rows, or markers.
  std::vector<std::string> duplicates{};  ///< As in IndexProgress.
  /// Of a unique index: unchecked keys have their markers, or get them from the running build.
  bool marked = false;

  bool is_maintained() const { return phase <= IndexPhase::ready; }
};

/// A stored key that an index covers.
struct IndexedKey {
  std::string key{};
  Revision etag = 0;
  Revision lease = 0;
  KeyEntries entries{};  ///< Has rows only if the key is held exclusively.
};

/// The part of a ShardRead that concerns indexes.
struct IndexRead {
  SharedIndexes indexes{};            ///< Those that may cover a key which is written or an owner.
  std::vector<IndexedKey> keys{};     ///< Those keys, ascending.
  std::vector<std::string> owners{};  ///< For each of ReadSet::claims; empty if it does not exist.
  bool truncated = false;             ///< `keys` is incomplete, because it is too large.
};

/// What a transaction must hold besides its keys. As a response: it is not applied, and must be
/// sent again with these.
struct Additions {
  std::vector<std::string> claims{};
  std::vector<std::string> owners{};  ///< Keys that the claims name.

  bool empty() const { return claims.empty(); }
};
/// A request gives up with key_busy after so many of those responses.
constexpr unsigned addition_rounds_max = 8;

struct ClaimTask {
  std::string claim{};
  /// Gets the claim if it still has the value. Empty: the claim is deleted if it is stale.
  std::string key{};
};

/// The transaction of a build or of the collector, to its home. Response: Duplicates or Additions.
struct ClaimCall {
  std::vector<ClaimTask> tasks{};     ///< 1 to txn_claims_max.
  std::vector<std::string> owners{};  ///< As in Additions.
};

struct Duplicates {
  std::vector<std::string> keys{};  ///< Two keys with one value. Empty: the tasks are done.
};

/// Lists the claims in one shard for which a wildcard_claim() stands.
/// Response: FoundClaims.
struct FindClaimsCall {
  std::string wildcard{};
  std::string from{};  ///< FoundClaims::next of the previous call.
};

struct FoundClaims {
  std::vector<std::string> claims{};
  std::string next{};  ///< Empty after the shard's last claim.
};

/// Makes a PageCall list the keys of its range in the order of an index.
struct IndexRange {
  std::uint64_t index = 0;
  std::string start{};  ///< Positions, as in IndexScan.
  std::string end{};
  /// The JSON text of a query; empty for a scan. The value of a match is then what the query shows
  /// of it, or its encoded totals.
  std::string query{};
  std::string partition{};  ///< Of the query.
};

/// The part of a Page that answers an IndexRange. Such a page may have `more` but no items.
struct PagePositions {
  std::vector<std::string> positions{};  ///< One for each item.
  std::string next{};                    ///< As IndexListing::next.
  std::uint64_t examined = 0;
};

constexpr std::size_t index_reports_max = 1024;

/// Response: IndexReports.
struct IndexStateCall {
  std::vector<std::uint64_t> indexes{};  ///< Up to index_reports_max.
  bool oversized = false;                ///< Whether to look for oversized and unchecked keys.
  std::string claim{};                   ///< If not empty, its owner is wanted.
};

struct ShardIndexReport {
  IndexPhase phase = IndexPhase::building;  ///< Also if the shard does not know the index.
  std::vector<std::string> duplicates{};
  std::vector<std::string> oversized{};
  std::vector<std::string> unchecked{};
};

struct IndexReports {
  Era recovered_era = 0;
  std::vector<ShardIndexReport> indexes{};
  std::string owner{};  ///< Only a hint: no hold was taken.
};

}  // namespace ouro::strong
