#include "security/identity_trust.hpp"

#include "base/check.hpp"

#include <utility>

namespace ouro::security {

std::string Trust::problems() const {
  std::string text;
  for (const KeySet& set : key_sets)
    if (!set.problem.empty()) text.append(text.empty() ? "" : "; ").append(set.problem);
  return text;
}

void IdentityTrust::publish(Trust trust) {
  check(trust.key_sets.size() == trust.settings.issuers.size());
  const std::uint64_t version = trust.version;
  trust_.publish(std::make_shared<const Trust>(std::move(trust)));
  version_ = version;
}

Instant IdentityTrust::first_missed(const std::string& digest, Instant now) {
  constexpr std::size_t missed_max = 1024;
  const std::lock_guard lock(missed_mutex_);
  if (missed_.size() >= missed_max && !missed_.contains(digest)) missed_.clear();
  Instant& first = missed_.try_emplace(digest, now).first->second;
  if (now - first > std::chrono::minutes(1)) first = now;
  return first;
}

}  // namespace ouro::security
