// The cluster as a backup or a restore sees it.
#pragma once

#include "backup/conversion_state.hpp"
#include "backup/emptied_destination.hpp"
#include "backup/format/manifest.hpp"
#include "runtime/backup_changes.hpp"
#include "runtime/backup_records.hpp"
#include "runtime/time_state.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::backup {

struct RegionInfo {
  std::string name{};
  unsigned nodes = 0;  ///< That own data.
  unsigned nodes_down = 0;
};

/// A restore that holds locks.
struct RestoreInfo {
  std::uint64_t id = 0;
  std::vector<std::string> buckets{};
};

/// The last restore that took locks, and when.
struct LastRestore {
  std::uint64_t id = 0;
  std::uint64_t epoch = 0;
  WallTime time = 0;
};

/// As many as a cluster accepts in a report.
constexpr std::size_t followed_buckets_max = 1000;

/// What the follower has last reported of a bucket.
struct ReportedBucket {
  std::uint64_t generation = 0;
  WallTime latest = 0;  ///< Its newest restorable time. 0: it waits for a base backup.
};

struct ClusterInfo {
  std::uint64_t id = 0;
  WallTime time = 0;
  std::uint64_t era = 0;                   ///< The highest issued to a strong bucket.
  unsigned nodes = 1;                      ///< That own data, in the first region.
  std::vector<std::string> unreachable{};  ///< Members that are not declared lost.
  std::uint64_t founding = 0;
  TimeState time_state = TimeState::steady;
  unsigned nodes_down = 0;            ///< Of `nodes`.
  std::vector<RegionInfo> regions{};  ///< The first region comes first. Empty: it has none.
  std::vector<RestoreInfo> restores{};
  std::uint64_t epoch = 0;  ///< Of the metadata.
  std::optional<LastRestore> last_restore{};
  /// Such as "eu:3,us:3", for the eventual buckets that have no regions and `default_n`. May be
  /// empty.
  std::string default_regions{};
  unsigned default_n = 0;
  std::vector<std::string> history_buckets{};  ///< Those that set `history`, in order.
  RecordedBackups backups{};
  std::map<std::string, ReportedBucket> followed{};
  bool awaits_follower = false;        ///< Writes are stopped until the follower has saved them.
  bool has_follower = false;           ///< One has reported, and `followed` has all its buckets.
  std::vector<RecordedLoss> losses{};  ///< Oldest first.

  /// False if the two are known to describe different clusters.
  bool may_be(const ClusterInfo& other) const {
    return id == other.id && (founding == other.founding || founding == 0 || other.founding == 0);
  }
  /// Names the cluster's checkpoint and journals.
  std::uint64_t identity() const { return founding != 0 ? founding : id; }
};

struct Caller {
  std::string user{};  ///< Empty without authentication.
  bool may_import_access = false;
};

struct NamePage {
  std::vector<std::string> names{};  ///< A name can recur.
  std::string cursor{};              ///< Empty: this is the last page.
  std::vector<std::string> missed{};
  std::vector<std::string> missed_regions{};
};

struct BucketState {
  BucketInfo info{};
  std::uint64_t size_estimate = 0;  ///< Bytes; known for strong buckets only.
  bool empty = false;               ///< No keys, locks or tables. Known only if it was asked for.
  /// The unreachable holders, if they could acknowledge a write among themselves.
  std::vector<std::string> absent_writers{};
};

struct PageRequest {
  std::string bucket{};
  std::uint64_t generation = 0;
  TokenRange range{};  ///< The whole ring for a strong bucket.
  std::size_t limit = 10'000;
  std::string cursor{};
  bool leased = false;  ///< Include the keys that are attached to leases.
  bool local = false;   ///< One region with a read quorum is enough. Needs a cluster with regions.
  /// If not empty, these ordinary buckets are read in one pass instead of `bucket`, and the page
  /// has RecordPage::buckets with valid indexes. Their names ascend.
  std::vector<BucketGeneration> buckets{};
  /// Fail with `exists` if a restore has taken locks after this epoch.
  std::optional<std::uint64_t> since{};
  /// Only the keys of an ordinary bucket whose writes a read can miss.
  bool pending = false;
  /// False: the pages of a strong bucket are not of one cut, which cannot be lost.
  bool snapshot = true;
};

struct RecordBatch {
  std::string bucket{};
  std::uint64_t generation = 0;
  std::string_view records{};
  bool repeated = false;         ///< Some of the keys may have been written already.
  bool append = false;           ///< The values become siblings of those that their keys have.
  bool remove = false;           ///< The keys are deleted.
  std::uint64_t restore_id = 0;  ///< RestoreJournal::restore_id in a bucket of counters, or 0.
  /// The restore that has locked the keys, or 0. The write fails with `exists` if that restore has
  /// lost them, or without records if it has lost the bucket.
  std::uint64_t lock = 0;
};

/// Cluster::configure() of an empty bucket.
struct ConfigureStep {
  std::string bucket{};
  std::string properties{};
  bool drop_first = false;
};

/// One of the two steps in which a table is restored.
struct TableRestore {
  std::uint64_t lock = 0;  ///< The restore that has locked it.
  /// False: replaces the table with an empty one. True: its items are written, so it gets its
  /// global indexes and its TTL.
  bool loaded = false;
  std::string bucket{};
  SavedTable table{};
};

/// The newest interval of a followed bucket.
struct FollowedRange {
  BucketGeneration bucket{};
  WallTime earliest = 0;  ///< 0: it has been waiting for a base backup since `latest`.
  WallTime latest = 0;
};

/// Each call is one attempt, and may be repeated after a transient error (is_transient()).
/// Error stale_epoch means that the bucket has another generation, or that its cut was lost.
/// Thread-safe.
class Cluster {
 public:
  virtual ~Cluster() = default;

  /// Error unsupported if the cluster is below feature_level_base. Every operation begins with it.
  virtual Result<ClusterInfo> info() = 0;
  /// Whether any node that responds encrypts its files.
  virtual Result<bool> encrypts_at_rest() = 0;
  /// `local`: as PageRequest::local.
  virtual Result<NamePage> bucket_names(const std::string& cursor, bool local) = 0;
  virtual Result<BucketState> bucket(const std::string& name, bool check_empty) = 0;
  virtual Result<RecordPage> read(const PageRequest& request) = 0;
  /// Users and roles, as JSON.
  virtual Result<std::string> export_access() = 0;
  virtual Result<Caller> caller() = 0;
  /// The first error that these steps would meet, with the bucket's name. Changes nothing.
  virtual Status check_configure(std::span<const ConfigureStep> steps) = 0;

  virtual Status import_access(const std::string& access) = 0;
  /// Strong buckets that are created afterwards get an era above this one.
  virtual Status raise_era(std::uint64_t above) = 0;
  virtual Status configure(const std::string& bucket, const std::string& properties) = 0;
  /// Deletes all keys. Succeeds if there is no such bucket.
  virtual Status drop(const std::string& bucket, bool keep_properties) = 0;
  /// Clients cannot use the keys with `prefix` in these buckets, at most 1000, until unlock().
  virtual Status lock(std::uint64_t restore, const std::string& prefix,
                      std::span<const std::string> buckets) = 0;
  virtual Status unlock(std::uint64_t restore) = 0;
  /// drop() and configure() in one step, of a bucket that `restore` has locked as a whole.
  virtual Status replace(std::uint64_t restore, const std::string& bucket,
                         const std::string& properties) = 0;
  /// `definition` is JSON.
  virtual Status create_index(const std::string& bucket, const std::string& name,
                              const std::string& definition) = 0;
  /// "building", "ready" or "failed".
  virtual Result<std::string> index_state(const std::string& bucket, const std::string& name) = 0;
  /// Succeeds if there is no such index.
  virtual Status drop_index(const std::string& bucket, const std::string& name) = 0;
  /// Repeat it until it returns true.
  virtual Result<bool> restore_table(const TableRestore& step) = 0;
  /// Fails with `exists` if another run has taken the conversion over.
  virtual Result<ConversionState> convert(const ConversionRequest& request) = 0;
  /// Returns how many of the keys were left out because they have expired.
  virtual Result<std::uint64_t> write(const RecordBatch& batch) = 0;
  /// Writes only the keys that do not exist.
  virtual Result<UnwrittenKeys> write_missing(const RecordBatch& batch) = 0;
  /// `since` is a cursor or "now". Error stale_epoch if the changes after it are no longer kept.
  /// A strong bucket also takes "@" and the first stamp.
  virtual Result<ChangePage> changes(const BucketGeneration& bucket, const std::string& since) = 0;
  virtual Status report_follower(const std::string& destination,
                                 std::span<const FollowedRange> buckets) = 0;
};

}  // namespace ouro::backup
