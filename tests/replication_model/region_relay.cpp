// The relay, searched exhaustively: one write's votes from another region, and the link's queue.
#include "region_experiments.hpp"

#include <array>

namespace ouro::replication_model::regions {
namespace {

enum class Flaw : std::uint8_t {
  none,
  copy_per_replica,
  votes_for_region,
  votes_counted_twice,
  no_retry_after_vote,
  retry_only_if_down,
  scattered_drops,
  resume_when_equal,
  stop_needed_frames,
};

constexpr int replicas = 3, quorum = 2;

/// A write that needs two of three remote replicas. One of them can crash or lose its peers.
struct VoteState {
  int tried = 0;  ///< Relays are tried in order.
  Bits received = 0, stored = 0, down = 0, isolated = 0;
  std::array<Bits, replicas> passed{};    ///< By relay: who has stored its copy.
  std::array<Bits, replicas> returned{};  ///< By relay: the votes that the coordinator has.

  auto operator<=>(const VoteState&) const = default;
};

struct VoteModel {
  Flaw flaw;

  [[nodiscard]] int votes(const VoteState& state) const {
    Bits voters = 0;
    int sum = 0;
    for (const Bits returned : state.returned) {
      voters |= returned;
      sum += count(returned);
    }
    if (flaw == Flaw::votes_for_region && voters != 0) return replicas;
    return flaw == Flaw::votes_counted_twice ? sum : count(voters);
  }

  static void add_relaying(const VoteState& state, int relay, Steps<VoteState>& steps) {
    if (has(state.down, relay)) return;
    const std::string name = "relay " + std::to_string(relay);
    if (!has(state.received, relay)) {
      steps.add(name + " receives the frame").received |= bit(relay);
      return;
    }
    for (int node = 0; node < replicas; ++node) {
      const std::string peer = "replica " + std::to_string(node);
      const bool cut = node != relay && (state.isolated & (bit(node) | bit(relay))) != 0;
      if (has(state.passed[relay] & ~state.returned[relay], node)) {
        steps.add(std::string(name).append(" returns the vote of ").append(peer)).returned[relay] |=
            bit(node);
      } else if (!has(state.passed[relay] | state.down, node) && !cut) {
        VoteState& next = steps.add(std::string(name).append(" passes it to ").append(peer));
        next.passed[relay] |= bit(node);
        next.stored |= bit(node);
      }
    }
  }

  void add_progress(const VoteState& state, Steps<VoteState>& steps) const {
    for (int relay = 0; relay < state.tried; ++relay) add_relaying(state, relay, steps);
    if (state.tried == replicas || votes(state) >= quorum) return;
    bool next = state.tried == 0 || flaw == Flaw::copy_per_replica;
    if (!next) {
      // The timeout expires once nothing more can arrive, or at any time after a fault.
      const int last = state.tried - 1;
      next = steps.list().empty() || (state.down | state.isolated) != 0;
      if (flaw == Flaw::no_retry_after_vote && state.returned[last] != 0) next = false;
      if (flaw == Flaw::retry_only_if_down) next = has(state.down, last);
    }
    if (next) ++steps.add("the frame is sent to relay " + std::to_string(state.tried)).tried;
  }

  void expand(const VoteState& state, Steps<VoteState>& steps) const {
    add_progress(state, steps);
    for (int node = 0; node < replicas && (state.down | state.isolated) == 0; ++node) {
      steps.add("replica " + std::to_string(node) + " crashes").down = bit(node);
      steps.add("replica " + std::to_string(node) + " loses its peers").isolated = bit(node);
    }
  }

  [[nodiscard]] std::string_view violation(const VoteState& state) const {
    if (state.tried > 1 && (state.down | state.isolated) == 0)
      return "a value crosses the link twice without a fault";
    if (votes(state) >= quorum)
      return count(state.stored) < quorum ? "a write is acknowledged without its quorum" : "";
    Steps<VoteState> steps(state);
    add_progress(state, steps);
    return steps.list().empty() ? "a write fails although its quorum is reachable" : "";
  }
};

constexpr int writes_max = 9, queue_max = 2;

/// One coordinator's writes to one arc, numbered by their counters.
struct QueueState {
  int written = 0;
  Bits queue = 0;
  Bits remote = 0;     ///< The other region's clock.
  Bits needed = 0;     ///< At most one write, which needs the other region's votes.
  int stopped_at = 0;  ///< `written` at the overflow; 0 while frames are relayed.
  int fetching = 0;    ///< `written` when the running fetch began.
  int fetches = 0;     ///< Completed since the overflow.
  bool withheld = false;

  auto operator<=>(const QueueState&) const = default;
};

struct QueueModel {
  Flaw flaw;

  void write(QueueState& state, bool needed) const {
    const Bits dot = bit(state.written++);
    if (needed) state.needed = dot;
    if (count(state.queue) == queue_max) {
      if (state.stopped_at == 0 && flaw != Flaw::scattered_drops) state.stopped_at = state.written;
    } else if (state.stopped_at == 0 || (needed && flaw != Flaw::stop_needed_frames)) {
      state.queue |= dot;
    } else {
      state.withheld = needed;
    }
  }

  void finish_fetch(QueueState& state) const {
    state.remote |= bit(std::exchange(state.fetching, 0)) - 1;
    if (state.stopped_at == 0) return;
    ++state.fetches;
    const int gap_end = flaw == Flaw::resume_when_equal ? state.written : state.stopped_at;
    if (covers(state.remote, bit(gap_end) - 1)) state.stopped_at = state.fetches = 0;
  }

  void expand(const QueueState& state, Steps<QueueState>& steps) const {
    if (state.written < writes_max) {
      write(steps.add("a local write"), false);
      if (state.needed == 0) write(steps.add("a write that needs remote votes"), true);
    }
    if (state.queue != 0) {
      QueueState& next = steps.add("the oldest frame crosses the link");
      next.remote |= bit(std::countr_zero(state.queue));
      next.queue &= state.queue - 1;
    }
    if (state.fetching != 0) {
      finish_fetch(steps.add("the fetch ends"));
    } else {
      steps.add("a fetch begins").fetching = state.written;
    }
  }

  static std::string_view violation(const QueueState& state) {
    if (state.withheld) return "a write fails although the queue has room for it";
    // The first fetch may have begun before the overflow.
    if (state.fetches >= 2) return "relaying does not resume under load";
    const int gaps = count(~state.remote & (state.remote >> 1));
    return gaps > 1 + count(state.needed) ? "the remote clock is fragmented" : "";
  }
};

auto vote_states(Flaw flaw) {
  return [flaw](Effort) { return visit_all(VoteModel{flaw}, VoteState()); };
}

auto queue_states(Flaw flaw) {
  return [flaw](Effort) { return visit_all(QueueModel{flaw}, QueueState()); };
}

}  // namespace

Experiments relay_experiments() {
  using enum Flaw;
  return {
      {"region-relay", "", vote_states(none)},
      {"relay-copy-per-replica", "crosses the link twice", vote_states(copy_per_replica)},
      {"relay-votes-for-region", "without its quorum", vote_states(votes_for_region)},
      {"relay-votes-counted-twice", "without its quorum", vote_states(votes_counted_twice)},
      {"relay-no-retry-after-vote", "is reachable", vote_states(no_retry_after_vote)},
      {"relay-retry-only-if-down", "is reachable", vote_states(retry_only_if_down)},
      {"region-queue", "", queue_states(none)},
      {"queue-scattered-drops", "fragmented", queue_states(scattered_drops)},
      {"queue-resumes-when-equal", "does not resume", queue_states(resume_when_equal)},
      {"queue-stops-needed-frames", "has room", queue_states(stop_needed_frames)},
  };
}

}  // namespace ouro::replication_model::regions
