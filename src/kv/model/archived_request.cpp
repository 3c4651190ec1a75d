#include "kv/model/archived_request.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "kv/model/fenced_retries.hpp"
#include "kv/model/retries.hpp"
#include "kv/model/types/document_history.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace ouro::kv {
namespace {

bool has_entry(const std::vector<Sibling>& live, const Sibling& entry) {
  const auto at = std::ranges::lower_bound(live, entry.dot, {}, &Sibling::dot);
  return at != live.end() && at->dot == entry.dot && at->removed == entry.removed;
}

CounterEntry counter_part_of(const Sibling& entry) {
  if (entry.kind != EntryKind::share) return {};
  return decode_counter_entry(entry.value).value_or(CounterEntry());
}

/// Appends the entry's records for which `wanted(key, tag)` holds.
template <class Wanted>
void collect_requests(const Sibling& entry, const Wanted& wanted,
                      std::vector<ArchivedRequest>& out) {
  const auto take = [&out](const Receipt& receipt) {
    if (receipt.time != Receipt::lapsed)
      out.push_back({{receipt.key, receipt.content}, receipt.dot, receipt.time, !receipt.tag});
  };
  for (const Receipt& receipt : entry.receipts)
    if (wanted(receipt.key, receipt.tag)) take(receipt);
  if (!entry.idempotency_key.empty() && wanted(hash64(entry.idempotency_key), entry.tag))
    take(receipt_of(entry));
  const CounterEntry counter = counter_part_of(entry);
  for (const CounterAttempt& attempt : counter.recent) {
    if (!wanted(attempt.request, attempt.tag)) continue;
    const std::uint64_t content =
        attempt.removes ? counter_content({}) : counter_content(attempt.amount);
    const RequestId request{attempt.request, content};
    out.push_back({request, entry.dot, attempt.time, !attempt.tag, attempt.slot, attempt.sequence});
    if (const auto amount = static_cast<std::int64_t>(attempt.amount); amount == attempt.amount)
      out.back().amount = amount;
  }
}

/// The requests of which some entries have records.
class KeptRequests {
 public:
  void add(const Sibling& entry) {
    const CounterEntry counter = counter_part_of(entry);
    keys_.reserve(keys_.size() + entry.receipts.size() + counter.recent.size());
    for (const Receipt& receipt : entry.receipts) keys_.push_back(receipt.key);
    for (const CounterAttempt& attempt : counter.recent) keys_.push_back(attempt.request);
    horizon_ = std::max({horizon_, entry.horizon, counter.horizon});
  }

  bool empty() const { return keys_.empty(); }

  /// A record above the horizon can only have given way to its session's next request.
  bool evicted(std::uint64_t key, const SessionTag& tag) {
    if (tag.birth > horizon_) return false;
    // Records keep their order, so the next one is usually the one that is asked for.
    for (std::size_t left = keys_.size(); left > 0; --left) {
      if (next_ == keys_.size()) next_ = 0;
      if (keys_[next_++] == key) return false;
    }
    return true;
  }

 private:
  std::vector<std::uint64_t> keys_;
  std::size_t next_ = 0;
  std::uint64_t horizon_ = 0;
};

}  // namespace

bool ArchivedRequest::answers_retries(std::uint64_t now) const {
  return opaque && now / 1'000'000 <= std::uint64_t{time} + retry_window_seconds;
}

bool ArchivedRequest::is_needed(const Retention& retention) const {
  return answers_retries(retention.now) || time >= retention.synced / 1'000'000;
}

// After the window, an opaque key may name a new write.
bool ArchivedRequest::matches(const RequestId& other, std::uint64_t seconds) const {
  return request == other && (!opaque || seconds <= std::uint64_t{time} + retry_window_seconds);
}

std::string encode_archived(const ArchivedRequest& record) {
  std::string bytes;
  {
    Writer out(bytes, write_id_size_max + 6 * varint_size_max);
    put_write_id(out, {record.dot, record.request});
    out.fixed(record.time);
    out.varint(record.opaque ? 1 : 0);
    out.varint(record.slot);
    out.varint(record.sequence.epoch);
    out.varint(record.sequence.counter);
    if (record.amount != 0) out.varint(static_cast<std::uint64_t>(record.amount));
  }
  return bytes;
}

Result<ArchivedRequest> decode_archived(std::string_view bytes) {
  Reader reader(bytes);
  const WriteId write = read_write_id(reader);
  ArchivedRequest record{write.request, write.dot};
  record.time = reader.fixed<std::uint32_t>();
  record.opaque = reader.varint_up_to(1) == 1;
  record.slot = reader.varint();
  record.sequence.epoch = reader.varint();
  record.sequence.counter = reader.varint();
  if (reader.ok() && !reader.finished()) {
    record.amount = static_cast<std::int64_t>(reader.varint());
    if (record.request.content != counter_content(record.amount) || record.amount == 0)
      reader.fail();
  }
  if (!reader.finished() || !write)
    return Error{ErrorCode::corruption, "an archived idempotency record is malformed"};
  return record;
}

std::uint64_t counter_content(std::optional<CounterValue> amount) {
  return amount ? hash64(decimal(*amount)) : 0;
}

bool may_have_evicted(const Sibling& entry) {
  constexpr std::size_t attempt_size_min = 18;
  return entry.kind == EntryKind::share ? entry.value.size() >= receipts_least * attempt_size_min
                                        : entry.receipts.size() >= receipts_least;
}

std::vector<ArchivedRequest> evicted_requests(const std::vector<Sibling>& before,
                                              const std::vector<Sibling>& after) {
  KeptRequests kept;
  for (const Sibling& entry : after)
    if (may_have_evicted(entry) && !has_entry(before, entry)) kept.add(entry);
  if (kept.empty()) return {};
  std::vector<ArchivedRequest> evicted;
  const auto is_evicted = std::bind_front(&KeptRequests::evicted, &kept);
  for (const Sibling& entry : before)
    if (!has_entry(after, entry)) collect_requests(entry, is_evicted, evicted);
  return evicted;
}

std::optional<ArchivedRequest> recorded_request(const std::vector<Sibling>& live,
                                                std::uint64_t key) {
  std::vector<ArchivedRequest> found;
  const auto has_key = [key](std::uint64_t other, const SessionTag&) { return other == key; };
  for (const Sibling& entry : live) collect_requests(entry, has_key, found);
  if (found.empty()) return std::nullopt;
  found.front().amount = 0;  // a retry does not need it
  return found.front();
}

std::vector<std::string> requests_to_fence(const std::vector<Sibling>& live, std::uint64_t birth) {
  std::vector<ArchivedRequest> found;
  const auto passes = [birth](std::uint64_t, const SessionTag& tag) {
    return !is_born_before(tag, birth);
  };
  for (const Sibling& entry : live) collect_requests(entry, passes, found);
  std::vector<std::string> names;
  for (const ArchivedRequest& record : found)
    if (record.request && std::uint64_t{record.time} * 1'000'000 + remains_time >= birth)
      names.push_back(fenced_request_name(record.request.key, record.opaque));
  return names;
}

bool has_record_gap(const std::vector<Sibling>& before, const std::vector<Sibling>& after) {
  if (after.size() < 2 || after.front().kind != EntryKind::share) return false;
  const auto is_opaque = [](const CounterAttempt& attempt) { return !attempt.tag; };
  return std::ranges::any_of(after, [&](const Sibling& entry) {
    if (!may_have_evicted(entry) || has_entry(before, entry)) return false;
    const CounterEntry next = counter_part_of(entry);
    // Records are evicted oldest first, so none was missed if the oldest that remains is known.
    bool misses_opaque =
        std::cmp_greater_equal(std::ranges::count_if(next.recent, is_opaque), receipts_least);
    std::uint64_t known_birth = 0;
    for (const Sibling& old : before) {
      if (has_entry(after, old)) continue;
      const CounterEntry replaced = counter_part_of(old);
      known_birth = std::max(known_birth, replaced.horizon);
      for (const CounterAttempt& attempt : replaced.recent) {
        known_birth = std::max(known_birth, attempt.tag.birth);
        misses_opaque = misses_opaque && attempt.request != next.recent.front().request;
      }
    }
    return misses_opaque || next.horizon > known_birth;
  });
}

}  // namespace ouro::kv
