// The buckets of which one node holds keys or hints, and the messages that ask for them.
#pragma once

#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/wire/rpc.hpp"

#include <string>
#include <vector>

namespace ouro::kv {

struct BucketQuery {
  static const Rpc<BucketQuery, struct BucketReply> rpc;
  bool hints = false;      ///< Look at the hints, not at the data.
  std::string position{};  ///< BucketReply::next of the previous reply, or empty.
  /// If not empty, the names are those of BackupSource::archived_requests() for this bucket.
  std::string archive_of{};
};

struct BucketReply {
  std::vector<std::string> names{};
  std::string next{};  ///< Empty: there are no more.
};

/// Blocking, with bounded work. Error busy while the node rebuilds its index of buckets.
Result<BucketReply> local_buckets(engine::Db& db, const cluster::View& view,
                                  const BucketQuery& query);

}  // namespace ouro::kv
