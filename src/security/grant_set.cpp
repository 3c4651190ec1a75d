#include "security/grant_set.hpp"

#include "cluster/state/access_rules.hpp"

#include <algorithm>
#include <iterator>

namespace ouro::security {
namespace {

/// The first key after all that begin with `prefix`; empty if there is none.
std::string key_after_prefix(std::string_view prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.remove_suffix(1);
  std::string next(prefix);
  if (!next.empty()) next.back() = static_cast<char>(static_cast<unsigned char>(next.back()) + 1);
  return next;
}

void remove_covered(std::vector<std::string>& prefixes) {
  std::ranges::sort(prefixes);
  std::vector<std::string> kept;
  for (std::string& prefix : prefixes)
    if (kept.empty() || !prefix.starts_with(kept.back())) kept.push_back(std::move(prefix));
  prefixes = std::move(kept);
}

}  // namespace

GrantSet::GrantSet(std::span<const cluster::Grant> grants) {
  for (const cluster::Grant& grant : grants) {
    verbs_.add(grant.verbs);
    for (std::size_t i = 0; i < cluster::verb_count; ++i) {
      const auto verb = static_cast<Verb>(i);
      if (!grant.verbs.has_any(verb) || cluster::cluster_verbs.has_any(verb)) continue;
      BucketGrants& bucket = buckets_[grant.bucket];
      bucket.verbs.add(verb);
      bucket.prefixes[i].push_back(grant.prefix);
    }
  }
  for (auto& [name, bucket] : buckets_)
    for (Prefixes& prefixes : bucket.prefixes) {
      remove_covered(prefixes);
      size_ += prefixes.size();
    }
}

Verbs GrantSet::verbs_in(std::string_view bucket) const {
  Verbs verbs;
  for (const std::string_view name : {bucket, cluster::all_buckets})
    if (const auto found = buckets_.find(name); found != buckets_.end())
      verbs.add(found->second.verbs);
  return verbs;
}

const std::string* GrantSet::match(Verb verb, std::string_view bucket, std::string_view key) const {
  const std::string* shortest = nullptr;
  for (const std::string_view name : {bucket, cluster::all_buckets}) {
    const auto found = buckets_.find(name);
    if (found == buckets_.end() || !found->second.verbs.has_any(verb)) continue;
    const Prefixes& prefixes = found->second.prefixes[static_cast<std::size_t>(verb)];
    const auto after = std::upper_bound(prefixes.begin(), prefixes.end(), key);
    if (after == prefixes.begin()) continue;
    const std::string& prefix = *std::prev(after);
    if (key.starts_with(prefix) && (shortest == nullptr || prefix.size() < shortest->size()))
      shortest = &prefix;
  }
  return shortest;
}

bool GrantSet::allows_key(Verb verb, std::string_view bucket, std::string_view key) const {
  return match(verb, bucket, key) != nullptr;
}

bool GrantSet::allows_bucket(Verb verb, std::string_view bucket) const {
  return match(verb, bucket, {}) != nullptr;
}

bool GrantSet::allows_range(Verb verb, std::string_view bucket, const KeyRange& range) const {
  std::string next(std::max(range.prefix, range.start));
  std::string end = key_after_prefix(range.prefix);
  if (end.empty() || (!range.end.empty() && range.end < end)) end = range.end;
  if (!end.empty() && next >= end) return verbs_in(bucket).has_any(verb);
  // Each step moves past one granted prefix, so this ends.
  while (const std::string* const prefix = match(verb, bucket, next)) {
    next = key_after_prefix(*prefix);
    if (next.empty() || (!end.empty() && next >= end)) return true;
  }
  return false;
}

bool GrantSet::covers(const GrantSet& other) const {
  if (!verbs_.has_all(other.verbs_)) return false;
  for (const auto& [name, bucket] : other.buckets_)
    for (std::size_t i = 0; i < cluster::verb_count; ++i)
      for (const std::string& prefix : bucket.prefixes[i])
        if (!allows_key(static_cast<Verb>(i), name, prefix)) return false;
  return true;
}

std::vector<cluster::Grant> grants_of(const cluster::AccessState& access,
                                      const cluster::User& user) {
  std::vector<cluster::Grant> grants;
  for (const std::string& name : user.roles)
    if (const cluster::Role* const role = cluster::find_role(access, name))
      grants.insert(grants.end(), role->grants.begin(), role->grants.end());
  return grants;
}

}  // namespace ouro::security
