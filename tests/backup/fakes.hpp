// An in-memory cluster with injectable faults, for one thread.
#pragma once

#include "backup/operations/catalog.hpp"
#include "backup/operations/create.hpp"
#include "backup/operations/prune.hpp"
#include "backup/operations/restore.hpp"
#include "backup/operations/restore_plan.hpp"
#include "backup/operations/verify.hpp"
#include "base/check.hpp"
#include "base/hash.hpp"
#include "tests/backup/fake_destination.hpp"

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace ouro::backup {

struct MemoryCluster : Cluster {
  struct Bucket {
    std::map<std::uint64_t, std::string> records{};  ///< By token.
    std::string properties{};                        ///< Empty: not configured.
    std::uint64_t generation = 1;
    std::uint64_t era = 0;             ///< Not 0: it is strong.
    std::set<std::uint64_t> leased{};  ///< Tokens.
    std::vector<SavedTable> tables{};
  };

  MemoryCluster(FakeEnvironment& its, std::uint64_t its_id) : environment(its), id(its_id) {}

  void fill(const std::string& bucket, int keys, const std::string& value) {
    for (int i = 0; i < keys; ++i) put(bucket, "key" + std::to_string(i), value);
  }
  void put(const std::string& bucket, const std::string& key, const std::string& value,
           WallTime expires = 0) {
    append_record(buckets[bucket].records[hash64(key)] = "",
                  {key, {{"text/plain", "", expires, value}}});
  }
  /// All disks are lost, and the cluster is founded again from the same configuration.
  void wipe() {
    buckets.clear();
    cuts.clear();
    locks.clear();
    era = 0;
    ++founding;
  }
  /// Everything that a restore must reproduce.
  std::string contents() const {
    std::string all;
    for (const auto& [name, bucket] : buckets) {
      if (!bucket.properties.empty()) all.append(name).append(bucket.properties);
      for (const auto& [token, record] : bucket.records) all.append(name).append(record);
    }
    return all;
  }

  Result<ClusterInfo> info() override {
    return environment.step("info", [&] {
      std::vector<RestoreInfo> restores;
      restores.reserve(locks.size());
      for (const auto& [name, restore] : locks) restores.push_back({restore, {name}});
      Result<ClusterInfo> found(
          ClusterInfo{id, environment.true_time() + clock_ahead, era, 3, down, founding, time_state,
                      static_cast<unsigned>(down.size()), regions, restores, epoch, last_restore});
      found->backups = recorded;
      return found;
    });
  }
  Result<bool> encrypts_at_rest() override { return encrypts; }
  Result<NamePage> bucket_names(const std::string& cursor, bool) override {
    return environment.step("names", [&]() -> Result<NamePage> {
      const auto next = buckets.upper_bound(cursor);
      return next == buckets.end() ? NamePage() : NamePage{{next->first}, next->first};
    });
  }
  Result<BucketState> bucket(const std::string& name, bool) override {
    return environment.step("bucket " + name, [&]() -> Result<BucketState> {
      const Bucket& found = buckets[name];
      const bool configured = !found.properties.empty();
      const std::string properties = configured ? found.properties : "{}";
      return BucketState{{name, configured, found.era != 0, found.generation, properties,
                          indexes_json(name), found.tables},
                         0,
                         found.records.empty()};
    });
  }
  /// The tokens in a range, of all buckets.
  std::multimap<std::uint64_t, std::string> tokens_in(std::uint64_t first, std::uint64_t last,
                                                      std::size_t most) const {
    std::multimap<std::uint64_t, std::string> tokens;
    for (const auto& [name, bucket] : buckets) {
      auto at = bucket.records.lower_bound(first);
      for (std::size_t i = 0; i < most && at != bucket.records.end() && at->first <= last;
           ++i, ++at)
        tokens.emplace(at->first, name);
    }
    return tokens;
  }
  Result<RecordPage> scan(const PageRequest& request) {
    check(decode_bucket_list(encode_bucket_list(request.buckets)).has_value());
    RecordPage page{"", 0, down, "", without_quorum};
    std::map<std::string, std::size_t> indexes;
    for (std::size_t i = 0; i < request.buckets.size(); ++i) {
      if (buckets[request.buckets[i].name].generation == request.buckets[i].generation)
        indexes[request.buckets[i].name] = i;
      else
        page.buckets.push_back({i, true});
    }
    const std::uint64_t first =
        request.cursor.empty() ? request.range.first : std::stoull(request.cursor);
    std::size_t count = 0;
    for (const auto& [token, name] : tokens_in(first, request.range.last, page_keys + 1)) {
      const bool next_token = std::exchange(page.token, token) != token;
      if (next_token && count >= page_keys) {
        page.cursor = std::to_string(token);
        break;
      }
      ++count;
      if (indexes.contains(name))
        page.buckets.push_back({indexes[name], false, buckets[name].records[token]});
    }
    keys_read += count;
    return page;
  }
  Result<RecordPage> read(const PageRequest& request) override {
    if (request.pending) return RecordPage();  // there is one replica
    if (!request.buckets.empty()) return environment.step("scan", [&] { return scan(request); });
    return environment.step("read " + request.bucket, [&]() -> Result<RecordPage> {
      const Bucket& live = buckets[request.bucket];
      if (live.generation != request.generation) return Error{ErrorCode::stale_epoch, "truncated"};
      if (live.era != 0 && request.cursor.empty()) cuts[request.bucket] = live;
      if (live.era != 0 && !cuts.contains(request.bucket))
        return Error{ErrorCode::stale_epoch, "the cut is lost"};
      const Bucket& from = live.era != 0 ? cuts[request.bucket] : live;
      if (!without_quorum.empty() && !request.local)
        return Error{ErrorCode::busy, "no read quorum: region " + without_quorum.front()};
      RecordPage page{"", 0, down, "", without_quorum};
      auto at = from.records.lower_bound(request.cursor.empty() ? request.range.first
                                                                : std::stoull(request.cursor));
      const auto end = from.records.upper_bound(request.range.last);
      for (std::size_t left = std::min(request.limit, page_keys); at != end && left > 0;
           --left, ++keys_read, ++at)
        if (request.leased || !from.leased.contains(at->first)) page.records += at->second;
      if (at != end) page.cursor = std::to_string(page.token = at->first);
      return page;
    });
  }
  Result<std::string> export_access() override { return access; }
  Result<Caller> caller() override { return user; }
  Status import_access(const std::string& json) override {
    access = json;
    return {};
  }
  Status raise_era(std::uint64_t above) override {
    return environment.step("raise era", [&] {
      era = std::max(era, above);
      return Status();
    });
  }
  Status check_configure(std::span<const ConfigureStep> steps) override {
    return environment.step("check", [&] {
      unsigned shards = 0;
      for (const ConfigureStep& step : steps) {
        if (Status room = check_room(step.bucket); !room) return room;
        shards += shard_count_in(step.properties);
      }
      return shards <= shard_room ? Status() : Status(Error{ErrorCode::io, "too many shards"});
    });
  }
  /// At most `configured_max` buckets can have properties.
  Status check_room(const std::string& name) const {
    const auto others = std::ranges::count_if(buckets, [&name](const auto& bucket) {
      return bucket.first != name && !bucket.second.properties.empty();
    });
    return others < configured_max ? Status() : Error{ErrorCode::invalid_argument, "the limit"};
  }
  Status configure(const std::string& name, const std::string& properties) override {
    return environment.step("configure " + name, [&] {
      if (Status room = check_room(name); !room) return room;
      Bucket& changed = buckets[name];
      changed.properties = properties;
      if (changed.era == 0 && properties.contains("strong"))
        changed = {{}, properties, changed.generation + 1, ++era};
      return Status();
    });
  }
  /// Definitions by bucket and name.
  std::map<std::string, std::map<std::string, std::string>> indexes;
  std::string indexes_json(const std::string& bucket) {
    std::string json;
    for (const auto& [name, definition] : indexes[bucket])
      json.append(json.empty() ? "[" : ",").append(definition);
    return json.empty() ? json : json + "]";
  }
  Status create_index(const std::string& bucket, const std::string& name,
                      const std::string& definition) override {
    return environment.step("create index " + name, [&] {
      const bool same = indexes[bucket].emplace(name, definition).first->second == definition;
      return same ? Status() : Error{ErrorCode::exists, "another definition"};
    });
  }
  Result<std::string> index_state(const std::string& bucket, const std::string& name) override {
    check(indexes.at(bucket).contains(name));
    return next_index_state();
  }
  /// A table gets its definition only in the second step.
  Result<ConversionState> convert(const ConversionRequest&) override {
    return Error{ErrorCode::unsupported, "conversions are tested on simulated nodes"};
  }

  Result<bool> restore_table(const TableRestore& step) override {
    check(locks.at(step.bucket) == step.lock);
    return environment.step("table " + step.table.name, [&]() -> Result<bool> {
      Bucket& to = buckets[step.bucket];
      std::erase_if(to.tables, [&](const SavedTable& old) { return old.name == step.table.name; });
      to.tables.push_back({step.table.name, step.lock, step.loaded ? step.table.definition : ""});
      std::ranges::sort(to.tables, {}, &SavedTable::name);
      std::erase_if(to.records, [&](const auto& stored) {
        RecordIterator item(stored.second);
        return !step.loaded && item.next() && item.record().key.starts_with(step.table.name + '/');
      });
      return true;
    });
  }
  Status drop_index(const std::string& bucket, const std::string& name) override {
    return environment.step("drop index " + name, [&] {
      indexes[bucket].erase(name);
      return Status();
    });
  }
  Status drop(const std::string& name, bool keep) override {
    return environment.step("drop " + name, [&] {
      buckets[name] = {{}, keep ? buckets[name].properties : "", buckets[name].generation + 1};
      return Status();
    });
  }
  Status lock(std::uint64_t restore, const std::string&,
              std::span<const std::string> names) override {
    return environment.step("lock", [&] {
      for (const std::string& name : names) locks[name] = restore;
      last_restore = LastRestore{restore, ++epoch, environment.true_time()};
      return Status();
    });
  }
  Status unlock(std::uint64_t restore) override {
    return environment.step("unlock", [&] {
      std::erase_if(locks, [restore](const auto& lock) { return lock.second == restore; });
      return Status();
    });
  }
  Status replace(std::uint64_t restore, const std::string& name,
                 const std::string& properties) override {
    if (!locks.contains(name)) return Error{ErrorCode::stale_epoch, "the lock is lost"};
    check(locks.at(name) == restore);
    return environment.step("replace " + name, [&] {
      const bool strong = properties.contains("strong");
      buckets[name] = {{}, properties, buckets[name].generation + 1, strong ? ++era : 0};
      return Status();
    });
  }
  Result<std::uint64_t> write(const RecordBatch& batch) override {
    const char* const verb = batch.records.empty() ? "confirm " : "write ";
    return environment.step(verb + batch.bucket, [&]() -> Result<std::uint64_t> {
      Bucket& to = buckets[batch.bucket];
      if (to.generation != batch.generation) return Error{ErrorCode::stale_epoch, "truncated"};
      const std::uint64_t holder = locks.contains(batch.bucket) ? locks[batch.bucket] : 0;
      if (batch.lock != holder)
        return batch.lock == 0 ? Error{ErrorCode::busy, "restoring"}
                               : Error{ErrorCode::exists, "the lock is lost"};
      if (!down.empty() && to.properties.contains(R"("w":3)"))
        return Error{ErrorCode::busy, "quorum not met: nothing was done; try again"};
      if (to.era != 0 && to.properties.ends_with(R"("value_max":1})"))
        return Error{ErrorCode::io, "value_too_large"};
      if (!batch.remove) restore_ids[batch.bucket].insert(batch.restore_id);
      for (RecordIterator each(batch.records); each.next(); ++keys_written) {
        to.leased.erase(hash64(each.record().key));
        if (batch.remove) {
          to.records.erase(hash64(each.record().key));
          continue;
        }
        std::string& stored = to.records[hash64(each.record().key)];
        BackupRecord record = each.record();
        const std::string before = std::exchange(stored, {});
        // A blind second write can leave a sibling.
        if (RecordIterator old(before); (batch.append || !batch.repeated) && old.next())
          record.values.insert(record.values.end(), old.record().values.begin(),
                               old.record().values.end());
        append_record(stored, record);
        values_per_write = std::max(values_per_write, each.record().values.size());
      }
      return std::uint64_t{0};
    });
  }
  Result<UnwrittenKeys> write_missing(const RecordBatch& batch) override {
    UnwrittenKeys unwritten;
    for (RecordIterator each(batch.records); each.next();)
      if (!buckets[batch.bucket].records.emplace(hash64(each.record().key), each.encoded()).second)
        ++unwritten.existing;
    return unwritten;
  }
  Result<ChangePage> changes(const BucketGeneration&, const std::string&) override {
    return Error{ErrorCode::stale_epoch, "the bucket does not set history"};
  }
  Status report_follower(const std::string&, std::span<const FollowedRange> ranges) override {
    followed.assign(ranges.begin(), ranges.end());
    return {};
  }

  FakeEnvironment& environment;
  std::uint64_t id;
  std::uint64_t founding = 1000 * id;
  std::function<std::string()> next_index_state = [] { return "ready"; };
  TimeState time_state = TimeState::steady;
  WallTime clock_ahead = 0;
  std::size_t page_keys = 5;
  std::ptrdiff_t configured_max = std::numeric_limits<std::ptrdiff_t>::max();
  unsigned shard_room = std::numeric_limits<unsigned>::max();  ///< For the steps of one check.
  Caller user{"", true};
  std::map<std::string, Bucket> buckets;
  std::map<std::string, Bucket> cuts;  ///< The latest of each strong bucket.
  std::map<std::string, std::set<std::uint64_t>> restore_ids;  ///< Of each bucket's writes.
  std::map<std::string, std::uint64_t> locks;  ///< The restore that has locked each bucket.
  std::optional<LastRestore> last_restore;
  RecordedBackups recorded;
  std::vector<FollowedRange> followed;
  std::uint64_t epoch = 1;
  std::uint64_t era = 0;
  std::string access = "{}";
  std::vector<std::string> down;
  std::vector<RegionInfo> regions;
  std::vector<std::string> without_quorum;  ///< Regions, for the reads of all buckets.
  bool encrypts = false;
  std::size_t keys_read = 0, keys_written = 0, values_per_write = 0;
};

/// A source with a small, a large and an empty bucket; an empty target; and a destination.
struct BackupWorld {
  BackupWorld() {
    source.fill("small", 3, "s");
    source.fill("large", 60, "some value");
    source.buckets["large"].properties = R"({"n":2})";
    source.buckets["empty"].properties = R"({"ttl":5})";
  }

  /// A bucket "ledger" whose value_max is below the size of its values.
  void add_strong_bucket() {
    source.buckets["ledger"] = {{}, R"({"conflict":"strong","value_max":1})", 1, source.era = 7};
    source.fill("ledger", 40, "first");
  }

  Repository repository() { return {store, environment, keys, std::chrono::seconds(60)}; }
  Result<CreateReport> create(bool resume = false) { return create_of(source, resume); }
  Result<CreateReport> create_of(Cluster& cluster, bool resume = false) {
    Repository to = repository();
    return create_backup(cluster, to, {1, false, resume, sizes, 10});
  }
  Result<RestoreReport> restore(RestoreOptions options = {}) {
    Repository from = repository();
    options.workers = 1;
    return restore_backup(target, from, options);
  }
  /// Of the source's backups.
  Result<PruneReport> prune(std::size_t keep) {
    PruneOptions options{keep};
    options.own_cluster = [this] { return ClusterIdentity{source.id, source.founding}; };
    return prune_with(std::move(options));
  }
  Result<PruneReport> prune_with(PruneOptions options) {
    Repository at = repository();
    options.workers = 1;
    return prune_backups(at, options);
  }
  /// All problems of all backups, or the error.
  std::string problems() {
    Repository at = repository();
    const auto backups = verify_backups(at, "", 1);
    if (!backups) return backups.error().message;
    std::string text;
    for (const VerifiedBackup& each : *backups)
      for (const std::string& problem : each.problems) text += problem;
    return text;
  }
  void heal() {
    environment.fault = [](const std::string&) { return Status(); };
  }

  FakeEnvironment environment;
  MemoryStore store{environment};
  MemoryCluster source{environment, 1};
  MemoryCluster target{environment, 2};
  const Keyring* keys = nullptr;
  ChunkSizes sizes{60, 60, 200, 0};
};

inline RestoreOptions replacing() {
  RestoreOptions options;
  options.may_replace = [](const std::vector<std::string>&) { return true; };
  return options;
}

}  // namespace ouro::backup
