// The operations that a replica applies to single keys, and their results.
#pragma once

#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/model/archived_request.hpp"
#include "kv/model/merge.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/model/time_estimate.hpp"
#include "kv/replica/fence.hpp"
#include "kv/storage/local_reader.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {

struct TypedResult;
struct TypedWrite;

/// What bucket and request ask of a write that must be decided where its key is at home.
struct LocalTerms {
  engine::Durability durability = engine::Durability::disk;
  cluster::Conflicts conflicts = cluster::Conflicts::siblings;
  cluster::BucketType type = cluster::BucketType::value;
  bool require_context = false;               ///< If the key has a value.
  bool keep_ttl = false;                      ///< As WriteTerms::keep_ttl.
  std::size_t siblings_max = 64;              ///< Values that the key may have after the write.
  std::uint64_t ttl_seconds = 0;              ///< From the time of the write; 0: for ever.
  std::optional<WallTime> restored_expiry{};  ///< As WriteTerms::restored_expiry.
  bool over_quota = false;                    ///< The key must not grow.
};

/// What became of a local write.
struct Coordinated {
  Frame frame;                ///< For the other replicas (R5).
  DotSet context;             ///< For the client (R8).
  Dot dot;                    ///< The first, if the write has several; the frame names all.
  bool existed = false;       ///< A reader would have been shown a value before.
  std::size_t siblings = 0;   ///< Values that a reader is shown after it.
  SharedBytes record_head{};  ///< As AddressedFrame::record_head.
  std::shared_ptr<const TypedResult> typed{};  ///< If LocalWrite::typed was set.
};

/// Why a write failed with ErrorCode::timeout, if its deadline on this node was not the reason.
struct Lateness {
  bool overdue = false;  ///< LocalWrite::not_after has passed.
  WallTime birth = 0;    ///< Not 0: the result of reject_birth().
};

/// A client's write as its coordinator carries it out: a value, or none to delete. A delete that
/// has an idempotency key is a value that is `removed`.
struct LocalWrite {
  ArcId arc;
  std::string data_key;
  std::optional<Sibling> value;  ///< Without dot, stamp and expiry: they are given here.
  std::optional<DotSet> context;
  Epoch epoch = never_stale;  ///< At which the operation started.
  /// If its turn comes later, or what the key has is known only then, it is not begun: error
  /// timeout.
  Instant deadline = Instant::max();
  LocalTerms terms{};
  /// What time it was when that was last looked at. Nothing: what this node's clock says.
  std::optional<TimeSpan> time{};
  /// No other replica is left to ask: carried out even if its stamp is far ahead of the clock.
  bool last_resort = false;
  /// False if no other node needs the write. Coordinated::frame is then left empty.
  bool replicated = true;
  /// Of a key of which this node is no replica (R11): what others hold of it. Nothing is then
  /// stored here.
  std::optional<LocalObject> elsewhere{};
  /// Without `context`: what other replicas have seen. It is replaced like what is live here.
  DotSet also_replaces{};
  /// Of a restore: more siblings for `value`, oldest first, with their expiry. Each gets a dot.
  std::vector<Sibling> newer_values{};
  /// Of a document or a counter. `value` is then the request, and is not stored.
  std::shared_ptr<const TypedWrite> typed{};
  WallTime not_after = 0;  ///< As WriteOrder::not_after. Needs `time`.
  /// Taken before the lookup of a keyed write, so that a pause after it cannot make the write
  /// newer.
  Stamp begun{};
  Lateness lateness{};  ///< Set when the write is rejected, for WriteProgress.
  /// What another replica has archived under the idempotency key; usually null.
  std::shared_ptr<const ArchivedRequest> archived{};
};

/// A frame from another replica, and where it belongs.
struct AddressedFrame {
  ArcId arc;
  std::string data_key;
  Frame frame;
  Epoch epoch = never_stale;  ///< At which the frame's operation started.
  /// When its sender gives up waiting and keeps it as a hint: begun later it would be work twice.
  Instant deadline = Instant::max();
  bool late = false;  ///< It was kept as a hint: what it changes is repaired.
  /// The frame announces this write, which has no context and must replace all earlier ones.
  std::optional<Dot> unconditional{};
  /// encode_record_head() of `frame.live` without a rest, or empty. If the merge leaves exactly
  /// these values, it is stored as it came.
  SharedBytes record_head{};
  /// What a comparison of archives has found; usually null. Borrowed until the frame has ended.
  const std::vector<RepeatedAdd>* repeated = nullptr;
};

/// What became of a frame.
struct FrameResult {
  Status status;
  /// Not empty if this replica has a value that AddressedFrame::unconditional has missed: all that
  /// it has seen of the key.
  DotSet context{};
};

/// Progress of one write of a group. A write is reported once, when it has ended, or twice: first
/// when it is queued for the disk and its frame may already be sent (R5), then when it has ended.
struct WriteProgress {
  std::size_t index = 0;                     ///< In the group.
  std::optional<Coordinated> coordinated{};  ///< In the first report, unless the write failed.
  std::optional<Status> status{};            ///< In the last report.
  bool announced = false;                    ///< This is the second of two reports.
  Lateness lateness{};
};
using ProgressHandler = std::move_only_function<void(std::vector<WriteProgress>)>;
/// Gets the results of a group of frames, in their order.
using FramesHandler = std::move_only_function<void(std::vector<FrameResult>)>;

}  // namespace ouro::kv
