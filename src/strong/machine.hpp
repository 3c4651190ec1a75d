// The interface between the host of a shard's Raft group and the state machine on its leader.
//
// A shard is an ordered map of rows. Only the leader evaluates requests; the log carries the row
// changes, which every replica writes without interpreting them.
#pragma once

#include "base/file_system.hpp"
#include "base/lane.hpp"
#include "base/result.hpp"
#include "base/shared_bytes.hpp"
#include "cluster/state/indexes.hpp"
#include "cluster/state/restore_locks.hpp"
#include "cluster/state/strong_bucket.hpp"
#include "engine/db.hpp"
#include "runtime/clock.hpp"
#include "runtime/steps.hpp"
#include "strong/report.hpp"
#include "strong/split_stage.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cluster {
struct BucketProperties;
struct TableSet;
}  // namespace ouro::cluster

namespace ouro::strong {

using cluster::Era;

struct LeaderBudget;

/// Counts the calls of Leadership::write() in one term, from 1.
using Ticket = std::uint64_t;

/// Of the changes in one write(), counting 16 bytes extra for each.
constexpr std::size_t write_size_max = std::size_t{10} << 20;
/// Of a request to a leader, and of its response apart from old values.
constexpr std::size_t call_size_max = std::size_t{16} << 20;

struct RowChange {
  std::string key;                   ///< 1 byte to 32 KiB.
  std::optional<SharedBytes> value;  ///< Nothing removes the row.
};

/// The applied rows of a shard. Thread-safe. What a read returns after the machine was stopped is
/// meaningless, also through a snapshot. Snapshots may outlive this object; iterators may not.
class Rows {
 public:
  virtual ~Rows() = default;

  /// As engine::Db::get(). On an event loop, use ReadMode::cached.
  virtual Result<std::optional<SharedBytes>> get(std::string_view key,
                                                 engine::ReadOptions options) const = 0;
  /// The same for many keys, which may wait for the disk together. Ignores Lookup::table.
  Status get(std::span<engine::Lookup> lookups, const engine::ReadOptions& options) const {
    return lookups.size() > 1 ? get_group(lookups, options) : Rows::get_group(lookups, options);
  }
  /// As engine::Db::scan(). It may wait for the disk, so use it in an offloaded job only.
  virtual std::unique_ptr<engine::Iterator> scan(engine::Range range,
                                                 engine::ReadOptions options) const = 0;
  /// Contains every write that was reported as applied, and possibly later committed ones.
  virtual std::shared_ptr<const engine::Snapshot> snapshot() const = 0;

 private:
  virtual Status get_group(std::span<engine::Lookup> lookups, engine::ReadOptions options) const {
    const ByteSlice usual = options.body;
    for (engine::Lookup& lookup : lookups) {
      options.body = lookup.body.value_or(usual);
      Result<std::optional<SharedBytes>> row = get(lookup.key, options);
      if (!row) return row.error();
      lookup.value = *std::move(row);
    }
    return {};
  }
};

/// The lookups of `wanted`, with a prefix before each key.
struct PrefixedLookups {
  PrefixedLookups(engine::TableId table, const std::string& prefix,
                  std::span<const engine::Lookup> wanted) {
    keys.reserve(wanted.size());
    lookups.reserve(wanted.size());
    for (const engine::Lookup& each : wanted)
      lookups.push_back({table, keys.emplace_back(prefix).append(each.key), {}, each.body});
  }

  std::vector<std::string> keys;
  std::vector<engine::Lookup> lookups;  ///< They refer to `keys`.
};

/// Constant during a term.
struct TermFacts {
  std::string bucket{};
  Era first_era = 0;
  unsigned shard = 0;
  unsigned shards = 1;  ///< At the creation of the bucket: StrongBucket::first_shards().
  std::uint64_t hash_seed = 0;
  /// With `era`, unique among all leaders that the shard ever has. A recovery may lower it.
  std::uint64_t term = 0;
  Era era = 0;            ///< At least that of every earlier term. A new era begins a new term.
  Era recovered_era = 0;  ///< Of the bucket's last forced recovery; 0 if there was none.
  /// Identifies the origin of Leadership::now(): this node and the boot of its machine. 0: unknown.
  std::uint64_t boot = 0;
  /// At least this much time has passed between the last write of an earlier term and this term.
  Duration since_write{};
};

/// The cluster's wall time. See kv::TimeSpan.
struct WallReading {
  WallTime latest = 0;
  WallTime steady = 0;  ///< 0: there is none yet.
  WallTime commit = 0;  ///< See kv::commit_time().
};

/// Receives the response to a request. Errors that mean "certainly not applied": not_leader (the
/// router then tries again elsewhere), unreachable, busy, not_found. All others leave it open.
using Respond = std::move_only_function<void(Result<SharedBytes>)>;

/// One term of a shard's leader, as its machine sees it. For the shard's loop only. No callback
/// runs inside the call that registered it, or after ShardMachine::stop().
class Leadership {
 public:
  virtual ~Leadership() = default;

  virtual const TermFacts& facts() const = 0;
  /// The current properties. The reference is valid until control returns to the host.
  virtual const cluster::BucketProperties& properties() const = 0;
  /// The bucket's shards, including this one. Valid like properties().
  virtual const cluster::StrongBucket& bucket() const = 0;
  /// The bucket's declared indexes. Valid like properties().
  virtual cluster::IndexDefinitions indexes() const = 0;
  /// Of the metadata that those three are from. An earlier leader may have known a later epoch.
  virtual Epoch epoch() const = 0;
  /// The bucket's tables at epoch(); null if it has never had any. Valid like properties().
  virtual const cluster::TableSet* tables() const { return nullptr; }
  /// The recent sizes of this shard's tables and indexes; null until they are measured.
  virtual const GroupSizes* group_sizes() const { return nullptr; }
  /// Whether transactions that add data must be rejected.
  virtual bool is_over_quota() const { return false; }
  /// The locks that the leader enforces. Valid like properties().
  virtual cluster::RestoreLocks restore_locks() const { return {}; }
  /// Monotonic.
  virtual Instant now() const = 0;
  /// For how long the shard has had a leader with a majority since the last write of an earlier
  /// term. It never decreases, and never exceeds the time that has passed since that write.
  virtual Duration served() const = 0;
  virtual WallReading wall() const = 0;
  virtual std::shared_ptr<const Rows> rows() const = 0;
  /// Shared by all leaders on this loop. Not null.
  virtual std::shared_ptr<LeaderBudget> budget() const = 0;

  /// Logs `changes` atomically, after all earlier ones. They are never refused, and are lost only
  /// together with the term. The caller bounds the bytes that are written and not yet applied.
  virtual Ticket write(std::vector<RowChange> changes) = 0;
  /// The last ticket that was given to Raft. If the term ends, later ones are certainly lost.
  virtual Ticket proposed() const = 0;
  /// Whether to admit more client writes. Error busy: the engine is behind. Error no_space: the
  /// disk is nearly full, so only deletes and housekeeping should be written.
  virtual Status writable() const = 0;
  /// Whether disks are full, and the reachable voters with room are no majority.
  virtual bool is_out_of_space() const { return false; }
  /// The bytes to which a lack of disk space limits the change log. See cluster::limit_logs().
  virtual std::uint64_t log_limit() const { return UINT64_MAX; }
  /// Whether this replica, or a majority without it, can log and apply rows of `bytes`, with room
  /// left on the disk for deletes.
  virtual bool has_room_for(std::size_t bytes) const = 0;
  /// Calls `done` once a ReadIndex that began after this call has succeeded. Calls are batched by
  /// the host and completed in order. This does not wait for any write to commit.
  virtual void confirm(std::move_only_function<void()> done) = 0;

  /// Runs `job` on a lane that may wait for the disk, then `done` on this loop. The job may outlive
  /// the machine, so it must own what it uses.
  virtual void offload(Job job, std::move_only_function<void()> done) = 0;
  /// The same with run_steps().
  virtual void offload_steps(SteppedJob job, Instant deadline, StepsDone done) = 0;
  /// Router::call() to a shard of the same bucket.
  virtual void send(unsigned shard, SharedBytes request, Instant deadline, Respond done) = 0;
  /// Asks the metadata for a new era, because the counter of this one is nearly used up. May be
  /// called repeatedly. The term ends once there is one.
  virtual void request_era() = 0;

  /// Calls `done` once the background rate allows `bytes` more to be moved.
  virtual void pace(std::size_t bytes, std::move_only_function<void()> done) = 0;
  /// Whether this shard may copy rows to its child, which one shard per loop may. It keeps the
  /// slot until it releases it or the term ends.
  virtual bool acquire_copy_slot() = 0;
  virtual void release_copy_slot() = 0;
  /// Tells the metadata that the split to `depth` is complete. Call it on every tick until
  /// bucket() shows that depth; the host limits the rate.
  virtual void report_split(unsigned depth) = 0;
};

/// Only the latency of clients' transactions tells how busy a leader is. Other requests may wait by
/// design, or are background work themselves.
enum class RequestClass : std::uint8_t { read, write, other };

/// The state machine of one term. It is created once all earlier terms are applied, and destroyed
/// after stop(). The host calls it on the shard's loop, never from inside a Leadership method.
class ShardMachine {
 public:
  virtual ~ShardMachine() = default;

  /// `respond` may be called at once or later, at most once. A request without a response by its
  /// deadline, or by the end of stop(), has an unknown outcome.
  virtual RequestClass serve(SharedBytes request, Instant deadline, Respond respond) = 0;
  /// All writes up to `ticket` are on a majority's disks.
  virtual void committed(Ticket ticket) = 0;
  /// All writes up to `ticket` are visible through Rows. Follows committed().
  virtual void applied(Ticket ticket) = 0;
  /// Every 50 ms.
  virtual void tick() = 0;
  /// The leadership is about to be handed over: logs what the successor should know.
  virtual void checkpoint() = 0;
  /// The term is over. Writes from here on are ignored; responses are still delivered.
  virtual void stop() = 0;

  /// The number of prepared transactions, for the shard's status.
  virtual std::uint64_t prepared() const = 0;
  virtual SplitStage split_stage() const { return SplitStage::none; }
  virtual bool is_split_stalled() const { return false; }
  virtual ShardHistory history() const { return {}; }
};

/// Must not return null. Called on any data loop. The leadership outlives the machine. The machine
/// may also be destroyed without stop(), when the node is; it must not call anything then.
using MachineFactory = std::function<std::unique_ptr<ShardMachine>(Leadership&)>;

}  // namespace ouro::strong
