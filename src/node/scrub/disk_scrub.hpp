// Reads a node's table files, so that corruption is found while other replicas have the data.
#pragma once

#include "base/lane.hpp"
#include "engine/db.hpp"
#include "kv/repair/scrub_target.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {

/// Paces Db::scrub() over one database after another. Corruption is logged, and the database marks
/// the file for repair. For use on one loop. Borrows its parts.
class DiskScrub final : public kv::ScrubTarget {
 public:
  struct Source {
    std::string name;  ///< For the log.
    engine::Db& db;
  };

  /// Completes when so many bytes may be read: clients go first (kv/flow/governor.hpp).
  using Turn = std::function<Task<void>(std::size_t bytes)>;

  struct Parts {
    std::vector<Source> sources;  ///< In the same order in every run.
    Lane& lane;
    Turn turn;
    std::size_t bytes_per_second = 0;  ///< At most; 0: never.
  };
  explicit DiskScrub(Parts parts) : parts_(std::move(parts)) {}

  void add(Source source) { parts_.sources.push_back(std::move(source)); }
  /// From the next piece on.
  void set_rate(std::size_t bytes_per_second) { parts_.bytes_per_second = bytes_per_second; }

  bool enabled() const override { return parts_.bytes_per_second > 0; }
  bool is_damaged() const override;
  Task<kv::ScrubPiece> advance(kv::ScrubPosition position, bool manual) override;
  void suspend() override;

 private:
  Parts parts_;
};

}  // namespace ouro::node
