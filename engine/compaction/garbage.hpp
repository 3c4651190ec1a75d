// Finds the entries of a table file that no reader can see any more.
#pragma once

#include "base/result.hpp"
#include "engine/options.hpp"
#include "engine/version/read_state.hpp"

#include <cstdint>

namespace ouro::engine {

/// True if a newer file of `version` has a version of the entry's key that every reader sees.
/// `oldest` is the oldest sequence that can still be read. False if that file cannot be read.
bool is_shadowed(const Version& version, const TableReader& file, const Entry& entry,
                 Sequence oldest);
/// The same for the memtables of `state`.
bool is_in_memtable(const ReadState& state, TableId table, const Entry& entry, Sequence oldest);

struct GarbageEstimate {
  double share = 0;              ///< Of size_with_values(), 0 to 1.
  double share_after_flush = 0;  ///< Including entries that only a memtable shadows.
  std::uint64_t cost = 0;        ///< See Reclaimed::sampling_cost.
};

/// Estimates garbage from evenly spaced blocks. Unlike counting tombstones, this weighs a delete by
/// the size of the value it hides, and it covers overwrites and expiry. Borrows its arguments.
class GarbageSampler {
 public:
  GarbageSampler(const ReadState& state, const TableSpec& spec, Sequence oldest)
      : state_(state), spec_(spec), oldest_(oldest) {}

  Result<GarbageEstimate> estimate(const TableReader& file, std::uint64_t seed) const;

 private:
  GarbageEstimate examine(const TableReader& file, const Block& block,
                          std::uint64_t stored_size) const;
  bool is_dead(const TableReader& file, const Entry& entry) const;
  /// As a share of the entry.
  double saved_by_shrinking(const Entry& entry) const;
  bool hides_older(const TableReader& file, const Entry& entry) const;

  const ReadState& state_;
  const TableSpec& spec_;
  Sequence oldest_;
};

}  // namespace ouro::engine
