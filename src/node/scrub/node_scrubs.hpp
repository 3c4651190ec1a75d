// The two scrubs of a node: of its table files, and between its replicas and those of others.
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "kv/repair/replica_scrub.hpp"
#include "node/scrub/disk_scrub.hpp"
#include "node/scrub/scrub.hpp"
#include "node/storage.hpp"

#include <string>
#include <utility>
#include <vector>

namespace ouro::node {

/// For use on the control loop. Borrows its parts.
class NodeScrubs {
 public:
  struct Parts {
    Loop& loop;
    const Storage& storage;
    const cluster::Metadata& metadata;
    std::vector<kv::ReplicaScrub::Home> homes;
    DiskScrub::Turn turn;
  };
  NodeScrubs(const Parts& parts, const NodeConfig& config);

  /// Serves the documents of GET /v1/scrub and of its commands.
  void provide(api::NodeDocuments& documents);
  void start();
  void add(DiskScrub::Source database) { files_.add(std::move(database)); }
  /// Applies the rate and the period.
  void change(const NodeConfig& config);
  Task<void> close();

 private:
  /// An empty `action` only reports, and an empty `kind` means both.
  Task<std::string> control(std::string action, std::string kind);

  Loop& loop_;
  DiskScrub files_;
  kv::ReplicaScrub arcs_;
  Scrub disk_;
  Scrub replicas_;
};

}  // namespace ouro::node
