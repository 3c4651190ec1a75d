// What a node has on its control loop: metadata, liveness, its part in changes of topology.
#pragma once

#include "base/feature.hpp"
#include "cluster/liveness.hpp"
#include "cluster/metadata_fetcher.hpp"
#include "cluster/relay/relay_world.hpp"
#include "cluster/replicated_metadata.hpp"
#include "cluster/sightings.hpp"
#include "cluster/state/identity.hpp"
#include "cluster/state/level_guard.hpp"
#include "cluster/steward.hpp"
#include "cluster/takeover.hpp"
#include "kv/hints/hint_reader.hpp"
#include "kv/maintenance/index_builder.hpp"
#include "kv/replica/view_fence.hpp"
#include "kv/storage/arc_sizes.hpp"
#include "kv/transfer/mover.hpp"
#include "node/bootstrap/identity_monitor.hpp"
#include "node/config.hpp"
#include "node/peer_key_registry.hpp"
#include "node/storage.hpp"
#include "runtime/nursery.hpp"
#include "runtime/peers.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace ouro::node {

/// Lives on the control loop; fence() and what views metadata() and liveness() give may be used
/// from any thread.
class Control final : private PeerHandler {
 public:
  struct Parts {
    cluster::RelayWorld& world;
    Storage& storage;
    const kv::HintReader& hints;
    const NodeConfig& config;
    cluster::Identity identity;
    std::uint64_t run = 0;
    bool first_run = false;  ///< The directory was empty when this process started.
  };
  /// `failed` is told why the node must end: somebody else took over its identity, it was removed,
  /// or it cannot read the metadata log. On the control loop.
  Control(Parts parts, std::function<void(Error)> failed);
  ~Control();

  /// Opens the metadata log, checks with the other members that this node may run, and takes part
  /// in the log. The first view is there when it returns; a node that joins may have to wait for
  /// it, until `closing`. So does one whose cluster is below feature_level_base.
  Task<Status> begin(const bool& closing);
  /// Once the data loops can answer: fetches and drops arcs, and registers this run.
  void serve(kv::TransferHomes& homes, kv::RebuildGate& gate, kv::IndexBuilder& indexes);
  /// `listener` is called after every change of the metadata from now on.
  void on_change(std::function<void()> listener) { listener_ = std::move(listener); }
  /// `handler` answers the requests of AutopilotMessage from now on.
  void on_autopilot_request(std::function<Task<Message>(Message)> handler) {
    autopilot_ = std::move(handler);
  }
  /// Has the metadata record, in the background, whether all files of this node are encrypted.
  void set_encrypted(bool encrypted);
  /// This run may coordinate writes, and is connected to the others: to all, or to most once
  /// `patience` is over, for some may be down.
  bool is_settled(Instant patience) const;
  /// Before peers are turned away: nobody is to miss a leader when this node has ended.
  Task<void> hand_over();
  Task<void> close();

  const cluster::ReplicatedMetadata& metadata() const { return metadata_; }
  cluster::ReplicatedMetadata& metadata() { return metadata_; }
  const cluster::Liveness& liveness() const { return liveness_; }
  cluster::Liveness& liveness() { return liveness_; }
  const cluster::Sightings& sightings() const { return sightings_; }
  const kv::Mover& mover() const { return *mover_; }
  cluster::Takeover& takeover() { return takeover_; }
  kv::ArcSizes& sizes() { return sizes_; }
  /// Open once this run is registered, or in a cut-off region once a peer has vouched for it.
  const kv::Fence& fence() const { return fence_; }
  const IdentityMonitor& monitor() const { return monitor_; }
  NodeId self() const { return parts_.identity.node; }
  /// The fingerprint of the TLS key for new connections; empty without TLS.
  std::string peer_key() const { return parts_.world.control().peers().own_key(); }
  /// Whether a member of some cluster was turned away lately. Members redial every second or two.
  bool turns_away_members() const {
    return turned_away_at_ &&
           parts_.world.control().clock().now() - *turned_away_at_ < std::chrono::seconds(5);
  }

 private:
  struct Departed {
    PeerAddress address;
    Instant since;
  };

  Task<Message> answer(NodeId from, Message request, Instant deadline) override;
  Task<Message> answer_stranger(const std::string& key, Message request, Instant deadline) override;
  void turned_away(const PeerIdentity& caller) override;
  Message answer_probe(const Message& request);
  Task<Message> answer_part(Message request, Instant deadline);
  void look_who_asks(const cluster::Register& asker);
  Result<std::optional<cluster::State>> founding_state() const;
  IdentityMonitor::Parts monitor_parts();
  Task<Status> wait_for_view(const bool& closing);
  bool awaits_upgrade() const { return level_ < feature_level_base; }
  Task<Status> upgrade(const bool& closing);
  void adopt(const cluster::State& state);
  void adopt_founding(std::uint64_t founding);
  Task<void> announce_founding();
  void member_found(const PeerReport& report);
  void state_changed();
  void remember_looks();
  void sample_transfers();
  void set_addresses();
  Error removed() const;
  Error rejoin(cluster::Rejoin mode, std::vector<PeerAddress> members) const;
  void look_at_own_fate();
  void start_registering();
  Task<void> register_run();
  void start_unregistered();
  Task<void> remember_refusal(std::string why);
  Task<void> commit_meta(engine::Batch batch);
  Task<void> stop(StopReason reason);
  Task<WorkerStep> monitor_peers();
  Task<WorkerStep> report_encryption();
  void take_hearsay(const std::vector<PeerAddress>& members);
  void meet(PeerAddress member);
  bool forget_moved();

  Parts parts_;
  std::function<void(Error)> failed_;
  std::function<void()> listener_;
  std::function<Task<Message>(Message)> autopilot_;
  cluster::ReplicatedMetadata metadata_;
  cluster::Liveness liveness_;
  cluster::MetadataFetcher fetcher_{{metadata_, liveness_, parts_.world.control(), self()}};
  cluster::Sightings sightings_{self()};
  cluster::Steward steward_;
  cluster::Takeover takeover_{metadata_, parts_.world.control(), parts_.identity.node};
  kv::ArcSizes sizes_;
  std::unique_ptr<kv::Mover> mover_;
  kv::ViewFence fence_;
  IdentityMonitor monitor_;
  PeerKeyRegistry keys_{parts_.world, metadata_, parts_.identity.node};
  std::map<NodeId, PeerAddress> present_;  // as the loops were last told
  std::map<NodeId, Departed> departed_;    // removed a moment ago: they still hear of it
  /// Members that others told of and the log here does not name yet: one of them may be the leader
  /// that this node must hear to catch up.
  std::map<NodeId, PeerAddress> hearsay_;
  struct Moved {
    PeerAddress before;  // as the log says
    PeerAddress now;
    Instant since{};
  };
  /// Members that are met elsewhere than the log says. It cannot say it before a majority of its
  /// voters has found each other.
  std::map<NodeId, Moved> moved_;
  FunctionWorker peer_monitor_;
  FunctionWorker encryption_reporter_{"encryption_reporter", parts_.world.control(),
                                      [this] { return report_encryption(); }};
  std::unique_ptr<Timer> registering_;  // between two attempts
  Instant begun_{};
  std::optional<Instant> turned_away_at_;
  bool refused_ = false;       // this run was, or somebody was told that it is none of theirs
  bool checked_ = false;       // the check at the start has passed
  std::uint32_t level_ = 0;    // the feature level of the last state that was adopted
  bool found_leader_ = false;  // at the start
  bool registers_ = false;
  bool encrypted_ = false;
  bool closing_ = false;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

}  // namespace ouro::node
