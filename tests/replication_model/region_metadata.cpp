// Fetching metadata from peers in a region that is cut off, searched exhaustively from every
// combination of logs that the cut can leave.
#include "region_experiments.hpp"

#include <array>

namespace ouro::replication_model::regions {
namespace {

enum class Flaw : std::uint8_t {
  none,
  no_fetch,
  only_without_leader,
  only_on_request,
  only_on_rejection,
  uncommitted_entries,
  commit_index_only,
  replaces_log,
  not_durable,
};

constexpr int members = 3, entries_max = 3;

/// The first `valid` entries are those that the majority has committed. The others, up to `length`,
/// are a deposed leader's.
struct Log {
  int length = 0, valid = 0;
  int applied = 0;  ///< The commit index, and so the node's epoch.

  auto operator<=>(const Log&) const = default;
};

struct Member {
  Log log, disk;
  bool hears_leader = false;  ///< In a one-way cut. The leader cannot advance its log.

  auto operator<=>(const Member&) const = default;
};

/// Member 0 coordinates the requests.
struct RegionState {
  int placed = 0;  ///< Members whose initial state has been chosen.
  std::array<Member, members> member{};
  bool dropped = false, regressed = false;

  auto operator<=>(const RegionState&) const = default;
};

struct MetadataModel {
  Flaw flaw;

  static void add_initial_states(const RegionState& state, Steps<RegionState>& steps) {
    for (int valid = 0; valid <= entries_max; ++valid) {
      for (int applied = 0; applied <= valid; ++applied) {
        for (const int tail : {0, 1}) {
          if (valid + tail > entries_max) continue;
          const Log log{valid + tail, valid, applied};
          RegionState& next =
              steps.add("member " + std::to_string(state.placed) + " has " + std::to_string(valid) +
                        " valid and " + std::to_string(tail) + " obsolete entries, and applied " +
                        std::to_string(applied));
          next.member[next.placed++] = {log, log, state.placed == 1};
        }
      }
    }
  }

  [[nodiscard]] bool fetches(const RegionState& state, int node, int peer) const {
    if (state.member[peer].log.applied <= state.member[node].log.applied) return false;
    if (flaw == Flaw::no_fetch) return false;
    if (flaw == Flaw::only_without_leader && state.member[node].hears_leader) return false;
    if (node == 0) return flaw != Flaw::only_on_request;
    return peer == 0 && flaw != Flaw::only_on_rejection;
  }

  /// Takes the peer's entries up to `last`, or a snapshot that ends there.
  void fetch(RegionState& state, int node, const Log& theirs, int last) const {
    Log& log = state.member[node].log;
    const Log had = log;
    const bool keeps = (flaw == Flaw::commit_index_only ? log.length : log.valid) >= last;
    if (!keeps || flaw == Flaw::replaces_log) {
      log.length = last;
      log.valid = std::min(last, theirs.valid);
    }
    log.applied = last;
    state.dropped = log.valid < had.valid;
    if (flaw != Flaw::not_durable) state.member[node].disk = log;
  }

  void add_fetches(const RegionState& state, Steps<RegionState>& steps) const {
    for (int node = 0; node < members; ++node) {
      for (int peer = 0; peer < members; ++peer) {
        if (!fetches(state, node, peer)) continue;
        const Log& theirs = state.member[peer].log;
        const auto limit = flaw == Flaw::uncommitted_entries ? theirs.length : theirs.applied;
        for (auto last = limit; last > state.member[node].log.applied; --last)
          fetch(steps.add("member " + std::to_string(node) + " fetches up to entry " +
                          std::to_string(last) + " from member " + std::to_string(peer)),
                node, theirs, last);
      }
    }
  }

  void expand(const RegionState& state, Steps<RegionState>& steps) const {
    if (state.placed < members) return add_initial_states(state, steps);
    add_fetches(state, steps);
    RegionState& restarted = steps.add("the region loses power");
    for (Member& member : restarted.member) {
      restarted.regressed |= member.disk.applied < member.log.applied;
      member.log = member.disk;
    }
  }

  [[nodiscard]] std::string_view violation(const RegionState& state) const {
    if (state.placed < members) return {};
    if (state.dropped) return "an acknowledged entry is dropped";
    if (state.regressed) return "a fence moves back";
    bool equal = true, fetching = false;
    for (int node = 0; node < members; ++node) {
      const Log& log = state.member[node].log;
      if (log.applied > log.valid) return "an entry is applied that was never committed";
      equal &= log.applied == state.member[0].log.applied;
      for (int peer = 0; peer < members; ++peer) fetching |= fetches(state, node, peer);
    }
    return equal || fetching ? "" : "the fence separates the region's replicas";
  }
};

auto states(Flaw flaw) {
  return [flaw](Effort) { return visit_all(MetadataModel{flaw}, RegionState()); };
}

}  // namespace

Experiments metadata_experiments() {
  using enum Flaw;
  return {
      {"region-metadata", "", states(none)},
      {"metadata-from-leader-only", "separates", states(no_fetch)},
      {"metadata-only-without-leader", "separates", states(only_without_leader)},
      {"metadata-only-on-request", "separates", states(only_on_request)},
      {"metadata-only-on-rejection", "separates", states(only_on_rejection)},
      {"metadata-uncommitted", "never committed", states(uncommitted_entries)},
      {"metadata-commit-index-only", "never committed", states(commit_index_only)},
      {"metadata-replaces-log", "is dropped", states(replaces_log)},
      {"metadata-not-durable", "moves back", states(not_durable)},
  };
}

}  // namespace ouro::replication_model::regions
