// How much may background work do while clients are served?
#pragma once

#include "runtime/clock.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace ouro::kv {

/// What clients ask for. The disk makes the slowest writes slower than any read: beside them nobody
/// would notice what becomes of reads. Those of other nodes' clients come here as parts.
enum class Served : std::uint8_t { read, write, part_of_read, part_of_write };

/// Decides from how clients' requests fare. Pure: no clock, no waiting.
///
/// While background work runs it stands still for a moment every few seconds, and what clients'
/// slowest requests take then is what they take without it (as BBR drains its queue to see the road
/// as it is: Cardwell et al. 2016). In between the rate falls the faster the more requests take
/// longer than that, beyond the one in a hundred that does anyway, and else rises slowly, as far as
/// it is used.
///
/// All nodes and loops stand still at the same moments of the wall clock: who listens alone hears
/// the work of the others, takes it for what requests are like, and slows down for nobody.
///
/// Whole requests tell of all nodes that they need. Where clients ask other nodes, what this one
/// does for them tells how they fare here.
class Pace {
 public:
  struct Limits {
    /// Below this it never goes, or what is waiting would never be done: 500,000 small hints take
    /// about five minutes.
    std::uint64_t least = std::uint64_t{1408} << 10;
    std::uint64_t most = std::uint64_t{256} << 20;  ///< Bytes a second.
  };
  Pace() : Pace(Limits()) {}
  explicit Pace(Limits limits);

  /// It is `wall` for all nodes. Before this is told nobody is to agree with.
  void set_wall(Instant now, WallTime wall);

  /// A client's request, or this node's part in it, was answered now and took so long.
  void request(Instant now, Duration latency, Served what);

  /// When `bytes` more may be moved: `now` or later. Counts them as moved then.
  Instant admit(Instant now, std::size_t bytes);

  /// The same for a scan, for which somebody waits: `now` where no client was served lately, and
  /// never after `latest`. What goes before its turn is not counted: others would wait for ever.
  Instant admit_scan(Instant now, std::size_t bytes, Instant latest);

  std::uint64_t bytes_per_second() const noexcept { return rate_; }

  /// Other limits from now on.
  void limit(Limits limits) {
    limits_ = {std::min(limits.least, limits.most), limits.most};
    rate_ = std::clamp(rate_, limits_.least, limits_.most);
  }

 private:
  enum class Window : std::uint8_t { free, worked, listening };

  /// One kind of requests.
  struct Requests {
    std::vector<Duration> window;      // what they took in the present window; bounded
    std::vector<Duration> quiet;       // and lately without background work, oldest first; bounded
    std::vector<Instant> quiet_since;  // when each of those was answered, about
    Duration bar = Duration::max();    // what takes longer is late
    std::size_t count = 0, late = 0;   // beside background work, since the last decision

    void compare();
    void learn(Instant now);
    void forget(std::size_t samples);
    /// How many more were late than may be, in units of what chance may do.
    double excess() const;
  };

  void roll(Instant now);
  Duration time_of_window(Duration in_round) const;
  void judge(Instant now);
  std::span<const Requests> telling() const;

  Limits limits_;
  std::uint64_t rate_;
  Instant free_at_{};
  Instant idle_at_{};  // if no more requests come
  Window window_ = Window::free;
  Instant window_begun_{}, window_end_{};
  Duration wall_ahead_{};             // of Instants, but for whole rounds
  std::array<Requests, 4> requests_;  // by Served
  std::size_t asked_ = 0;             // in the window
  Duration worked_{};                 // since the last decision
  std::size_t moved_ = 0;             // bytes, since then
};

}  // namespace ouro::kv
