// How much lies in each arc?
//
// Nobody counts while writing. A node reads the beginning of each arc that it has and goes by how
// far it came: tokens are hashes, so keys lie evenly. Small arcs are read whole, and exact.
#pragma once

#include "base/lane.hpp"
#include "base/node_id.hpp"
#include "base/result.hpp"
#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/clock.hpp"
#include "runtime/message.hpp"
#include "runtime/message_kinds.hpp"
#include "runtime/nursery.hpp"
#include "runtime/semaphore.hpp"
#include "runtime/task.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace ouro {
template <class Message>
class Inbox;
}

namespace ouro::kv {

/// Bytes of keys and records in one replica.
using SizeByArc = std::map<ArcId, std::uint64_t>;

/// The beginning of one arc, or all of it.
struct ArcSample {
  SizeByArc bytes;
  SizeByArc keys;
  std::size_t tokens = 0;
  double covered = 1;  ///< The share of the arc's token range that was read.
};

/// Reads about `sample` bytes of the arc, and more if its values are large. Blocking.
Result<ArcSample> sample_arc(engine::Db& db, const cluster::View& view, ring::Arc arc,
                             std::size_t sample);

/// What one node contributes to a plan's estimate.
struct SizeReport {
  SizeByArc bytes;
  SizeByArc keys;              ///< Empty in the reply of feature level 1.
  cluster::TransferRate rate;  ///< 0 in the reply of feature level 1.
  std::optional<cluster::ReceiverProgress> progress = {};  ///< From feature level 4.
  bool measured = true;  ///< False: the node has no sizes yet. Sent only with `progress`.
};

/// The `bytes` and `keys` of whole arcs. One sample may hold only a single large value, so the
/// partly read arcs that have the same families share one estimate of their density.
SizeReport extrapolate(const std::vector<ArcSample>& samples);

Message encode_sizes_request();
Message encode(const SizeByArc& sizes);
/// Asks for a whole SizeReport. Older releases ignore that and reply with sizes alone. `fresh`:
/// the node measures again unless it just has. `with_progress` needs Feature::range_streams.
Message encode_report_request(bool fresh, bool with_progress = false);
Message encode(const SizeReport& report);
/// Accepts all forms of the reply.
Result<SizeReport> decode_report(const Message& message);

/// Measures this node's arcs when asked, and remembers the answer for half a minute. For use on one
/// loop. Borrows its parts.
class ArcSizes {
 public:
  struct Parts {
    engine::Db& db;
    Lane& lane;
    Loop& loop;
    const cluster::Metadata& metadata;
    NodeId self;
  };
  explicit ArcSizes(Parts parts);
  Task<void> close();

  static bool takes(std::uint16_t kind) {
    return kind == static_cast<std::uint16_t>(SizesKind::sizes);
  }
  Task<Message> answer(Message request = {});
  void set_rate(cluster::TransferRate rate) { known_.rate = rate; }
  /// The source of this node's `progress`. The owner supplies its samples.
  cluster::TransferMeter& meter() { return meter_; }

  /// What was measured last; nothing before the first time. Does not wait: what is old is measured
  /// anew for whoever asks next.
  std::optional<SizeByArc> latest();

  /// Sizes, key counts and rates of all nodes that answer before the deadline; of each arc the
  /// largest replica. `fresh` as in encode_report_request().
  Task<cluster::PlanKnowledge> of_cluster(Instant deadline, bool fresh);

 private:
  using Reports = Inbox<std::pair<NodeId, SizeReport>>;
  /// Further requests get the previous measurement at once.
  static constexpr std::size_t waiters_max = 64;

  Task<SizeReport> own(bool fresh, bool with_progress);
  void renew_if_older(Duration age);
  Task<void> renew(LoopSemaphore::Permit permit);
  Task<void> ask(NodeId node, bool fresh, Instant deadline, std::shared_ptr<Reports> answers);

  Parts parts_;
  SizeReport known_;
  cluster::TransferMeter meter_;
  std::uint32_t arc_count_ = 0;  // of which they are
  Instant measured_{};
  LoopSemaphore renewing_{1, waiters_max};  // held during a measurement
  Nursery nursery_;                         // last: what runs in it refers to all of the above
};

}  // namespace ouro::kv
