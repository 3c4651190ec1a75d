// Reads the rows in one slot of a shard replica.
#pragma once

#include "strong/host/shard_format.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace ouro::strong {

/// `db` must outlive every read.
std::shared_ptr<const Rows> make_shard_rows(engine::Db& db, ShardId id, RowSlot slot);

struct RowChunk {
  std::string command;  ///< A rows command that puts them.
  std::string next;     ///< Where the next chunk starts; empty after the last one.
};

using RowVisitor = std::function<void(std::string_view key, std::string_view value)>;

/// The rows from `start` on, until they exceed `bytes`. `visit`, if any, sees each of them. Blocks.
Result<RowChunk> read_row_chunk(const Rows& rows, const engine::Snapshot* snapshot,
                                const std::string& start, std::size_t bytes,
                                const RowVisitor& visit = {});

}  // namespace ouro::strong
