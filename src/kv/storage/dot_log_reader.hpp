// Reads the dot log of an arc: its per-dot rows together with the dot journal.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/storage_key.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::kv {

/// Reads one state of the database, which it borrows. All reads block. The journal is read at most
/// once, and only if a requested dot has no row of its own.
class DotLogReader {
 public:
  /// Receives a dot and its data key, which is empty if the key is in another part of a split arc.
  /// Returns false to stop.
  using Visitor = std::function<bool(const Dot&, std::string_view data_key)>;

  /// Without a snapshot, reads the current state.
  DotLogReader(engine::Db& db, ArcId arc, std::shared_ptr<const engine::Snapshot> snapshot = {});

  /// Visits the logged dots of `interval`, each once and in order.
  Status read(const Interval& interval, const Visitor& visit);
  /// The same for the whole log.
  Status read_all(const Visitor& visit);

 private:
  Status read_range(Dot first, Dot end, const Visitor& visit);
  Result<bool> read_journaled(Dot first, Dot end, const Visitor& visit);

  engine::Db& db_;
  ArcId arc_;
  std::shared_ptr<const engine::Snapshot> snapshot_;
  std::optional<std::map<Dot, std::string>> journaled_;
};

}  // namespace ouro::kv
