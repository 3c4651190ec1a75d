// The key report of a strong bucket, with the fields of other buckets' reports that apply. Pure.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/request.hpp"
#include "ring/token.hpp"
#include "strong/admin.hpp"
#include "strong/request.hpp"

#include <optional>
#include <string>
#include <vector>

namespace ouro::api {

/// The result of reading a key, and the state of its shard after that read.
struct StrongKeyReport {
  kv::KeyName name{};
  ring::Token token{};
  WallTime as_of = 0;
  std::optional<strong::Value> value{};  ///< None if the key is absent or the read failed.
  std::optional<std::string> read_error{};
  strong::ShardStatus shard{};
  std::vector<NodeId> unreachable{};  ///< A subset of the shard's lagging voters.
};

/// A replica has "live" only if its content is known: the read succeeded, and it has caught up.
std::string strong_key_report_json(const StrongKeyReport& report, const cluster::View& view);

}  // namespace ouro::api
