// What the Service is asked about the indexes of a strong bucket, and what it returns.
#pragma once

#include "strong/request.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ouro::kv {
struct QueryBody;
struct QueryPage;
}  // namespace ouro::kv

namespace ouro::strong {

/// One page of a query through an index of the metadata.
struct IndexQuery {
  std::string index{};                          ///< Its name.
  std::shared_ptr<const kv::QueryBody> body{};  ///< Its `limit` and `cursor` are ignored.
  std::size_t limit = 100;                      ///< 1 to 10,000. An aggregation ignores it.
  std::string cursor{};
  bool snapshot = false;  ///< All pages show one cut.
};

/// One page of the keys whose positions (RowSchema) in an index lie in a range.
struct IndexScan {
  std::uint64_t index = 0;  ///< IndexSpec::id.
  /// Only keys with this prefix are returned. If it lies within one placement partition, one shard
  /// is read, and otherwise all.
  std::string key_prefix{};
  std::string start{};  ///< Inclusive; empty: from the first position.
  std::string end{};    ///< Exclusive; empty: to the last position.
  bool reverse = false;
  std::size_t limit = 1000;                   ///< 1 to 10,000.
  std::size_t bytes_max = listing_bytes_max;  ///< As in List.
  /// If not empty, the items of a table may lack all other attributes.
  std::vector<std::string> attributes{};
  /// If false, a shard may return an item without reading it: with only its key and its position.
  bool values = true;
};

struct IndexListing {
  /// With values, in the order of the scan. A page may be short or empty and not be the last.
  std::vector<Listed> items{};
  bool more = false;
  std::string next{};  ///< If `more`: the `start` of the next page or, in reverse, its `end`.
  std::vector<std::string> positions{};  ///< Of the items, without IndexScan::values.
};

/// Reserves, for about a second, the first `count` candidates of an update that are not reserved.
/// Each is a hash of a key and its ETag, so a write makes its key free.
struct Reserve {
  std::vector<std::uint64_t> candidates{};  ///< Up to listing_items_max.
  std::uint32_t count = 0;
  std::vector<std::uint64_t> released{};  ///< Earlier reservations that were not used.
};

struct Reserved {
  std::vector<std::uint32_t> places{};  ///< In Reserve::candidates, ascending.
};

struct IndexProgress {
  enum class State : std::uint8_t { building, ready, failed };

  State state = State::building;
  unsigned percent = 0;                      ///< Of the shards, those that have built their part.
  std::vector<std::uint32_t> waiting_for{};  ///< The other shards, and those that did not respond.
  /// If it has failed: two keys with the same unique value, or one whose values cannot be listed.
  std::vector<std::string> duplicates{};
  std::vector<std::string> oversized{};  ///< As kv::IndexReport::oversized.
  std::vector<std::string> unchecked{};  ///< As many of the keys that a unique index cannot check.
};

}  // namespace ouro::strong
