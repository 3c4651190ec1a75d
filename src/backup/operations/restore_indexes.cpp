#include "backup/operations/restore_indexes.hpp"

#include "backup/operations/restore_target.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>
#include <string>

namespace ouro::backup {
namespace {

constexpr Duration index_poll_interval = std::chrono::milliseconds(200);

/// Definitions as JSON, by name.
using NamedIndexes = std::map<std::string, std::string>;

Result<NamedIndexes> indexes_by_name(const BucketInfo& bucket) {
  NamedIndexes indexes;
  if (bucket.indexes.empty()) return indexes;
  Error malformed{ErrorCode::corruption, "its index definitions are malformed"};
  const nlohmann::json list = nlohmann::json::parse(bucket.indexes, nullptr, false);
  if (!list.is_array()) return malformed;
  for (const nlohmann::json& index : list) {
    if (!index.contains("name") || !index.at("name").is_string()) return malformed;
    indexes[index.at("name").get<std::string>()] = index.dump();
  }
  return indexes;
}

Status restore_indexes_of(Cluster& cluster, Environment& environment, const IndexRestore& restore,
                          const BucketInfo& source, const BucketState& target) {
  Result<NamedIndexes> wanted = indexes_by_name(source);
  if (!wanted) return wanted.error();
  const Result<NamedIndexes> present = indexes_by_name(target.info);
  if (!present) return present.error();
  if (*wanted == *present) return {};
  Result<bool> changes = true;
  if (restore.may_add)
    changes = std::ranges::includes(*wanted, *present) ? restore.may_add(target) : false;
  if (!changes) return changes.error();
  if (!*changes) {
    for (const auto& [name, definition] : *wanted)
      if (!present->contains(name) || present->at(name) != definition)
        environment.notify("warning: bucket " + source.name +
                           " keeps its indexes, and lacks this one of the backup: " + definition);
    return {};
  }
  for (const auto& index : *present) {
    const auto saved = wanted->find(index.first);
    if (saved != wanted->end() && saved->second == index.second) {
      wanted->erase(index.first);
      continue;
    }
    environment.notify("warning: dropping an index of bucket " + source.name +
                       " that the backup does not have: " + index.second);
    const auto drop = [&] { return cluster.drop_index(source.name, index.first); };
    if (Status dropped = with_retries(environment, drop); !dropped) return dropped;
  }
  for (const auto& index : *wanted) {
    const auto create = [&] {
      return cluster.create_index(source.name, index.first, index.second);
    };
    if (Status created = with_retries(environment, create); !created) return created;
  }
  return {};
}

/// An index that had failed, or was not built yet, at the time of the backup can fail here.
Status await_build(Cluster& cluster, Environment& environment, const std::string& bucket,
                   const std::string& name) {
  const std::string title = "unique index " + name + " of bucket " + bucket;
  const auto read_state = [&]() -> Result<std::string> {
    Result<std::string> state = cluster.index_state(bucket, name);
    if (state || state.error().code != ErrorCode::not_found) return state;
    return Error{ErrorCode::busy, state.error().message};  // the node may not know it yet
  };
  environment.notify("waiting until " + title + " is built");
  for (; !environment.interrupted(); environment.wait(index_poll_interval)) {
    const Result<std::string> state = with_retries(environment, read_state);
    if (!state) return state.error();
    if (*state == "failed")
      environment.notify("warning: " + title +
                         " has failed and enforces nothing; see ouro index show");
    if (*state != "building") return {};
  }
  return interruption();
}

Status await_unique_indexes(Cluster& cluster, Environment& environment, const std::string& bucket) {
  const auto target = with_retries(environment, [&] { return cluster.bucket(bucket, false); });
  if (!target) return target.error();
  const Result<NamedIndexes> indexes = indexes_by_name(target->info);
  if (!indexes) return indexes.error();
  for (const auto& [name, definition] : *indexes)
    if (nlohmann::json::parse(definition).contains("unique"))
      if (Status built = await_build(cluster, environment, bucket, name); !built) return built;
  return {};
}

/// Of the strong buckets, or of the others.
Status restore_indexes_by_kind(Cluster& cluster, Environment& environment,
                               const IndexRestore& restore, bool strong) {
  for (std::size_t i = 0; i < restore.sources.size(); ++i) {
    const BucketInfo& source = restore.sources[i].info;
    if (source.strong != strong) continue;
    Status status = restore_indexes_of(cluster, environment, restore, source, restore.targets[i]);
    if (status && strong && !source.indexes.empty())
      status = await_unique_indexes(cluster, environment, source.name);
    if (!status) return cannot_restore(source.name, status.error());
  }
  return {};
}

}  // namespace

Status restore_indexes(Cluster& cluster, Environment& environment, const IndexRestore& restore,
                       const std::function<Status()>& unlock) {
  Status status = restore_indexes_by_kind(cluster, environment, restore, true);
  if (status) status = unlock();
  return status ? restore_indexes_by_kind(cluster, environment, restore, false) : status;
}

void await_indexes(Cluster& cluster, Environment& environment, const BucketInfo& bucket) {
  const Result<NamedIndexes> indexes = indexes_by_name(bucket);
  if (!indexes || indexes->empty()) return;
  environment.notify("bucket " + bucket.name +
                     " serves requests; waiting until its indexes are built");
  for (auto index = indexes->begin(); index != indexes->end();) {
    const Result<std::string> state = cluster.index_state(bucket.name, index->first);
    if (state && *state != "building") {
      ++index;
      continue;
    }
    const Result<ClusterInfo> info = cluster.info();
    if (!state || !info || !info->unreachable.empty() || environment.interrupted())
      return environment.notify("the indexes may still be building; see ouro index list");
    environment.wait(index_poll_interval);
  }
}

}  // namespace ouro::backup
