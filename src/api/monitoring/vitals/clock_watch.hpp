// How far are the others' clocks from this node's?
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "base/published.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <string>

namespace ouro::api {

/// By name, those that answered: how far each is ahead, within half of the time that asking took.
using ClockOffsets = std::map<std::string, Duration>;

/// Lives on one data loop of the node. Borrows the documents of that loop.
class ClockWatch {
 public:
  /// How often look() is worth its messages. Clocks drift slowly.
  static constexpr Duration interval = std::chrono::seconds(10);

  /// Provides the document "clock", which is empty: its time is what is asked for.
  explicit ClockWatch(NodeDocuments& documents);

  /// Asks all members, for NodeDocuments::peer_time at most.
  Task<void> look();

  /// Any thread; never null.
  std::shared_ptr<const ClockOffsets> offsets() const { return offsets_.share(); }

 private:
  NodeDocuments& documents_;
  Published<ClockOffsets> offsets_;
};

}  // namespace ouro::api
