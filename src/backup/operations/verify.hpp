// Reads backups completely, and names what is damaged or missing.
#pragma once

#include "backup/repository.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ouro::backup {

/// Verifies each chunk with its patches once, however many backups use that chain.
class ChunkVerifier {
 public:
  ChunkVerifier(Repository& repository, unsigned workers)
      : repository_(repository), workers_(workers) {}

  /// Returns one sentence for each damaged or missing chunk of the buckets. An error means that
  /// the destination could not be read.
  Result<std::vector<std::string>> verify(const std::vector<BucketBackup>& buckets,
                                          const MasterKey* key);

 private:
  Repository& repository_;
  unsigned workers_;
  std::map<Sha256Digest, std::string> known_;  // the damage of each chain; empty if it is intact
};

struct VerifiedBackup {
  Summary summary{};  ///< Only `id` if the manifest is unreadable.
  std::vector<std::string> problems{};
  bool lacks_key = false;  ///< It was not read, because its key was not given.
};

/// Verifies the backup that `wanted` names, or all if it is empty. A backup whose key is not given
/// has that as its problem; if that applies to all, it is an invalid_argument error.
Result<std::vector<VerifiedBackup>> verify_backups(Repository& repository,
                                                   const std::string& wanted, unsigned workers);

}  // namespace ouro::backup
