// The counters of which this node has missed idempotency records (has_record_gap()).
//
// Each has a row in the table `clocks` until kv/archive/archive_comparer.hpp has asked all other
// replicas about it.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "engine/db.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

namespace ouro::kv {

struct ArchiveGap {
  std::string data_key{};
  std::uint64_t version = 0;    ///< Changes with each further gap of the key.
  std::set<NodeId> compared{};  ///< The replicas that were asked since. Not stored.
};

/// One for a node. Thread-safe.
class ArchiveGaps {
 public:
  static constexpr std::size_t keys_max = 16'384;

  Status load(engine::Db& db);
  /// Adds the key's row to `batch`, unless there are keys_max other keys.
  void add(const std::string& data_key, engine::Batch& batch);
  /// The gap with the least data key above `after`.
  std::optional<ArchiveGap> next(const std::string& after) const;
  /// Whether there is a gap at this ArchiveRowKey::position.
  bool has_position(std::uint16_t position) const;

  /// Whether three quarters of keys_max are taken.
  bool is_nearly_full() const;

  // These do nothing if the key has had a further gap since next().
  void update(const ArchiveGap& gap);
  Status remove(engine::Db& db, const ArchiveGap& gap);

 private:
  struct Progress {
    std::uint64_t version = 0;
    std::set<NodeId> compared{};
  };

  mutable std::mutex mutex_;
  std::map<std::string, Progress> keys_;
};

}  // namespace ouro::kv
