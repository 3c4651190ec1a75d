// Adds to the rows of a transaction what its home needs in order to maintain indexes (rule I1).
#pragma once

#include "strong/model/messages.hpp"
#include "strong/model/plan.hpp"

#include <functional>
#include <optional>
#include <string>

namespace ouro::strong {

struct IndexSource {
  const KeyLayout& layout;
  ReadMode mode = ReadMode::blocking;
  /// Returns a whole row, as pending writes leave it.
  std::function<Result<std::optional<SharedBytes>>(const std::string&)> get;
  /// To search for the index rows of a written key whose value is unreadable (rule U6). Null unless
  /// all earlier writes are applied.
  const Rows* applied = nullptr;
};

/// Sets `read.indexed`. `read` has the keys of `reads`, and `indexes` are those that are maintained
/// for them. With ReadMode::cached, error would_block also if the work is too long for a loop.
/// In either mode, would_block if IndexSource::applied is needed.
Status read_indexed(SharedIndexes indexes, const ReadSet& reads, const IndexSource& source,
                    ShardRead& read);

}  // namespace ouro::strong
