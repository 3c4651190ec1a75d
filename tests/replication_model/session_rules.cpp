#include "session_rules.hpp"

#include <algorithm>
#include <utility>

namespace ouro::replication_model::sessions {
namespace {

std::vector<Record> all_records(const std::vector<Entry>& entries) {
  std::vector<Record> records;
  for (const Entry& entry : entries) {
    records.insert(records.end(), entry.records.begin(), entry.records.end());
    if (entry.own) records.push_back(*entry.own);
  }
  return records;
}

bool is_superseded(const Record& record, const std::vector<Record>& by) {
  return std::ranges::any_of(by, [&](const Record& other) {
    return other.session == record.session && other.birth > record.birth;
  });
}

int highest_horizon(const std::vector<Entry>& entries) {
  int horizon = 0;
  for (const Entry& entry : entries) horizon = std::max(horizon, entry.horizon);
  return horizon;
}

bool is_live(const std::vector<Entry>& entries, int dot) {
  return std::ranges::find(entries, dot, &Entry::dot) != entries.end();
}

/// Whether the value is an attempt of a request of which another attempt was replaced.
bool is_cancelled(const Entry& value, const std::vector<Entry>& live) {
  if (value.hidden || !value.own) return false;
  return std::ranges::any_of(live, [&](const Entry& by) {
    return std::ranges::any_of(by.records, [&](const Record& record) {
      return record.same_request(*value.own) && record.dot != value.dot;
    });
  });
}

}  // namespace

bool Rules::has_record(const Replica& replica, const Record& request) {
  return std::ranges::any_of(all_records(replica.live),
                             [&](const Record& record) { return record.same_request(request); });
}

std::optional<int> Rules::reject(const Replica& replica, int node, const Record& request,
                                 int begun) const {
  int horizon = flaw_ == Flaw::no_horizon ? 0 : highest_horizon(replica.live);
  if (flaw_ == Flaw::own_horizon_only) {
    const auto own = std::ranges::find(replica.live, node + 1, &Entry::part);
    horizon = own == replica.live.end() ? 0 : own->horizon;
  }
  const bool superseded =
      flaw_ != Flaw::session_not_compared && is_superseded(request, all_records(replica.live));
  const bool too_old = flaw_ != Flaw::no_age_limit && request.birth + birth_age_max < now;
  const int date = flaw_ == Flaw::lead_judged_at_commit ? now : begun;
  const bool too_new =
      flaw_ != Flaw::no_lead_limit && request.birth > std::max(date, horizon) + birth_lead_max;
  if (request.birth > horizon && !superseded && !too_old && !too_new) return std::nullopt;
  return std::max(now, horizon + 1);
}

bool Rules::is_pinned(const Record& record) const {
  return flaw_ != Flaw::no_pins && record.retry && record.stamp >= synced * stamps_per_step;
}

void Rules::inherit(Entry& heir, const Entry& from) const {
  const bool drops =
      flaw_ == Flaw::horizon_not_inherited || (flaw_ == Flaw::delete_drops_horizon && heir.hidden);
  if (!drops) heir.horizon = std::max(heir.horizon, from.horizon);
  for (const Record& record : all_records({from}))
    if (std::ranges::find(heir.records, record.dot, &Record::dot) == heir.records.end())
      heir.records.push_back(record);
}

void Rules::evict(Entry& entry) {
  const std::vector<Record> all = entry.records;
  std::erase_if(entry.records, [&](const Record& record) { return is_superseded(record, all); });
  std::ranges::stable_sort(entry.records, {}, &Record::birth);
  auto unpinned = static_cast<std::size_t>(
      std::ranges::count_if(entry.records, [this](const Record& r) { return !is_pinned(r); }));
  std::vector<Record> kept;
  for (const Record& record : entry.records) {
    if (is_pinned(record) || unpinned <= records_max) {
      kept.push_back(record);
      continue;
    }
    --unpinned;
    if (flaw_ == Flaw::horizon_is_last_evicted) entry.horizon = 0;
    entry.horizon = std::max(entry.horizon, record.birth);
    if (!record.retry) evicted.set(record.dot);
  }
  entry.records = kept;
}

bool Rules::is_replaced_by(const Entry& entry, int node, const Write& write) const {
  if (entry.hidden) return true;
  if (write.exact) return write.context[entry.dot];
  if (write.removes || type_ == Type::value) return true;
  return type_ == Type::counter ? entry.part == node + 1
                                : entry.part == 0 || entry.part == write.field;
}

Dots Rules::repeated(const Replica& replica) {
  Dots dots;
  for (const Entry& entry : replica.live) dots |= entry.repeated;
  const std::vector<Record> records = all_records(replica.live);
  for (const Record& one : records)
    for (const Record& other : records)
      if (one.dot != other.dot && one.same_request(other)) dots.set(one.dot);
  return dots;
}

Dots Rules::apply(Replica& replica, int node, const Write& write) {
  Entry entry{.dot = next_dot++, .hidden = write.removes};
  entry.write = entry.dot;
  entry.stamp = (flaw_ == Flaw::stamp_at_commit ? now : write.begun) * stamps_per_step;
  if (type_ == Type::counter) entry.repeated = repeated(replica);
  if (type_ == Type::counter && !write.removes) {
    entry.part = node + 1;
    entry.adds.set(entry.dot);
  }
  for (const Entry& old : replica.live) {
    entry.stamp = std::max(entry.stamp, old.stamp + 1);
    entry.floor |= old.floor;
    if (!is_replaced_by(old, node, write)) continue;
    inherit(entry, old);
    (write.removes ? entry.floor : entry.adds) |= old.adds;
    replaced.set(old.dot);
  }
  std::erase_if(replica.live, [&](const Entry& old) { return is_replaced_by(old, node, write); });
  if (type_ != Type::counter) replica.rest |= write.context;
  if (std::optional<Record> record = write.record) {
    record->dot = entry.dot;
    record->stamp = entry.stamp;
    if (type_ == Type::value)
      entry.own = record;
    else
      entry.records.push_back(*record);
  }
  evict(entry);
  Dots dots;
  dots.set(entry.dot);
  replica.live.push_back(entry);
  if (type_ == Type::document && !write.removes) {
    dots.set(next_dot);
    replica.live.push_back(
        {.dot = next_dot++, .stamp = entry.stamp, .part = write.field, .write = entry.write});
  }
  replica.seen |= dots;
  return dots;
}

/// Keeps what the entries in `gone` knew and no live one does, in a hidden entry with a new dot.
void Rules::keep_late_records(Replica& replica, const std::vector<Entry>& gone) {
  const std::vector<Record> kept = all_records(replica.live);
  const int horizon = highest_horizon(replica.live);
  Entry late;
  for (const Entry& entry : gone) {
    const int lapsed_by = flaw_ == Flaw::late_records_lapse_by_clock ? now : synced;
    if (entry.stamp / stamps_per_step + remains_time <= lapsed_by) continue;
    late.stamp = std::max(late.stamp, entry.stamp);
    inherit(late, entry);
  }
  late.hidden = true;
  if (flaw_ == Flaw::late_entry_drops_horizon) late.horizon = 0;
  std::erase_if(late.records, [&](const Record& record) {
    return std::ranges::find(kept, record.dot, &Record::dot) != kept.end() ||
           is_superseded(record, kept) || (record.birth <= horizon && !is_pinned(record));
  });
  if (late.records.empty() && late.horizon <= horizon) return;
  evict(late);
  late.dot = next_dot++;
  replica.seen.set(late.dot);
  replica.live.push_back(late);
}

void Rules::merge(Replica& replica, const Frame& frame) {
  std::vector<Entry> gone;
  const auto discard = [&](const auto& is_gone) {
    const std::vector<Entry> before = std::exchange(replica.live, {});
    for (const Entry& entry : before)
      (is_gone(entry, before) ? gone : replica.live).push_back(entry);
  };
  discard([&](const Entry& mine, const auto&) {
    return frame.context[mine.dot] && !is_live(frame.live, mine.dot);
  });
  for (const Entry& theirs : frame.live) {
    if (!replica.seen[theirs.dot])
      (replica.rest[theirs.dot] ? gone : replica.live).push_back(theirs);
    replica.seen.set(theirs.dot);
  }
  replica.seen |= frame.names;
  replica.rest |= frame.context;
  // Only a writer that holds a share replaces it, so its records are never missing.
  if (type_ == Type::counter) return;
  keep_late_records(replica, gone);
  gone.clear();
  discard(is_cancelled);
  if (flaw_ != Flaw::cancelling_drops_records) keep_late_records(replica, gone);
}

}  // namespace ouro::replication_model::sessions
