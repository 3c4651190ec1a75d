// How much lies in each arc?
//
// Each node measures its own (arc_measurement.hpp), and plans collect the results.
#pragma once

#include "base/lane.hpp"
#include "base/node_id.hpp"
#include "base/result.hpp"
#include "cluster/planning/topology_plan.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/arc_measurement.hpp"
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

namespace ouro::kv {

/// What one node contributes to a plan's estimate.
struct SizeReport {
  SizeByArc bytes;
  SizeByArc keys;
  cluster::TransferRate rate;
  cluster::ReceiverProgress progress = {};
  bool measured = true;  ///< False: the node has no sizes yet.
};

/// Asks for a SizeReport. `fresh`: the node measures again unless it just has.
Message encode_report_request(bool fresh);
Message encode(SizeReport report);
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
  Task<Message> answer(Message request);
  void set_rate(cluster::TransferRate rate) { rate_ = rate; }
  /// The source of this node's `progress`. The owner supplies its samples.
  cluster::TransferMeter& meter() { return meter_; }

  struct Latest {
    std::optional<ArcMeasurement> measurement;  ///< Nothing before the first.
    bool outdated = false;                      ///< A new one is in progress.
  };
  /// Does not wait: what is old is measured anew for whoever asks next.
  Latest latest();

  /// Sizes, key counts and rates of all nodes that answer before the deadline; of each arc the
  /// largest replica. `fresh` as in encode_report_request().
  Task<cluster::PlanKnowledge> of_cluster(Instant deadline, bool fresh);

 private:
  /// Further requests get the previous measurement at once.
  static constexpr std::size_t waiters_max = 64;

  Task<SizeReport> own(bool fresh);
  /// Returns whether the last measurement is older.
  bool renew_if_older(Duration age);
  Task<void> renew(LoopSemaphore::Permit permit);
  Task<Result<SizeReport>> ask(NodeId node, bool fresh, Instant deadline);

  Parts parts_;
  ArcMeasurement known_;
  cluster::TransferRate rate_{};
  cluster::TransferMeter meter_;
  std::uint32_t arc_count_ = 0;  // of which they are
  Instant measured_{};
  LoopSemaphore renewing_{1, waiters_max};  // held during a measurement
  Nursery nursery_;                         // last: what runs in it refers to all of the above
};

}  // namespace ouro::kv
