// What does this node have in each arc, and what is asked of it there?
#pragma once

#include "base/lane.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/flow/arc_load.hpp"
#include "kv/hints/hint_places.hpp"
#include "kv/storage/arc_sizes.hpp"
#include "runtime/task.hpp"
#include "runtime/world.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

struct ArcFigures {
  /// Of this node's replica.
  struct Replica {
    double reads = 0, writes = 0;  ///< A second.
    std::uint64_t bytes = 0;
  };
  std::map<ring::Arc, Replica> arcs;  ///< In which there is anything.
  bool measured = false;              ///< Whether the bytes are known.
  HintsByArc hints;                   ///< Kept here.
  bool measuring = false;             ///< Newer bytes are being measured.
  std::string largest_arc_bucket;     ///< See ArcMeasurement.
  std::uint64_t table_bytes = 0;      ///< On disk, with garbage, indexes and hints.
};

/// Puts them together from all event loops, and the disk. Borrows its parts. For any loop.
class ArcSurvey {
 public:
  struct Load {
    Loop* loop;
    const ArcLoad* load;
  };
  struct Parts {
    std::vector<Load> loads;
    engine::Db& db;
    Lane& lane;
    Loop& loop;  ///< Where `sizes` are at home.
    ArcSizes& sizes;
    const cluster::Metadata& metadata;
  };
  explicit ArcSurvey(Parts parts) : parts_(std::move(parts)) {}

  /// Bytes are those measured last; hints are counted now.
  Task<ArcFigures> look() const;

 private:
  Parts parts_;
};

}  // namespace ouro::kv
