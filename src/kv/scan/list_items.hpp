// From what replicas told to what a client is told.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/model/object.hpp"
#include "kv/scan/lister.hpp"
#include "kv/scan/merge_pages.hpp"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ouro::kv {

/// A listed key and its place among all keys.
struct ListItem {
  std::string data_key;
  Listed listed;
  bool diverged = false;  ///< As MergedKey::diverged.
};

/// Nothing if the key does not exist: deleted, or expired at `now`. `live`: its values.
std::optional<Listed> listed_of(std::string key, std::vector<PageValue> live,
                                cluster::Conflicts conflicts, WallTime now);
std::optional<ListItem> list_item(MergedKey key, cluster::Conflicts conflicts, WallTime now);

/// The entries of a key that was read with PageOrder::records. Errors: those of decode_record().
Result<std::vector<Sibling>> entries_of(const std::vector<PageValue>& records);

/// The value of a document or counter that was read with PageOrder::records; nothing if it does not
/// exist. Errors: those of decode_record().
Result<std::optional<FoundValue>> rendered_records(const std::vector<PageValue>& records,
                                                   WallTime now);

/// Whether typed_etag() needs PageOrder::records. A counter's ETag covers its sum; the others need
/// only dots.
constexpr bool etag_needs_records(cluster::BucketType type) {
  return type == cluster::BucketType::counter;
}

/// The ETag that a read of a typed key returns; nothing if the key does not exist. It is empty if a
/// record is malformed, which must not look like a delete.
std::optional<std::string> typed_etag(const std::vector<PageValue>& live, cluster::BucketType type,
                                      WallTime now);

/// Where a list by token gives up being sorted: more than sorted_keys_max keys, or as it looks
/// after `seen` of `all` arcs.
bool too_many_to_sort(std::size_t keys, std::size_t seen, std::size_t all);

}  // namespace ouro::kv
