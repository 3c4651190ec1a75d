// The way from any event loop of a node, and from other nodes, to the hints that it keeps.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/hints/hint_reader.hpp"
#include "kv/hints/hint_receiver.hpp"
#include "kv/hints/hint_sender.hpp"
#include "kv/hints/hint_store.hpp"
#include "kv/hints/hints.hpp"
#include "kv/replica/lag.hpp"
#include "kv/replica/part.hpp"
#include "runtime/message.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

/// As seen from one loop; for use on that loop only. Borrows its parts.
class HintService final : public Hints {
 public:
  struct Shard {
    Loop* loop;
    HintStore* store;
    HintSender* sender;
    /// Waits until anti-entropy finds that the peer lacks nothing, or the deadline. Call on `loop`.
    std::function<Task<Lacking>(NodeId peer, Instant deadline, std::stop_token stop,
                                cluster::ArcBitmap only)>
        wait_for_level;
    /// Whether that loop has arcs to hand over. Call on `loop`.
    std::function<Task<bool>()> has_left_arcs;
  };
  struct Parts {
    /// `shards[i]` has the targets with id % shards.size() == i.
    std::vector<Shard> shards;
    HintReader& reader;
    HintReceiver& receiver;
    const cluster::Metadata& metadata;
    Loop& loop;
    Nursery& nursery;
    NodeId self{};
    std::stop_token shutdown{};  ///< Ends sync(), also on behalf of a peer. Requested on `loop`.
  };
  explicit HintService(Parts parts) : parts_(std::move(parts)) {}

  /// HintStore::keep() of mergeable(hint), wherever the target's store is. Error denied: this node
  /// is about to leave, has no part in the ring yet, or is not assigned to the arc (R20).
  Task<Status> keep(Hint hint);
  HintReader& reader() { return parts_.reader; }

  Task<HintReport> report() override;
  Task<Status> pause(std::optional<NodeId> target, bool paused, Instant deadline) override;
  Task<Status> sync(NodeId target, SyncMode mode, Instant deadline) override;
  Task<Status> sync_owners(cluster::ArcBitmap arcs, NodeId without, Epoch epoch,
                           Instant deadline) override;
  /// As sync(), but only for what this node has or keeps.
  Task<Status> bring_level(NodeId target, Instant deadline);

  /// Error busy if this node has data or hints of an arc that it is not assigned to in `view`.
  Task<Status> check_settled(std::shared_ptr<const cluster::View> view);
  const Parts& parts() const { return parts_; }

  /// To a hint request of another node.
  Task<Message> answer(Message request, Instant deadline);

 private:
  Task<Status> keep_for(KeepOrder order, Instant deadline);
  Task<Status> carry_out(HintControl order, Instant deadline);
  Task<Status> everywhere(HintControl order, std::set<NodeId> nodes, Instant deadline);
  Status check_may_keep(const HintKey& key, const std::string& data_key) const;
  const Shard& shard_of(NodeId target) const;

  Parts parts_;
};

/// The per-loop dependencies of code that stores or reads hints. All outlive their users.
struct HintCollaborators : Collaborators {
  HintService& hints;
};

}  // namespace ouro::kv
