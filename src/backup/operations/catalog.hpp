// Which backups a destination holds, and which of them to use or to keep.
#pragma once

#include "backup/repository.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::backup {

struct CatalogEntry {
  Summary summary{};     ///< Only `id` if the manifest is unreadable.
  std::string damage{};  ///< Why the manifest is unreadable; empty if it is not.
  std::size_t missing_chunks = 0;

  bool complete() const { return damage.empty() && missing_chunks == 0; }
};

/// Reads all manifests, oldest first, without a key. `present` is the sorted list of the
/// destination's chunks, or null to leave `missing_chunks` at 0.
Result<std::vector<CatalogEntry>> read_catalog(Repository& repository,
                                               const std::vector<Digest>* present);

struct ChunkInventory {
  std::vector<Digest> chunks{};         ///< Sorted.
  std::vector<std::string> partials{};  ///< Files of chunk writes that did not finish.
};
Result<ChunkInventory> list_chunks(Repository& repository);

/// The catalog, with missing chunks counted.
Result<std::vector<CatalogEntry>> list_backups(Repository& repository);

// The rest is pure code.

/// The id that `wanted` names: a whole id, or its sequence number. Errors: not_found, and
/// invalid_argument if several match.
Result<std::string> find_backup(const std::vector<std::string>& ids, const std::string& wanted);

/// The backup to restore by default: the newest of `cluster`, or else the newest if all are of one
/// cluster. It never passes over an unreadable manifest. Errors: not_found, corruption, and
/// invalid_argument if the user must choose.
Result<std::string> latest_backup(const std::vector<CatalogEntry>& catalog, std::uint64_t cluster);

/// The ids that are older than the newest `keep` complete backups of their cluster.
std::vector<std::string> expired_backups(const std::vector<CatalogEntry>& catalog,
                                         std::size_t keep);

}  // namespace ouro::backup
