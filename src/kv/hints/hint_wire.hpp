// What nodes say to each other about hints, as values and as bytes.
//
// Own coding, described in docs/formats.md ("Hint messages"): rows travel as they lie in the table.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "cluster/state/arc_bitmap.hpp"
#include "kv/hints/hint.hpp"
#include "runtime/message.hpp"
#include "runtime/message_kinds.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {

/// Is a message of this kind a request about hints?
bool is_hint_request(std::uint16_t kind);

/// "Keep this for its target." Every request carries the epoch at which its operation started.
struct KeepOrder {
  Epoch epoch = 0;
  Hint hint;
};

/// A row as it lies in the table.
struct HintRow {
  std::string key;
  SharedBytes value;
};

/// "These were kept for you, or are yours now."
struct DeliverOrder {
  Epoch epoch = 0;
  std::vector<HintRow> rows;
};

/// What became of each row, in order.
using Deliveries = std::vector<Status>;

/// What an operator asks of all members, and what who keeps hints tells their target.
struct HintControl {
  enum class Verb : std::uint8_t {
    pause = 1,
    resume = 2,
    sync = 3,
    dropped = 4,  ///< "Some that were for you are gone: do not wait for them."
  };
  Verb verb = Verb::pause;
  NodeId target{};  ///< NodeId{0}: all.
};

/// Asks a holder to pass on all writes that it has of some arcs. Needs Feature::arc_holders.
struct ArcSyncOrder {
  Epoch epoch = 0;  ///< The holders must be those of this epoch.
  cluster::ArcBitmap arcs{};
  NodeId replica{};  ///< Only the buckets of which this node is a replica count. NodeId{}: all.
  bool to_all_owners = false;  ///< Otherwise only `replica` must get the writes.
};

/// The arcs of an ArcSyncOrder that are not done.
struct PendingArcs {
  cluster::ArcBitmap arcs{};
  std::string reason{};  ///< For one of them.

  void add(const cluster::ArcBitmap& more, const std::string& why) {
    if (arcs.empty() && !more.empty()) reason = why;
    arcs.insert(more);
  }
};

Message encode(const ArcSyncOrder& order);
Message encode_arc_sync_reply(const Result<PendingArcs>& pending);
Message encode(const KeepOrder& order);
Message encode(const DeliverOrder& order);
Message encode(const HintControl& order);
Message encode_hint_reply(HintKind kind, const Status& status);
Message encode_deliver_reply(const Deliveries& deliveries);

/// Errors: corruption for what does not decode; for replies also the error that the peer answered.
Result<KeepOrder> decode_keep(const Message& message);
Result<DeliverOrder> decode_deliver(const Message& message);
Result<HintControl> decode_hint_control(const Message& message);
Result<ArcSyncOrder> decode_arc_sync(const Message& message);
Result<PendingArcs> decode_arc_sync_reply(const Message& message);
Status decode_hint_reply(HintKind kind, const Message& message);
Result<Deliveries> decode_deliver_reply(const Message& message, std::size_t rows);

}  // namespace ouro::kv
