// Decides which writes one event loop sends to another region now. Pure.
#pragma once

#include "base/node_id.hpp"
#include "kv/model/dot.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstddef>
#include <map>

namespace ouro::kv::writing {

/// Bounds the messages in flight to one region. Once a write is dropped, its arc is paused until
/// the region has fetched that write. Sending some later writes and dropping others would fragment
/// the arc's clocks there, and give every written key a residual context.
class RegionQueue {
 public:
  static constexpr std::size_t bytes_max = std::size_t{16} << 20;
  static constexpr std::size_t messages_max = 2048;
  /// The dropped write may never be fetched, for instance if its arc has moved.
  static constexpr Duration pause_max = std::chrono::seconds(60);

  struct Pause {
    Dot first_dropped;
    Instant since;
  };

  /// Counts one more message if there is room. Those that a client waits for have twice the room.
  [[nodiscard]] bool try_send(std::size_t bytes, bool awaited);
  /// The call for a message that was counted has ended.
  void sent(std::size_t bytes);

  /// Does nothing if the arc is paused already.
  void pause(ArcId arc, const Dot& dropped, Instant now) {
    paused_.try_emplace(arc, Pause{dropped, now});
  }
  void resume(ArcId arc) { paused_.erase(arc); }
  [[nodiscard]] bool is_paused(ArcId arc) const { return paused_.contains(arc); }
  [[nodiscard]] const std::map<ArcId, Pause>& paused() const { return paused_; }

 private:
  std::size_t bytes_ = 0;
  std::size_t messages_ = 0;
  std::map<ArcId, Pause> paused_;
};

}  // namespace ouro::kv::writing
