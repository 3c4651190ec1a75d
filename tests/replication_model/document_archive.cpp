// One request with an opaque key, on a key that is busy enough to evict its record (R25).
#include "document_experiments.hpp"

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::replication_model::documents {
namespace {

using regions::bit;
using regions::Bits;
using regions::has;

enum class ArchiveFlaw : std::uint8_t {
  none,
  absent,
  coordinator_only,
  local_lookup,
  records_not_reported,
  in_memory,
  stays_behind,
  copied_first,
  lagging_source,
};

/// Sets of the three replicas. The request was acknowledged by the first two.
struct ArchiveState {
  Bits recorded = 0b011;  ///< The key has the record.
  Bits evicted = 0;       ///< The key has a later write, without the record.
  Bits archived = 0;
  bool applied_again = false;

  auto operator<=>(const ArchiveState&) const = default;
};

struct ArchiveModel {
  ArchiveFlaw flaw;

  void evict(ArchiveState& state, int at, bool coordinates) const {
    if (flaw != ArchiveFlaw::absent && (coordinates || flaw != ArchiveFlaw::coordinator_only))
      state.archived |= state.recorded & bit(at);
    state.recorded &= ~bit(at);
    state.evicted |= bit(at);
  }

  void merge(ArchiveState& state, int at, int from) const {
    if (has(state.evicted, from)) evict(state, at, false);
    if (has(state.recorded, from) && !has(state.evicted, at)) state.recorded |= bit(at);
  }

  void expand(const ArchiveState& state, regions::Steps<ArchiveState>& steps) const {
    for (int at = 0; at < 3; ++at) {
      const std::string node = "n" + std::to_string(at);
      if (has(state.recorded, at)) evict(steps.add(node + " evicts the record"), at, true);
      if (flaw == ArchiveFlaw::in_memory) steps.add(node + " restarts").archived &= ~bit(at);
      for (const int other : {(at + 1) % 3, (at + 2) % 3}) {
        merge(steps.add(node + " merges n" + std::to_string(other)), at, other);
        ArchiveState& retried =
            steps.add(node + " gets a retry and asks n" + std::to_string(other));
        const Bits asked = bit(at) | (flaw == ArchiveFlaw::local_lookup ? 0 : bit(other));
        merge(retried, at, other);
        const Bits reported =
            retried.archived | (flaw == ArchiveFlaw::records_not_reported ? 0 : retried.recorded);
        retried.applied_again = !has(retried.recorded, at) && (reported & asked) == 0;
      }
    }
  }

  static std::string_view violation(const ArchiveState& state) {
    return state.applied_again ? "a request that a majority had is applied again" : "";
  }
};

/// Node 3 replaces one of the replicas, and pulls from at least two of them.
struct ArchiveMoveState {
  ArchiveState replicas;
  Bits keys_pulled = 0, archives_pulled = 0;

  auto operator<=>(const ArchiveMoveState&) const = default;
};

struct ArchiveMoveModel {
  static constexpr int receiver = 3;
  ArchiveModel rules;

  void add_pull(const ArchiveMoveState& state, int from,
                regions::Steps<ArchiveMoveState>& steps) const {
    const std::string source = " of n" + std::to_string(from);
    ArchiveMoveState& pulled = steps.add("n3 pulls the keys" + source);
    rules.merge(pulled.replicas, receiver, from);
    pulled.keys_pulled |= bit(from);
    if (has(state.keys_pulled, from) == (rules.flaw == ArchiveFlaw::copied_first)) return;
    // An assumption, not a rule: by now the source has the evictions that the receiver has.
    const bool lags = has(state.replicas.evicted, receiver) && has(state.replicas.recorded, from);
    if (lags && rules.flaw != ArchiveFlaw::lagging_source) return;
    ArchiveMoveState& copied = steps.add("n3 pulls the archive" + source);
    if (has(state.replicas.archived, from) && rules.flaw != ArchiveFlaw::stays_behind)
      copied.replicas.archived |= bit(receiver);
    copied.archives_pulled |= bit(from);
  }

  void expand(const ArchiveMoveState& state, regions::Steps<ArchiveMoveState>& steps) const {
    for (int at = 0; at <= receiver; ++at) {
      const std::string node = "n" + std::to_string(at);
      if (has(state.replicas.recorded, at))
        rules.evict(steps.add(node + " evicts the record").replicas, at, true);
      for (int other = 0; other <= receiver; ++other)
        if (other != at)
          rules.merge(steps.add(node + " merges n" + std::to_string(other)).replicas, at, other);
      if (at != receiver) add_pull(state, at, steps);
    }
  }

  /// Whichever replica leaves, a majority of the others must have the record.
  static std::string_view violation(const ArchiveMoveState& state) {
    const auto count = [](unsigned nodes) { return std::popcount(nodes); };
    const bool is_lost = count(state.keys_pulled & state.archives_pulled) >= 2 &&
                         count(state.replicas.recorded | state.replicas.archived) < 3;
    return is_lost ? "after the move, a retry can be applied again" : "";
  }
};

}  // namespace

regions::Experiments archive_experiments() {
  using enum ArchiveFlaw;
  const auto search = [](ArchiveFlaw flaw) {
    return
        [flaw](regions::Effort) { return regions::visit_all(ArchiveModel{flaw}, ArchiveState()); };
  };
  const auto search_move = [](ArchiveFlaw flaw) {
    return [flaw](regions::Effort) {
      return regions::visit_all(ArchiveMoveModel{{flaw}}, ArchiveMoveState());
    };
  };
  return {{"archive-rules", "", search(none)},
          {"archive-absent", "again", search(absent)},
          {"archive-on-coordinator", "again", search(coordinator_only)},
          {"archive-asked-locally", "again", search(local_lookup)},
          {"archive-asked-alone", "again", search(records_not_reported)},
          {"archive-in-memory", "again", search(in_memory)},
          {"archive-moves", "", search_move(none)},
          {"archive-stays-behind", "again", search_move(stays_behind)},
          {"archive-before-keys", "again", search_move(copied_first)},
          {"archive-lagging-source", "again", search_move(lagging_source)}};
}

}  // namespace ouro::replication_model::documents
