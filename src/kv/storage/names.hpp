// Which keys of a bucket does this node have, in the order of their names?
//
// Keys lie by token, which scatters them. The table `names` has a row for each, by bucket and name,
// that says where it lies: so a list reads as many rows as it tells keys, however large the bucket
// is. A row comes into being with its key and goes with it, in the same batch; so none is missing.
// One may be left over for a while where a key went without a batch, because its time was over.
// A key of which only idempotency records are left has no row.
#pragma once

#include "base/result.hpp"
#include "engine/batch.hpp"
#include "kv/model/object.hpp"
#include "ring/token.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::kv {

/// What the row of a name says.
struct NameEntry {
  ring::Token token = 0;
  std::uint64_t expires = 0;  ///< When the last value of the key expires; 0: one never does.

  bool operator==(const NameEntry&) const = default;
};

/// All names of a bucket begin with it, and go on with the key.
std::string names_prefix(std::string_view bucket, std::uint64_t generation);
/// The row that belongs to a key of the table `data`; empty for what is no data key.
std::string name_row(std::string_view data_key);

std::string encode_name(const NameEntry& entry);
/// Sets `links`, if the row has them, to a part of `value`.
Result<NameEntry> decode_name(std::string_view value, std::string_view* links = nullptr);
/// Puts a row whose value is `entry`, a result of encode_name(), and perhaps IndexRow::links.
void put_linked_row(engine::Batch& batch, std::string_view row, std::string_view entry,
                    std::string_view links);

/// Whether a key with this object has a row.
bool has_name(const Object& object);
/// NameEntry::expires of that row.
std::uint64_t name_expiry(const Object& object);

/// Adds to `batch` what the change of a key from `before` to `after` means for its name.
void put_name(engine::Batch& batch, std::string_view data_key, const Object& before,
              const Object& after);
void remove_name(engine::Batch& batch, std::string_view data_key);

}  // namespace ouro::kv
