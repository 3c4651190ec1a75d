// Which tokens a leader serves, and which of them it has paused for a split.
#pragma once

#include "strong/model/holds.hpp"
#include "strong/model/row_owner.hpp"
#include "strong/model/split_records.hpp"
#include "strong/request.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace ouro::strong {

struct CallHandle;

/// The Mover changes it; all other parts of the machine consult it. A shard does not split while a
/// hold on a moving row or on a range is granted or awaited. So what is owned when its hold is
/// requested stays owned until the hold is released.
class Ownership {
 public:
  enum class Gate : std::uint8_t {
    open,
    throttled,  ///< Refuses the writes that the child would have to be sent.
    closed,     ///< Refuses all holds on moving rows and on ranges.
  };

  /// `layout` outlives it, and learns of the shard's own splits.
  Ownership(KeyLayout& layout, std::uint32_t shard);

  [[nodiscard]] const KeyLayout& layout() const { return layout_; }
  [[nodiscard]] unsigned depth() const { return depth_; }
  /// The shard that the next split creates.
  [[nodiscard]] std::uint32_t next_child() const { return cluster::child_shard(shard_, depth_); }
  /// The shard that the last split has created. Requires that there was one.
  [[nodiscard]] std::uint32_t last_child() const {
    return cluster::child_shard(shard_, depth_ - 1);
  }
  [[nodiscard]] bool owns(std::string_view key) const { return owned_.owns(key); }
  /// For scans of a snapshot that is taken now, which may contain rows that have moved.
  [[nodiscard]] OwnerFilter filter() const {
    return is_handing_over() || phase_ == SplitPhase::cleanup ? owned_ : OwnerFilter();
  }
  /// The rows that this shard owned at `depth`.
  [[nodiscard]] OwnerFilter filter_at(unsigned depth) const;
  /// The rows that `child` gets from this shard.
  [[nodiscard]] OwnerFilter filter_of(std::uint32_t child) const;
  /// Background work should take no further step.
  [[nodiscard]] bool gated() const { return gate_ == Gate::closed || is_handing_over(); }
  /// The child may still be sent rows and the state row.
  [[nodiscard]] bool is_handing_over() const { return phase_ == SplitPhase::cutover; }
  /// Whether these holds prevent the next split.
  [[nodiscard]] bool moves(const Claims& claims) const;

  /// Fails with no_leader if the caller assumes another depth. Failure::moved is set if it can
  /// learn of a split.
  [[nodiscard]] std::optional<Failure> check(const CallHandle& call) const;
  /// These also fail if the gate refuses the holds.
  [[nodiscard]] std::optional<Failure> check(const CallHandle& call, const Claims& claims) const;
  [[nodiscard]] std::optional<Failure> check(const CallHandle& call, const ReadSet& reads) const;

  /// Takes effect at once, but is not revealed before publish().
  void set_depth(unsigned depth);
  /// The depth is committed.
  void publish();
  void set_gate(Gate gate) { gate_ = gate; }
  void set_phase(SplitPhase phase) { phase_ = phase; }

 private:
  [[nodiscard]] KeyLayout layout_after(std::uint32_t child) const;
  [[nodiscard]] bool has_split() const;

  KeyLayout& layout_;
  std::uint32_t shard_;
  unsigned depth_ = 0;
  bool published_ = false;
  SplitPhase phase_ = SplitPhase::idle;
  Gate gate_ = Gate::open;
  OwnerFilter owned_;
  OwnerFilter staying_;  // after the next split
};

/// The failure of a request that must wait for a split. Callers retry it.
Failure shard_splitting();

}  // namespace ouro::strong
