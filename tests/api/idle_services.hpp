// The services of a cluster that has no shards, indexes, backup records or former keys.
#pragma once

#include "kv/backup/backup_source.hpp"
#include "kv/model/write_guard.hpp"
#include "kv/scan/querier.hpp"
#include "runtime/coroutine.hpp"
#include "strong/admin.hpp"

#include <set>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

namespace ouro::api {

class NoShards final : public strong::Admin {
 public:
  Task<Status> create(strong::AdminRequest, cluster::BucketProperties, strong::KeyCheck) override {
    co_return Error{ErrorCode::unsupported, "this cluster creates no shards"};
  }
  Task<Status> drop(strong::AdminRequest) override { co_return not_found(); }
  Task<std::set<NodeId>> drain(Epoch, Instant) override {
    std::set<NodeId> all;
    for (std::uint32_t id = 1; id <= 16; ++id) all.insert(NodeId{id});
    co_return all;
  }
  Task<Result<std::vector<strong::ShardStatus>>> status(strong::AdminRequest) override {
    co_return not_found();
  }
  Task<std::vector<strong::ShardLag>> find_lag(strong::CatchUp&, Instant,
                                               std::stop_token) override {
    co_return std::vector<strong::ShardLag>();
  }
  Task<Result<std::vector<unsigned>>> recover(strong::AdminRequest) override {
    co_return not_found();
  }

 private:
  static Error not_found() { return {ErrorCode::not_found, "no such strong bucket"}; }
};

/// Queries that name no index fall back to a scan.
class NoIndexes final : public kv::Querier {
 public:
  Task<kv::Outcome<kv::QueryPage>> query(kv::IndexQuery) override {
    co_return kv::Failure{kv::FailureCode::index_building, "no index is ready"};
  }
};

class NoRecords final : public kv::BackupSource {
 public:
  Task<kv::Outcome<RecordPage>> read(kv::RangeRead) override { co_return RecordPage(); }
  Task<kv::Outcome<kv::BucketNames>> buckets(std::string, cluster::Scope, Instant) override {
    co_return kv::BucketNames();
  }
  Task<Result<kv::BucketNames>> archived_requests(NodeId, std::string, std::string,
                                                  Instant) override {
    co_return kv::BucketNames();
  }
};

class NoFormerKeys final : public kv::WriteGuard {
 public:
  bool is_draining(const cluster::View&, const std::string&) const override { return false; }
  Task<Status> prepare(std::span<kv::GuardedWrite>, Instant) override { co_return Status(); }
  Task<Status> complete(std::span<kv::GuardedWrite>, Instant) override { co_return Status(); }
};

}  // namespace ouro::api
