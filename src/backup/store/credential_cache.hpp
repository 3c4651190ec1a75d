// Keeps the S3 credentials of a run current.
#pragma once

#include "backup/environment.hpp"
#include "backup/store/credential_source.hpp"

#include <mutex>

namespace ouro::backup {

/// Renews credentials five minutes before they expire, or halfway through a shorter life, and when
/// the server rejects them. Thread-safe; one thread loads at a time.
class CredentialCache {
 public:
  /// `first` was loaded from `source` at `now`. `environment` receives warnings.
  CredentialCache(CredentialSource source, S3Credentials first, WallTime now,
                  Environment& environment);

  /// Renews the credentials first if that is due. If renewing fails, or another thread is at it,
  /// the old ones are returned: they may still be valid.
  S3Credentials get(WallTime now);

  /// Whether there are now other credentials than `rejected`. Errors are those of the source.
  Result<bool> replace(const S3Credentials& rejected, WallTime now);

  bool renewable() const { return source_.renewable; }

 private:
  S3Credentials current();
  bool is_due(WallTime now);
  Status load(WallTime now);

  const CredentialSource source_;
  Environment& environment_;
  std::mutex loading_;  // taken before mutex_

  std::mutex mutex_;  // guards the rest
  S3Credentials current_;
  WallTime renew_at_;
};

}  // namespace ouro::backup
