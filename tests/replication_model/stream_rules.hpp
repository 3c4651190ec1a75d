// One replica in the model of streams: how it merges frames and ranges (rules R6, R12 and R13 of
// docs/internals/rules.md). Each range holds one key.
#pragma once

#include "region_search.hpp"

#include <array>
#include <optional>

namespace ouro::replication_model::streams {

using regions::Bits;

constexpr int keys = 3;
using DotsByKey = std::array<Bits, keys>;

/// The rule that an experiment weakens.
enum class Flaw : std::uint8_t {
  none,
  streamed_dots_seen,
  leftovers_unseen,
  leftover_rests_unmarked,
  source_record_ignored,
  record_in_later_batch,
  merge_ignores_record,
  context_omits_record,
  adopt_last_clock,
  join_unequal,
  omitted_is_absent,
  omitted_is_unchanged,
  omit_despite_rest,
  filter_unchecked,
  filter_checks_coverage,
  delta_incomplete_log,
  delta_claims_record,
  delta_omits_record,
  delta_unchecked,
  delta_in_rebuild,
  move_ignores_record,
  handover_ignores_record,
  rebuild_ignores_record,
  record_not_spread,
  close_ignores_records,
  close_ignores_ranges,
  close_stored_rests,
};

struct Frame {
  int key = 0;
  Bits live = 0;
  Bits context = 0;
  Bits names = 0;
};

/// The stored state of one arc on one node.
struct Replica {
  Bits seen = 0;
  Bits logged = 0;  ///< The dots that have a row in the dot log.
  DotsByKey live{};
  DotsByKey rest{};
  DotsByKey stream{};  ///< The range clocks of the current stream, for the keys before `next`.
  DotsByKey older{};   ///< The range clocks of earlier streams.
  int next = 0;

  [[nodiscard]] Bits record(int key) const { return stream[key] | older[key]; }
  /// The dots whose effect on `key` this replica claims to have.
  [[nodiscard]] Bits applied(int key) const { return seen | record(key); }
  [[nodiscard]] Frame frame(int key, Flaw flaw) const;

  /// Merges a frame outside a stream.
  void merge(const Frame& frame, Flaw flaw);
  /// Merges a key of a range that has the given clock.
  void merge_streamed(Frame frame, Bits clock, Flaw flaw);
  /// Records the next range. After the last one, adopts the stream's clock.
  void record_range(Bits clock, Flaw flaw);
  void restart_stream();
  /// Adds dots to `seen` without logging them.
  void adopt(Bits dots);

  bool operator==(const Replica&) const = default;
};

enum class RoundKind : std::uint8_t { full, filtered, ranged_delta, keyed_delta };

/// One pass over a source's snapshot.
struct Round {
  RoundKind kind = RoundKind::full;
  Replica snapshot;
  Bits receiver_clock = 0;
  int key = 0;                 ///< The next key to apply.
  std::optional<Bits> dead{};  ///< The result of set reconciliation for `key`.
  bool discarded = false;      ///< The receiver has discarded its clock since the round began.

  [[nodiscard]] bool is_delta() const { return kind >= RoundKind::ranged_delta; }
  [[nodiscard]] Bits range_clock(Flaw flaw) const;
  [[nodiscard]] Bits common(Flaw flaw) const;
  void reconcile(const Replica& receiver, Flaw flaw);
  /// Whether the receiver accepts the batch for `key`.
  [[nodiscard]] bool admissible(const Replica& receiver, Flaw flaw) const;
  /// Applies the batch for `key`, whose writes are `key_dots`, and advances.
  void apply(Replica& receiver, Bits key_dots, Flaw flaw);
};

enum class Purpose : std::uint8_t { anti_entropy, move, handover, rebuild, spread };

struct Pull {
  int source = 0;
  Purpose purpose = Purpose::anti_entropy;
  Replica fence;  ///< The source when the pull was opened.
  std::optional<Round> round{};
};

}  // namespace ouro::replication_model::streams
