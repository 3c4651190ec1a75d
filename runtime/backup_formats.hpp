// How a node and `ouro backup` agree on what a backup can hold. See docs/formats/backups.md.
#pragma once

#include <cstdint>
#include <string_view>

namespace ouro {

/// A request header: the highest manifest version that the command writes and restores. Buckets of
/// tables are refused without it.
constexpr std::string_view backup_format_header = "Ouro-Backup-Format";

constexpr std::uint8_t backup_format_max = 8;
/// The first manifest version that lists the tables of a bucket.
constexpr std::uint8_t backup_format_with_tables = 5;
/// The first that has a position in the log of a follower.
constexpr std::uint8_t backup_format_with_log = 6;
/// The first that records who took the backup, and the lineage of its buckets.
constexpr std::uint8_t backup_format_with_origin = 7;
/// The first that names the backup on which it builds, the buckets that it leaves out, and losses.
constexpr std::uint8_t backup_format_with_continuity = 8;

/// The key of the schema record, which holds a bucket's table definitions in a stored backup whose
/// manifest lacks them. It has always expired, and sorts before all stored keys.
constexpr std::string_view schema_record_key = "!";

}  // namespace ouro
