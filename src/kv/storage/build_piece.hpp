// Reads records and derives their rows, for building an index piece by piece.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/model/index/index_schema.hpp"
#include "kv/model/object.hpp"
#include "kv/storage/local_indexes.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// The rows of one key in the table `names`.
struct KeyRows {
  std::string data_key;
  std::vector<IndexRow> rows;
  std::string entry;  ///< Their value.

  std::size_t bytes() const;
};

struct BuildPiece {
  std::vector<KeyRows> keys;  ///< Ascending.
  std::string end;            ///< The first data key that was not read, or the end of the range.
  std::size_t visited = 0;    ///< Bytes that were read.
};

/// A piece ends at the first of these, after at least one record.
struct PieceLimits {
  std::size_t keys = 1024;
  std::size_t row_bytes = std::size_t{1} << 20;
  std::size_t visited_bytes = std::size_t{4} << 20;
};

/// What is being built: the key index with the places of buckets, or one secondary index.
class BuildTarget {
 public:
  /// The key index.
  BuildTarget() = default;
  explicit BuildTarget(const LocalIndex& index)
      : bucket_(index.bucket), schema_(std::in_place, index.definition, index.generation) {}

  bool covers(std::string_view data_key) const;
  /// Requires covers().
  KeyRows rows_of(std::string_view data_key, const Object& object) const;

  /// Reads the first piece of `range`, a range of the table `data`. Blocking.
  Result<BuildPiece> read(engine::Db& db, const engine::Range& range,
                          const PieceLimits& limits) const;
  void write(engine::Batch& batch, const std::vector<KeyRows>& keys) const;

 private:
  Result<KeyRows> rows_of(std::string_view data_key, std::string_view record) const;

  std::string bucket_;
  std::optional<IndexSchema> schema_;
};

}  // namespace ouro::kv
