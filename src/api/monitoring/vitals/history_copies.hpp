// Replicates each node's metrics history in memory, so that it outlives the node's process.
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "api/monitoring/vitals/history.hpp"
#include "base/node_id.hpp"
#include "cluster/state/view.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace ouro::api {

/// Copies the history of the two members that follow this node by id, and after a start restores
/// this node's own from the two that precede it. Lives on the loop of `documents`, and
/// borrows its parts.
class HistoryCopies {
 public:
  /// How often to refresh(). A crash loses the history of this long, or more on a slow link.
  static constexpr Duration interval = std::chrono::seconds(2);
  static constexpr std::size_t holders = 2;
  /// Includes the copies of nodes that have left. The one that ends first is dropped.
  static constexpr std::size_t copies_max = 4;

  struct Parts {
    NodeDocuments& documents;
    const cluster::Metadata& metadata;
    Loop& loop;
    const Worker& worker;  ///< Runs refresh(). Closing it cancels a fetch.
    NodeId self;
    History& own;
  };
  /// Provides the documents "history" and "history-copy".
  explicit HistoryCopies(Parts parts);

  /// Fetches what is new. Returns at once while an earlier call is running.
  Task<void> refresh();

 private:
  struct Copy {
    History history;
    bool current = false;  ///< The node responded to the last request.
  };

  Task<std::string> history_document(DocumentRequest request) const;
  Task<std::string> copy_document(DocumentRequest request) const;
  /// The history of `subject` after the second `since`, as `holder` has it; 0 asks for all of it.
  Task<std::optional<HistoryRows>> fetch(NodeId holder, std::string subject,
                                         std::uint64_t since) const;
  Task<void> update_copy(const cluster::Node& node);
  void drop_excess_copies();

  Parts parts_;
  std::map<std::string, Copy> copies_;  // by node name
  std::set<NodeId> restored_from_;
  bool refreshing_ = false;
};

}  // namespace ouro::api
