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
struct SlowRequest;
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
  kv::Hints& hints;
  kv::RepairDesk& repair;  ///< Of the whole cluster.
  kv::Forensics& forensics;
  /// By which clients may call this node (Host), besides its address; "*": any.
  std::vector<std::string> names{};
  std::function<HealthSigns()> signs;  ///< How the node is. Must not wait.
  const NodeDocuments& documents;
  Observatory& observatory;
  Loop& loop;  ///< The handler's own.
  Tracer& tracer;
  HttpCounts& counts;
  /// Hears of every answer about data that is late or that a node is to blame for. Must not wait.
  std::function<void(const kv::SlowRequest&)> trouble;
  kv::Together& together;
  /// Requested on the handler's loop when the node drains. Routes that may wait long end on it.
  std::stop_token shutdown{};
  kv::BackupSource& backup;
  strong::Service& strong;
  strong::Admin& strong_admin;
  std::function<TimeState()> time_state;  ///< Of `clock`.
  kv::EagerReader& reader;
  RequestRecorder& recorder;
  kv::Querier& querier;
  Meter& meter;
  Lane& lane;                                 ///< For large bodies.
  std::shared_ptr<ReadBudget> read_budget{};  ///< Set by the handler.
  const kv::WriteGuard& former_keys;
  /// A bucket that CreateTable creates gets aws_settings=record.
  bool record_aws_settings = false;

  /// This node's opinion.
  bool reachable(NodeId node) const { return node == self || peers.reachable(node); }
};

/// Whether so many bytes of JSON would occupy the loop for too long, and belong on Services::lane.
constexpr bool needs_lane(std::size_t bytes) { return bytes > (std::size_t{256} << 10); }

}  // namespace ouro::api
