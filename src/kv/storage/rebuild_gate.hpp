// Keeps token ranges whose local data is incomplete out of every quorum.
#pragma once

#include "base/published.hpp"
#include "base/result.hpp"
#include "kv/model/storage_key.hpp"
#include "ring/token.hpp"

#include <atomic>
#include <cstdint>
#include <set>
#include <vector>

namespace ouro::kv {

/// Both ends are inclusive.
struct TokenRange {
  ring::Token first = 0;
  ring::Token last = 0;

  bool operator==(const TokenRange&) const = default;
};

TokenRange tokens_of(ArcId arc);

/// A set of tokens, as sorted and disjoint ranges.
class TokenRanges {
 public:
  void add(TokenRange range);
  void remove(TokenRange range);
  bool overlaps(TokenRange range) const;
  bool empty() const { return ranges_.empty(); }
  /// Of the whole ring, 0 to 1.
  double share() const;
  const std::vector<TokenRange>& ranges() const { return ranges_; }

 private:
  std::vector<TokenRange> ranges_;
};

/// One per node; thread-safe. Costs one atomic load while nothing is being rebuilt.
class RebuildGate {
 public:
  /// While `sealed`, rows are being discarded and not even streams from other replicas may enter.
  void set(TokenRanges ranges, bool sealed);
  /// These arcs have lost nothing, and are not covered even within the ranges. Replaces the last
  /// set.
  void exempt(std::set<ArcId> arcs);

  bool active() const { return active_.load(); }
  bool covers(ArcId arc) const;
  bool seals(ArcId arc) const;
  /// Error corruption if the arc is covered. Readers must call this after they have read.
  Status check(ArcId arc) const;

  /// The ranges that were rebuilt or received within one region, and may still lack writes that
  /// only a majority of all replicas acknowledged. They must not count for reads with
  /// Scope::global.
  void set_regional(TokenRanges ranges);
  TokenRanges regional() const;
  bool is_regional(ArcId arc) const;

  /// Keys were durably marked for kv/rebuild/key_verifier.hpp.
  void note_unverified() { unverified_notes_.fetch_add(1); }
  /// How often that happened in this run.
  std::uint64_t unverified_notes() const { return unverified_notes_.load(); }

 private:
  struct State {
    TokenRanges ranges;
    bool sealed = false;
  };

  Published<State> state_;
  Published<std::set<ArcId>> exempt_;
  Published<TokenRanges> regional_;
  std::atomic<bool> active_ = false;
  std::atomic<bool> any_regional_ = false;
  std::atomic<std::uint64_t> unverified_notes_ = 0;
};

}  // namespace ouro::kv
