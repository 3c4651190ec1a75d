// How have the other nodes been answering lately?
#pragma once

#include "base/node_id.hpp"
#include "cluster/liveness.hpp"
#include "cluster/state/view.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace ouro::kv {

/// What a peer was asked for.
enum class CallKind : std::uint8_t {
  read,   ///< Its time tells what the next one will take.
  apply,  ///< To take a write. All replicas are asked for that, the slow ones too.
  page,   ///< A page of a scan. Its time depends on the page, so it is recorded apart.
  other,
};

/// One peer as its answers show it. Pure.
class PeerRecord {
 public:
  void begun(Instant now);
  void ended(Instant begun, Instant now, bool answered, CallKind kind);

  /// What a read will probably take, or a write where that takes much longer. A peer that was slow
  /// and is not asked any more looks a little better with time, so that it is tried again.
  Duration expected(Instant now) const;
  /// After this time hardly any answer is still to come. `distance` is the usual round trip to a
  /// peer in another region.
  Duration patience(Duration distance = {}) const;
  /// For how long it has been asked without a sign of life.
  Duration silent(Instant now) const;
  /// What its last writes or pages took, however long ago that was.
  std::optional<Duration> recent_work() const {
    return applied_ == Instant() ? std::nullopt : std::optional(applying_);
  }

 private:
  std::size_t under_way_ = 0;
  Instant waiting_since_{};  // the last answer, or the first call after a pause
  Instant sampled_{};
  Duration mean_{};
  Duration deviation_{};  // mean absolute, as in TCP's timer (Jacobson 1988)
  // Over time, not over answers: who stands still for most of it gives nearly all its answers in
  // the moments when it does not.
  Duration applying_{};
  Instant applied_{};
};

/// All peers as one loop sees them; for use on that loop only. Borrows its parts.
class PeerWatch {
 public:
  /// `liveness` knows more of slow nodes than this loop's calls tell; null: nothing does.
  explicit PeerWatch(const Clock& clock, const cluster::Liveness* liveness = nullptr)
      : clock_(clock), liveness_(liveness) {}

  /// This node's own disk, which is waited for like a peer. No node has this id.
  static constexpr NodeId own_disk{};

  /// Lives as long as a call to a peer.
  class Call {
   public:
    using Kind = CallKind;
    Call(PeerWatch& watch, NodeId peer, Kind kind);
    ~Call();
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    void answered() { answered_ = true; }
    Instant begun() const { return begun_; }

   private:
    PeerWatch& watch_;
    PeerRecord& record_;
    Kind kind_;
    Instant begun_;
    bool answered_ = false;
  };

  /// For how long to wait for a read before another is asked too.
  Duration patience(NodeId peer) { return records_[peer].patience(distance(peer)); }
  /// The median round trip of the control loop's probes; zero if it is unknown.
  Duration round_trip(NodeId peer) const;
  /// It is asked and answers nothing at all: nobody should depend on it alone.
  bool silent(NodeId peer) { return is_silent_for(peer, silence_max); }
  /// For so long that there is no use in asking on: what it should have is kept for it.
  bool mute(NodeId peer) { return is_silent_for(peer, muteness_max); }
  /// It answers much later than the others do, even allowing for the distance to its region.
  bool slow(NodeId peer);
  /// It is slow(), or its pages take much longer than another node's. Record this node's own pages
  /// too, under its id.
  bool slow_for_pages(NodeId peer);
  /// See MemberLiveness::is_stuck_before(). A request of this node's epoch would wait there in
  /// vain.
  bool is_stuck(NodeId peer, const cluster::Metadata& metadata);
  /// What a read will probably take; for nodes that are known to be slow more than for all others.
  Duration expected(NodeId peer);
  /// Would it have answered long ago, had it been asked so long ago? Where all are slow nobody
  /// would.
  bool much_quicker(NodeId peer, Duration than) { return expected(peer) < than / much; }

 private:
  static constexpr Duration silence_max = std::chrono::milliseconds(300);
  static constexpr Duration muteness_max = std::chrono::seconds(4);
  static constexpr int much = 8;

  void refresh(Instant now);
  /// The usual round trip to a peer in another region; zero within this node's region.
  Duration distance(NodeId peer) {
    if (distances_.empty()) return {};
    const auto found = distances_.find(peer);
    return found == distances_.end() ? Duration() : found->second;
  }
  bool is_silent_for(NodeId peer, Duration time) {
    const Instant now = clock_.now();
    const Duration silence = records_[peer].silent(now);
    if (silence <= time) return false;
    refresh(now);
    return silence > time + distance(peer);
  }

  const Clock& clock_;
  const cluster::Liveness* liveness_;
  std::set<NodeId> degraded_;             // as of a moment ago
  std::map<NodeId, Duration> distances_;  // the same; only of other regions
  Instant look_again_{};
  std::map<NodeId, PeerRecord> records_;  // one for each member at most
  std::map<NodeId, PeerRecord> pages_;    // the same, for CallKind::page
};

/// Second requests for reads whose answer is late (Dean and Barroso 2013): a few for a hundred
/// reads, so that a slow cluster does not get slower by them.
class HedgeBudget {
 public:
  void read() { tokens_ = tokens_ < most ? tokens_ + for_a_read : most; }
  bool take() {
    if (tokens_ < 1) return false;
    tokens_ -= 1;
    return true;
  }

 private:
  static constexpr double for_a_read = 0.03;
  static constexpr double most = 32;
  double tokens_ = most;
};

}  // namespace ouro::kv
