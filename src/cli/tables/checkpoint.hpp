// How far a trigger has delivered a stream, and which of its shards may be read now.
#pragma once

#include "base/result.hpp"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::cli {

/// As DescribeStream lists it.
struct ListedShard {
  std::string id{};
  std::string parent{};  ///< Empty if it has none.
  std::string first_sequence_number{};
  bool closed = false;
};

/// It is stored as one value, so no saved state has a child ahead of its parent.
struct TriggerCheckpoint {
  struct Shard {
    std::string parent{};
    /// The sequence number at which delivery continues. Empty: the oldest retained record.
    std::string next{};
    bool finished = false;

    bool operator==(const Shard&) const = default;
  };

  std::string stream{};  ///< Its ARN.
  std::map<std::string, Shard> shards{};

  bool operator==(const TriggerCheckpoint&) const = default;

  /// Adds the new shards, each at its beginning. Fails if one has a parent that expired unread.
  Status add_shards(const std::vector<ListedShard>& listed);
  /// The unfinished shards that have no unfinished parent.
  std::vector<std::string> readable_shards() const;

  std::string encode() const;
  static Result<TriggerCheckpoint> decode(std::string_view text);
};

}  // namespace ouro::cli
