#include "strong/model/leases.hpp"

#include "base/check.hpp"
#include "strong/model/encoding.hpp"

namespace ouro::strong {
namespace {

constexpr std::size_t lease_record_overhead = 224;
constexpr std::size_t listed_key_overhead = 80;

}  // namespace

void LeaseTable::restore(Revision id, LeaseRow row) {
  memory_ += lease_record_overhead + row.user.size();
  if (row.ended)
    ended_.insert(id);
  else
    deadlines_.emplace(row.expires, id);
  records_[id].row = std::move(row);
}

bool LeaseTable::restore_key(Revision id, std::string key) {
  const auto found = records_.find(id);
  const std::size_t size = listed_key_overhead + key.size();
  if (found == records_.end() || !found->second.keys.insert(std::move(key)).second) return false;
  memory_ += size;
  return true;
}

const LeaseTable::Record* LeaseTable::live(Revision id) const {
  const auto found = records_.find(id);
  return found == records_.end() || found->second.row.ended ? nullptr : &found->second;
}

std::optional<Failure> LeaseTable::check_use(Revision id, const Caller& caller) const {
  const Record* const record = live(id);
  if (record == nullptr) return unknown_lease(id);
  if (caller.administrator || caller.user == record->row.user) return std::nullopt;
  return Failure{FailureCode::forbidden,
                 "lease " + format_revision(id) +
                     " belongs to another user; only its creator or an administrator of the bucket "
                     "may use it"};
}

std::optional<Revision> LeaseTable::due(ShardTime now) const {
  if (deadlines_.empty() || deadlines_.begin()->first > now) return std::nullopt;
  return deadlines_.begin()->second;
}

ShardTime LeaseTable::next_deadline() const {
  return deadlines_.empty() ? no_expiry : deadlines_.begin()->first;
}

std::vector<Revision> LeaseTable::ended_among(std::vector<Revision> ids) const {
  std::erase_if(ids, [this](Revision id) { return live(id) != nullptr; });
  return ids;
}

std::vector<Revision> LeaseTable::ended_in(const KeyRange& range) const {
  std::vector<Revision> ids;
  for (const Revision id : ended_) {
    const auto& keys = records_.at(id).keys;
    const auto first = keys.lower_bound(range.start);
    if (first != keys.end() && range.contains(*first)) ids.push_back(id);
  }
  return ids;
}

void LeaseTable::grant(Revision id, LeaseRow row, RowChanges& changes) {
  check(records_.empty() || records_.rbegin()->first < id);
  changes.push_back(put_row(row_key(RowKind::lease, id), row));
  restore(id, std::move(row));
}

void LeaseTable::renew(Revision id, ShardTime now, RowChanges& changes) {
  check(live(id) != nullptr);
  LeaseRow& row = records_.at(id).row;
  deadlines_.erase({row.expires, id});
  row.expires = lease_deadline(now, row.ttl_seconds);
  deadlines_.emplace(row.expires, id);
  changes.push_back(put_row(row_key(RowKind::lease, id), row));
}

void LeaseTable::attach(Revision id, const std::string& key, RowChanges& changes) {
  check(live(id) != nullptr);
  if (restore_key(id, key))
    changes.push_back({row_key(RowKind::attachment, id, key), SharedBytes()});
}

void LeaseTable::end(Revision id, RowChanges& changes) {
  check(live(id) != nullptr);  // a lease ends once
  Record& record = records_.at(id);
  ended_.insert(id);
  deadlines_.erase({record.row.expires, id});
  record.row.ended = true;
  if (record.keys.empty())
    erase(id, changes);
  else
    changes.push_back(put_row(row_key(RowKind::lease, id), record.row));
}

void LeaseTable::detach(Revision id, const std::string& key, RowChanges& changes) {
  const auto found = records_.find(id);
  if (found == records_.end() || found->second.keys.erase(key) == 0) return;
  memory_ -= listed_key_overhead + key.size();
  changes.push_back(delete_row(row_key(RowKind::attachment, id, key)));
  if (found->second.row.ended && found->second.keys.empty()) erase(id, changes);
}

void LeaseTable::erase(Revision id, RowChanges& changes) {
  memory_ -= lease_record_overhead + records_.at(id).row.user.size();
  records_.erase(id);
  ended_.erase(id);
  changes.push_back(delete_row(row_key(RowKind::lease, id)));
}

Failure unknown_lease(Revision id) {
  return {FailureCode::lease_not_found,
          "lease " + format_revision(id) + " does not exist or has ended; grant a new one"};
}

Failure lease_memory_exhausted() {
  return {FailureCode::too_many,
          "the leases, attached keys and locks of this bucket have reached their limit of " +
              std::to_string(lease_memory_max >> 20) + " MiB; revoke leases or use another bucket"};
}

}  // namespace ouro::strong
