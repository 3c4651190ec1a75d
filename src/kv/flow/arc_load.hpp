// How often are the arcs read and written on this node?
#pragma once

#include "kv/model/storage_key.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstdint>
#include <vector>

namespace ouro::kv {

/// Counts what the node's replicas do, whoever asked them: so the replicas of a hot arc are seen
/// apart. For use on one loop, where counting is an addition; eight bytes for each arc.
class ArcLoad {
 public:
  static constexpr Duration window = std::chrono::seconds(10);
  /// A second.
  struct Rate {
    double reads = 0, writes = 0;
  };

  explicit ArcLoad(Instant now) : began_(now), last_began_(now) {}

  void read(ArcId arc) { ++count(arc).reads; }
  void write(ArcId arc) { ++count(arc).writes; }
  /// To be called every second.
  void turn(Instant now);
  /// Over the present window and the last one, by arc, of as many arcs as were named.
  std::vector<Rate> rates(Instant now) const;

 private:
  struct Count {
    std::uint32_t reads = 0, writes = 0;
  };
  // What began before the arcs were doubled counts for the first half.
  Count& count(ArcId arc) {
    if (arc.bits > bits_) double_to(arc.bits);
    return present_[arc.arc << (bits_ - arc.bits)];
  }
  void double_to(std::uint8_t bits);

  std::uint8_t bits_ = 0;  // of 2^bits_ arcs
  std::vector<Count> present_ = std::vector<Count>(1);
  std::vector<Count> last_;  // empty: nothing was counted
  Instant began_, last_began_;
};

}  // namespace ouro::kv
