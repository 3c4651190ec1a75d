// Something that is checked for corruption piece by piece. node::Scrub decides when.
#pragma once

#include "runtime/clock.hpp"
#include "runtime/task.hpp"

#include <cstdint>
#include <string>

namespace ouro::kv {

/// Where a round continues, also after a restart. The target defines the numbers; all zero is the
/// start of a round.
struct ScrubPosition {
  std::uint64_t part = 0;
  std::uint64_t from = 0;
  std::uint64_t to = 0;

  bool operator==(const ScrubPosition&) const = default;
};

struct ScrubPiece {
  ScrubPosition next{};
  bool round_complete = false;
  std::uint64_t findings = 0;
  std::uint64_t skipped = 0;  ///< Parts that could not be checked now.
  std::uint64_t made_up = 0;  ///< Parts that were skipped earlier, and are checked now.
  Duration pause{};           ///< Before the next piece.
  std::string error{};        ///< Why data could not be read. The round continues.
};

/// For one caller at a time.
class ScrubTarget {
 public:
  virtual ~ScrubTarget() = default;

  /// False if a setting has turned it off.
  virtual bool enabled() const { return true; }
  /// True while it knows of corruption, whatever found it, that a restart would forget.
  virtual bool is_damaged() const { return false; }
  /// Checks one piece. `manual`: an operator has started the round, and waits for it.
  virtual Task<ScrubPiece> advance(ScrubPosition position, bool manual) = 0;
  /// The round is interrupted, perhaps for long, so the target releases what it holds.
  virtual void suspend() {}
};

}  // namespace ouro::kv
