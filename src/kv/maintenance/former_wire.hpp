// The messages about a bucket's former generation.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "cluster/state/arc_bitmap.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/wire/rpc.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::kv {

/// Asks an owner to coordinate a write, which anti-entropy then spreads.
struct FormerEdit {
  static const Rpc<FormerEdit, void> rpc;
  Epoch epoch = 0;
  std::string data_key{};
  DotSet removed{};  ///< The values to remove. If it is empty, a tombstone is written.
  /// A hash of the idempotency key, so that a retry does not renew the tombstone. 0: none.
  std::uint64_t request = 0;
};

/// Asks for the keys that a node stores in [start, end). An empty `end` is no bound.
struct FormerList {
  static const Rpc<FormerList, struct FormerNames> rpc;
  static constexpr std::size_t keys_max = 4096;

  std::string bucket{};
  std::uint64_t generation = 0;
  std::string start{};
  std::string end{};
  std::uint64_t limit = keys_max;
};

/// The arcs that a node has synced in its latest pass of the barrier.
struct SyncedArcs {
  std::uint64_t generation = 0;  ///< All buckets up to this one were configured before the pass.
  std::uint32_t arc_count = 0;
  cluster::ArcBitmap arcs{};
};

struct FormerNames {
  std::uint64_t synced = 0;         ///< FormerProgress::synced.
  bool more = false;                ///< Further keys did not fit.
  std::vector<std::string> keys{};  ///< Without tombstones and expired keys.
  SyncedArcs pass{};
};

}  // namespace ouro::kv
