// Access control of one node, assembled.
#pragma once

#include "cluster/administration.hpp"
#include "runtime/world.hpp"
#include "security/access_control.hpp"
#include "security/access_keeper.hpp"
#include "security/jwks_keeper.hpp"

#include <memory>
#include <string>

namespace ouro::api {
class NodeDocuments;
}

namespace ouro::kv {
class ClusterClock;
}

namespace ouro::node {

class Control;
struct NodeConfig;
struct Storage;

/// Its tasks may be awaited on any loop; they run on `loop`. Borrows its parts.
class NodeAccess {
 public:
  struct Parts {
    World& world;
    Loop& loop;  ///< Data loop 0, with the cluster's clock.
    Control& control;
    cluster::Administration& administration;
    Storage& storage;
    NodeId self{};
    const kv::ClusterClock& time;  ///< The clock of `loop`.
  };
  NodeAccess(Parts parts, const NodeConfig& config);
  ~NodeAccess();

  security::AccessControl& control() { return control_; }
  /// Adds the node document "auth" to those of loop 0.
  void provide(api::NodeDocuments& documents);

  /// Returns once the grants are loaded and the admin token is enrolled, or that has failed once.
  Task<Status> start();
  Task<void> change(const NodeConfig& config);
  /// Stops the background work and writes out the audit log.
  Task<void> close();

 private:
  Task<Status> start_here();
  Task<void> change_here(security::AccessSettings access, security::IdentitySettings identity);
  Task<void> close_here();
  /// Returns false if `timeout` passes first.
  Task<bool> flush_audit(Duration timeout);
  Task<std::string> status(std::string awaited_revision);

  Loop& loop_;
  std::unique_ptr<Lane> audit_lane_;
  security::AccessControl control_;
  security::AccessKeeper keeper_;
  security::IdentitySettings first_identity_;
  security::JwksKeeper jwks_;
};

}  // namespace ouro::node
