// What was a client told of?
#pragma once

#include "kv/model/dot_set.hpp"
#include "ring/token.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::kv {

/// The clocks of the arcs of a bucket as far as a client knows their effects. It names no replica
/// of them: whoever holds an arc can tell what is not in its clock (arc clocks:
/// docs/internals/replication.md).
struct FeedCursor {
  std::uint32_t n = 0;
  std::uint64_t generation = 0;  ///< Of the bucket.
  std::uint32_t arc_count = 0;
  /// By arc. Nothing: the client has not been told of all its keys yet.
  std::map<ring::Arc, std::optional<DotSet>> arcs;
  std::uint64_t made = 0;  ///< When, in seconds since 1970.

  bool operator==(const FeedCursor&) const = default;
  /// What of an arc of a ring with `count` arcs is known: both halves of an arc have its clock.
  /// Nothing if it has to be listed first.
  std::optional<DotSet> told(ring::Arc arc, std::uint32_t count) const;
};

/// An opaque token of base64url characters, for watching `prefix` of `bucket`. About 1.5 bytes for
/// each arc and each node that coordinated writes.
std::string encode_cursor(const FeedCursor& cursor, std::string_view bucket,
                          std::string_view prefix);

/// Errors: corruption if it is damaged, unsupported if a later version made it, invalid_argument if
/// it belongs to another bucket or prefix.
Result<FeedCursor> decode_cursor(std::string_view token, std::string_view bucket,
                                 std::string_view prefix);

}  // namespace ouro::kv
