#include "strong/model/holds.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

bool conflicts(const Claims::Range& held, const Claims& claims) {
  const auto has_row = [&held](const Claims::Row& row) {
    return (held.exclusive || row.exclusive) && row.key >= held.rows.start &&
           row.key < held.rows.end;
  };
  const auto overlaps = [&held](const Claims::Range& range) {
    return (held.exclusive || range.exclusive) &&
           std::max(held.rows.start, range.rows.start) < std::min(held.rows.end, range.rows.end);
  };
  return std::ranges::any_of(claims.rows, has_row) || std::ranges::any_of(claims.ranges, overlaps);
}

}  // namespace

Claims claims_of(const ReadSet& reads) {
  Claims claims;
  claims.rows.reserve(reads.keys.size() + 1);
  for (const NamedKey& named : reads.keys)
    claims.rows.push_back({row_key(RowKind::key, named.key), named.exclusive});
  if (!reads.receipt.empty())
    claims.rows.push_back({row_key(RowKind::receipt, reads.receipt), true});
  for (const std::string& claim : reads.claims) claims.rows.push_back({claim, true});
  for (const NamedRange& named : reads.ranges)
    claims.ranges.push_back({rows_of(named.range), named.exclusive});
  return claims;
}

bool HoldTable::is_free(const ReadSet& reads) const {
  return requests_.empty() || !blocked(claims_of(reads), next_);
}

bool HoldTable::any_of(const std::function<bool(const Claims&)>& matches) const {
  return std::ranges::any_of(requests_,
                             [&](const auto& each) { return matches(each.second.claims); });
}

std::vector<HoldTable::Id> HoldTable::matching(
    const std::function<bool(const Claims&)>& matches) const {
  std::vector<Id> found;
  for (const auto& [id, request] : requests_)
    if (matches(request.claims)) found.push_back(id);
  return found;
}

std::set<HoldTable::Id> HoldTable::writers_in(const engine::Range& rows) const {
  const Claims::Range reader{rows};
  std::set<Id> writers;
  for (const auto& [id, request] : requests_)
    if (request.granted && conflicts(reader, request.claims)) writers.insert(writers.end(), id);
  return writers;
}

HoldTable::Id HoldTable::add(Claims claims) {
  const Id id = next_++;
  const bool free = !blocked(claims, id);
  for (const Claims::Row& row : claims.rows) {
    RowQueue& queue = rows_[row.key];
    queue.all.insert(id);
    if (row.exclusive) queue.exclusive.insert(id);
  }
  if (!claims.ranges.empty()) ranges_.insert(id);
  requests_.emplace(id, Claimant{std::move(claims), free});
  return id;
}

std::vector<HoldTable::Id> HoldTable::remove(Id id) {
  check(requests_.contains(id));  // a hold is released once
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
  for (const Claims::Range& range : claims.ranges) {
    for (auto row = rows_.lower_bound(range.rows.start);
         row != rows_.end() && row->first < range.rows.end; ++row) {
      const std::set<Id>& queued = row->second.all;
      candidates.insert(queued.begin(), range.exclusive ? queued.end() : ++queued.begin());
    }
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
  }
  for (auto other = ranges_.begin(); other != ranges_.end() && *other < id; ++other)
    for (const Claims::Range& held : requests_.at(*other).claims.ranges)
      if (conflicts(held, claims)) return true;
  for (const Claims::Range& range : claims.ranges)
    for (auto row = rows_.lower_bound(range.rows.start);
         row != rows_.end() && row->first < range.rows.end; ++row)
      if (has_earlier(range.exclusive ? row->second.all : row->second.exclusive)) return true;
  return false;
}

}  // namespace ouro::strong
