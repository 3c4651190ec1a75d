// The definition of an index as shards log it, and the rule by which a value gets its rows.
#pragma once

#include "strong/request.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro {
class JsonTree;
}

namespace ouro::strong {

/// An index never changes: another definition needs another id.
struct IndexSpec {
  enum class Kind : std::uint8_t { json, table };

  std::uint64_t id = 0;      ///< Not 0, and never used again in its bucket.
  std::string name{};        ///< For messages.
  std::string key_prefix{};  ///< Only keys that have it are indexed.
  Kind kind = Kind::json;
  std::string schema{};  ///< What the RowSchema of that kind is made from.
};

/// One row of a key in an index.
struct IndexEntry {
  /// Orders the rows. It ends with the whole key, and has at most 15 KiB.
  std::string position{};
  std::string detail{};  ///< Stored with the row, for the schema's own queries.
};

/// Immutable, and used by any thread. Its results must never change, not even in a later release,
/// because stored rows are found by computing them again.
class RowSchema {
 public:
  virtual ~RowSchema() = default;

  /// The rows of a key whose value is the JSON object `document`, with distinct positions. Other
  /// values have no rows.
  virtual std::vector<IndexEntry> entries_of(std::string_view key,
                                             const JsonTree& document) const = 0;

  /// Why a client may not write `document`; nothing if it may. A build does not ask.
  virtual std::optional<Failure> check_write(const JsonTree& /*document*/) const {
    return std::nullopt;
  }
};

}  // namespace ouro::strong
