// The buckets of which one node holds keys or hints, and the messages that ask for them.
#pragma once

#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "runtime/message.hpp"

#include <string>
#include <vector>

namespace ouro::kv {

struct BucketQuery {
  bool hints = false;      ///< Look at the hints, not at the data.
  std::string position{};  ///< BucketReply::next of the previous reply, or empty.
};

struct BucketReply {
  std::vector<std::string> names{};
  std::string next{};  ///< Empty: there are no more.
};

/// Blocking, with bounded work. Error busy while the node rebuilds its index of buckets.
Result<BucketReply> local_buckets(engine::Db& db, const cluster::View& view,
                                  const BucketQuery& query);

Message encode(const BucketQuery& query);
Message encode_bucket_reply(const Result<BucketReply>& reply);
/// Errors: corruption; for a reply also the error that the peer returned.
Result<BucketQuery> decode_bucket_query(const Message& message);
Result<BucketReply> decode_bucket_reply(const Message& message);

}  // namespace ouro::kv
