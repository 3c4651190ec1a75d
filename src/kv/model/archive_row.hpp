// The rows in which archived idempotency records are stored and transferred (rule R25).
#pragma once

#include "base/result.hpp"
#include "kv/model/archived_request.hpp"
#include "ring/token.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::kv {

/// Of all rows, in the table `clocks`.
constexpr std::string_view archive_prefix = "q";

/// Rows are ordered by position, so those of an arc are adjacent however the ring is divided.
struct ArchiveRowKey {
  std::uint16_t position = 0;  ///< The key's arc in a ring of ring::arc_count_max arcs.
  std::uint32_t time = 0;      ///< ArchivedRequest::time.
  std::uint64_t id = 0;        ///< A hash of the data key and the idempotency key.
};

struct ArchiveRow {
  ArchiveRowKey key{};
  /// With the generation, it determines the replication group. Borrowed.
  std::string_view bucket{};
  std::uint64_t generation = 0;
  ArchivedRequest record{};
};

/// ArchiveRowKey::position of a key's records.
std::uint16_t archive_position(ring::Token token);
/// ArchiveRowKey::id of a key's record with this RequestId::key.
std::uint64_t archive_id(std::string_view data_key, std::uint64_t request_key);

std::string encode_archive_key(const ArchiveRowKey& key);
std::string encode_archive_value(const ArchiveRow& row);
/// The result borrows from `value`. Error corruption for malformed bytes.
Result<ArchiveRow> decode_archive_row(std::string_view key, std::string_view value);

}  // namespace ouro::kv
