#include "backup/store/credential_cache.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace ouro::backup {
namespace {

/// The least time between two renewals that no rejection caused, in microseconds.
constexpr WallTime renewal_pause = 10'000'000;

WallTime renewal_time(const S3Credentials& credentials, WallTime now) {
  constexpr WallTime margin_max = 300'000'000;
  if (credentials.expires == 0) return std::numeric_limits<WallTime>::max();
  const WallTime life = std::max(credentials.expires, now) - now;
  return now + std::max(life - std::min(life / 2, margin_max), renewal_pause);
}

}  // namespace

CredentialCache::CredentialCache(CredentialSource source, S3Credentials first, WallTime now,
                                 Environment& environment)
    : source_(std::move(source)),
      environment_(environment),
      current_(std::move(first)),
      renew_at_(renewal_time(current_, now)) {}

S3Credentials CredentialCache::current() {
  const std::lock_guard lock(mutex_);
  return current_;
}

bool CredentialCache::is_due(WallTime now) {
  const std::lock_guard lock(mutex_);
  return now >= renew_at_;
}

Status CredentialCache::load(WallTime now) {
  Result<S3Credentials> loaded = source_.load();
  const std::lock_guard lock(mutex_);
  renew_at_ = loaded ? renewal_time(*loaded, now) : now + renewal_pause;
  if (!loaded) return loaded.error();
  current_ = *std::move(loaded);
  return {};
}

S3Credentials CredentialCache::get(WallTime now) {
  const std::unique_lock loading(loading_, std::try_to_lock);
  if (loading.owns_lock() && is_due(now))
    if (const Status loaded = load(now); !loaded)
      environment_.notify("warning: cannot renew the S3 credentials: " + loaded.error().message);
  return current();
}

Result<bool> CredentialCache::replace(const S3Credentials& rejected, WallTime now) {
  const std::lock_guard loading(loading_);
  if (current() != rejected) return true;
  if (const Status loaded = load(now); !loaded) return loaded.error();
  return current() != rejected;
}

}  // namespace ouro::backup
