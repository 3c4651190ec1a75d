// What the routes work with: everything below the API that one of them needs.
#pragma once

#include "api/http/health.hpp"
#include "base/lane.hpp"
#include "base/random.hpp"
#include "cluster/administration.hpp"
#include "cluster/state/view.hpp"
#include "kv/backup/backup_source.hpp"
#include "kv/coordinator.hpp"
#include "kv/coordinator/eager_reader.hpp"
#include "kv/coordinator/together.hpp"
#include "kv/feed/watcher.hpp"
#include "kv/hints/hints.hpp"
#include "kv/model/batcher.hpp"
#include "kv/repair/desk.hpp"
#include "kv/repair/forensics.hpp"
#include "kv/scan/lister.hpp"
#include "runtime/clock.hpp"
#include "runtime/peers.hpp"
#include "runtime/time_state.hpp"
#include "runtime/tracer.hpp"
#include "runtime/world.hpp"

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

namespace ouro::kv {
class Querier;
class WriteGuard;
}  // namespace ouro::kv

namespace ouro::strong {
class Admin;
class Service;
}  // namespace ouro::strong

namespace ouro::api {

/// Why a node does not serve yet, each a sentence; empty once it does. Must not wait.
using Unready = std::function<std::vector<std::string>()>;

class NodeDocuments;
class Observatory;
class HttpCounts;
class Meter;
class RequestRecorder;
struct ReadBudget;
struct Trouble;

/// Of one event loop. All outlive its handler and belong to that loop, or may be used from any
/// thread.
struct Services {
  kv::Coordinator& coordinator;
  kv::Batcher& batcher;
  kv::Lister& lister;
  kv::Watcher& watcher;
  const cluster::Metadata& metadata;
  cluster::Administration& administration;
  const Peers& peers;
  Clock& clock;
  Random& random;  ///< Of request ids and new keys.
  NodeId self{};
  Unready unready;
  kv::Hints* hints = nullptr;
  kv::RepairDesk* repair = nullptr;  ///< Of the whole cluster.
  kv::Forensics* forensics = nullptr;
  /// By which clients may call this node (Host), besides its address; "*": any.
  std::vector<std::string> names{};
  std::function<HealthSigns()> signs{};  ///< How the node is. Must not wait.
  // Null where there is but a handler, in tests:
  const NodeDocuments* documents = nullptr;
  Observatory* observatory = nullptr;
  Loop* loop = nullptr;  ///< The handler's own.
  Tracer* tracer = nullptr;
  HttpCounts* counts = nullptr;
  /// Hears of every answer about data that is late or that a node is to blame for. Must not wait.
  std::function<void(const Trouble&)> trouble{};
  kv::Together* together = nullptr;  ///< Null: writes of a batch go one by one.
  /// Requested on the handler's loop when the node drains. Routes that may wait long end on it.
  std::stop_token shutdown{};
  kv::BackupSource* backup = nullptr;
  strong::Service* strong = nullptr;
  strong::Admin* strong_admin = nullptr;
  std::function<TimeState()> time_state = [] { return TimeState::steady; };  ///< Of `clock`.
  kv::EagerReader* reader = nullptr;    ///< Null: reads go through `coordinator`.
  RequestRecorder* recorder = nullptr;  ///< Null: operations are not recorded.
  kv::Querier* querier = nullptr;       ///< Null: there are no indexes.
  Meter* meter = nullptr;               ///< Null: usage is not counted.
  Lane* lane = nullptr;                 ///< For large bodies. Null: they are processed on the loop.
  std::shared_ptr<ReadBudget> read_budget{};  ///< Set by the handler.
  const kv::WriteGuard* former_keys = nullptr;
  /// A bucket that CreateTable creates gets aws_settings=record.
  bool record_aws_settings = false;

  /// Whether so many bytes of JSON would occupy the loop for too long, and there is a lane.
  bool needs_lane(std::size_t bytes) const {
    return bytes > (std::size_t{256} << 10) && lane != nullptr;
  }
  /// This node's opinion.
  bool reachable(NodeId node) const { return node == self || peers.reachable(node); }
};

}  // namespace ouro::api
