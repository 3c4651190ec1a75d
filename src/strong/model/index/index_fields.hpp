// The members of the types of index_messages.hpp, in the order of their bytes.
#pragma once

#include "base/fields.hpp"
#include "strong/model/index/index_messages.hpp"
#include "strong/model/index/index_rows.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {

constexpr bool is_known(IndexSpec::Kind kind) { return kind <= IndexSpec::Kind::table; }
constexpr bool is_known(IndexPhase phase) { return phase <= IndexPhase::dropping; }

void fields(auto& io, IndexSpec& v) { io(v.id, v.name, v.key_prefix, v.kind, v.schema); }
void fields(auto& io, SharedIndex& v) {
  IndexSpec spec = io.decoding ? IndexSpec() : v->spec;
  io(spec);
  if (io.decoding) v = compile_index(std::move(spec));
  io.require(v != nullptr);
}
void fields(auto& io, IndexStateRow& v) {
  io(v.index, v.phase, v.recovered_era, v.next, v.duplicates);
  if (io.trailing(v.marked)) io(v.marked);
}
void fields(auto& io, IndexedKey& v) {
  io(v.key, v.etag, v.lease, v.entries.rows, v.entries.claims);
}
void fields(auto& io, IndexRead& v) { io(v.indexes, v.keys, v.owners, v.truncated); }
void fields(auto& io, Additions& v) {
  io(at_most(v.claims, txn_claims_max), at_most(v.owners, txn_claims_max));
  io.require(std::ranges::all_of(v.claims, is_claim_row));
}
void fields(auto& io, ClaimTask& v) {
  io(v.claim, v.key);
  io.require(is_claim_row(v.claim));
}
void fields(auto& io, ClaimCall& v) {
  io(at_most(v.tasks, txn_claims_max), at_most(v.owners, txn_claims_max));
  io.require(!v.tasks.empty());
}
void fields(auto& io, Duplicates& v) { io(v.keys); }
void fields(auto& io, FindClaimsCall& v) {
  io(v.wildcard, v.from);
  io.require(is_claim_row(v.wildcard));
}
void fields(auto& io, FoundClaims& v) {
  io(at_most(v.claims, txn_claims_max), v.next);
  io.require(std::ranges::all_of(v.claims, is_claim_row));
}
void fields(auto& io, IndexRange& v) { io(v.index, v.start, v.end, v.query, v.partition); }
void fields(auto& io, PagePositions& v) { io(v.positions, v.next, v.examined); }
void fields(auto& io, IndexStateCall& v) {
  io(at_most(v.indexes, index_reports_max), v.oversized, v.claim);
  io.require(v.claim.empty() || is_claim_row(v.claim));
}
void fields(auto& io, ShardIndexReport& v) { io(v.phase, v.duplicates, v.oversized); }
void fields(auto& io, IndexReports& v) {
  io(v.recovered_era, v.indexes, v.owner);
  const auto has_unchecked = [](const ShardIndexReport& each) { return !each.unchecked.empty(); };
  if (io.trailing(std::ranges::any_of(v.indexes, has_unchecked)))
    for (ShardIndexReport& report : v.indexes) io(report.unchecked);
}

}  // namespace ouro::strong
