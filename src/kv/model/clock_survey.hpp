// Derives the cluster's time from readings of its members' wall clocks.
#pragma once

#include "base/node_id.hpp"
#include "kv/model/time_estimate.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace ouro::kv {

/// How the members' clocks compare, for the log.
struct ClockComparison {
  bool majority_heard = false;
  bool agreed = false;   ///< A majority was heard, and it leaves no doubt about the time.
  ClockOffset spread{};  ///< Between the earliest and the latest time that a majority supports.
  /// How far each clock that was heard, the local one included, is outside of that range; negative
  /// if it is behind. Empty unless a majority was heard.
  std::map<NodeId, ClockOffset> skews{};
};

/// Any majority contains a correct clock as long as only a minority is wrong. So the true time is
/// no earlier than the latest time that a majority has reached, and no later than the earliest time
/// that a majority has not passed (the fault-tolerant midpoint of Lundelius and Lynch, 1984).
///
/// The steady time is the first of these bounds, taken over each clock's lowest offset during more
/// than clock_error_max. A shorter error cannot raise that, even if it affects all clocks.
///
/// Pure: the caller reads the clocks and sends the probes. Not thread-safe.
class ClockSurvey {
 public:
  /// A reply that takes longer says too little about the time, and is ignored.
  static constexpr Duration round_trip_max = std::chrono::seconds(2);
  static constexpr ClockOffset no_reference = ClockOffset::min();

  explicit ClockSurvey(NodeId self) : self_(self) {}

  /// The other members whose clocks count. Readings of former members are forgotten.
  void set_peers(const std::vector<NodeId>& peers);
  /// How often each peer should be probed: every second, less often in a large cluster.
  Duration probe_interval() const;

  /// Records the local clock; call it several times a second. Returns the size of the step, if
  /// there was one. Peers must then be probed again, because they may have been stepped too.
  std::optional<ClockOffset> read_local(WallTime wall, Instant now);
  /// Records that `peer`, probed at `sent`, replied at `now` that its clock reads `wall`.
  void read_peer(NodeId peer, WallTime wall, Instant sent, Instant now);
  /// Whether there is a current reading of the peer.
  bool has_heard(NodeId peer, Instant now) const;

  /// The estimate at `now`, without TimeEstimate::awaited. Requires a read_local() before it; call
  /// it about once a second or more often.
  TimeEstimate estimate(Instant now);
  /// The latest time on which a majority agreed for longer than clock_error_max.
  ClockOffset reference() const { return reference_ ? reference_->offset : no_reference; }
  ClockComparison compare(Instant now) const;
  /// How far each peer with a current reading is ahead of the local clock.
  std::map<NodeId, Duration> peer_offsets(Instant now) const;

 private:
  struct Reading {
    Instant at{};
    ClockOffset offset{};
  };
  /// The readings of one clock since it was last silent for longer than lifetime().
  struct History {
    Instant since{};
    Instant sent{};              ///< Of the newest reading.
    Reading newest{};            ///< Its offset is right to within `error`.
    ClockOffset error{};         ///< Half of the round trip.
    std::deque<Reading> lows{};  ///< Lower bounds within window(), ascending: a sliding minimum.
  };
  struct Bounds {
    bool majority_heard = false;
    ClockOffset low{}, high{};  ///< Relative to the local clock.
    bool agreed() const { return majority_heard && high - low <= clock_tolerance; }
  };

  std::size_t majority() const { return (peers_.size() + 1) / 2 + 1; }
  Duration lifetime() const;
  Duration window() const;
  void record(std::optional<History>& history, WallTime wall, Instant sent, Instant now) const;
  bool is_current(const std::optional<History>& history, Instant now) const;
  Bounds bounds(Instant now) const;
  std::optional<ClockOffset> steady_offset(Instant now) const;
  void track_agreement(ClockOffset agreed, Instant now);

  NodeId self_;
  std::optional<History> local_;
  std::map<NodeId, std::optional<History>> peers_;
  Instant stepped_at_ = Instant::min();  // of the local clock
  bool local_confirmed_ = false;         // a majority has agreed with the local clock since then
  std::optional<Reading> agreement_;     // the latest one
  Instant agreement_since_{};
  std::optional<Reading> reference_;  // the latest agreement that had lasted for window()
};

/// The time for commit stamps, which must err in neither direction: a restore includes later writes
/// if they lag, and a shard's history ends if they lead. Every time of a TimeSpan follows a short
/// error in one direction, so this prefers ClockSurvey::reference().
WallTime commit_time(const TimeSpan& time, ClockOffset reference);

}  // namespace ouro::kv
