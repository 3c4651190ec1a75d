#include "strong/model/holds.hpp"

#include <utility>

namespace ouro::strong {

Claims claims_of(const ReadSet& reads) {
  Claims claims;
  claims.rows.reserve(reads.keys.size() + 1);
  for (const NamedKey& named : reads.keys)
    claims.rows.push_back({row_key(RowKind::key, named.key), named.exclusive});
  if (!reads.receipt.empty())
    claims.rows.push_back({row_key(RowKind::receipt, reads.receipt), true});
  return claims;
}

bool HoldTable::is_free(const ReadSet& reads) const {
  return requests_.empty() || !blocked(claims_of(reads), next_);
}

HoldTable::Id HoldTable::add(Claims claims) {
  const Id id = next_++;
  const bool free = !blocked(claims, id);
  for (const Claims::Row& row : claims.rows) {
    RowQueue& queue = rows_[row.key];
    queue.all.insert(id);
    if (row.exclusive) queue.exclusive.insert(id);
  }
  if (claims.range) ranges_.insert(id);
  requests_.emplace(id, Claimant{std::move(claims), free});
  return id;
}

std::vector<HoldTable::Id> HoldTable::remove(Id id) {
  const Claims claims = std::move(requests_.at(id).claims);
  requests_.erase(id);
  ranges_.erase(id);

  std::set<Id> candidates = ranges_;
  for (const Claims::Row& row : claims.rows) {
    const auto found = rows_.find(row.key);
    if (found == rows_.end()) continue;
    RowQueue& queue = found->second;
    queue.all.erase(id);
    queue.exclusive.erase(id);
    if (queue.all.empty()) {
      rows_.erase(found);
      continue;
    }
    candidates.insert(*queue.all.begin());
    if (!row.exclusive) continue;
    for (auto next = queue.all.upper_bound(id);
         next != queue.all.end() && !queue.exclusive.contains(*next); ++next)
      candidates.insert(*next);
  }
  if (claims.range) {
    for (auto row = rows_.lower_bound(claims.range->start);
         row != rows_.end() && row->first < claims.range->end; ++row)
      candidates.insert(*row->second.all.begin());
  }

  std::vector<Id> grants;
  for (const Id candidate : candidates) {
    Claimant& request = requests_.at(candidate);
    if (request.granted || blocked(request.claims, candidate)) continue;
    request.granted = true;
    grants.push_back(candidate);
  }
  return grants;
}

bool HoldTable::blocked(const Claims& claims, Id id) const {
  const auto has_earlier = [id](const std::set<Id>& ids) {
    return !ids.empty() && *ids.begin() < id;
  };
  for (const Claims::Row& row : claims.rows) {
    const auto found = rows_.find(row.key);
    if (found != rows_.end() &&
        has_earlier(row.exclusive ? found->second.all : found->second.exclusive))
      return true;
    if (!row.exclusive) continue;
    for (auto other = ranges_.begin(); other != ranges_.end() && *other < id; ++other) {
      const engine::Range& range = *requests_.at(*other).claims.range;
      if (row.key >= range.start && row.key < range.end) return true;
    }
  }
  if (!claims.range) return false;
  for (auto row = rows_.lower_bound(claims.range->start);
       row != rows_.end() && row->first < claims.range->end; ++row)
    if (has_earlier(row->second.exclusive)) return true;
  return false;
}

}  // namespace ouro::strong
