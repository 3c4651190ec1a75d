#include "kv/model/corrections.hpp"

#include "base/hash.hpp"
#include "kv/model/retries.hpp"
#include "kv/model/types/counter.hpp"
#include "kv/model/types/document.hpp"
#include "kv/model/types/document_fields.hpp"
#include "kv/model/types/document_history.hpp"
#include "kv/model/types/replaced_fields.hpp"
#include "kv/model/types/share.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

/// The archived record of another attempt than `write`, which stored `entry`.
std::optional<ArchivedRequest> other_attempt(const std::optional<ArchivedRequest>& found,
                                             const WriteId& write, const Sibling& entry) {
  const bool is_other = found && found->dot != write.dot &&
                        found->matches(write.request, entry.stamp.microseconds() / 1'000'000);
  return is_other ? found : std::nullopt;
}

Sibling correction_entry(const std::vector<Sibling>& live, std::uint64_t now) {
  Sibling entry;
  entry.removed = true;
  entry.stamp = std::ranges::min_element(live, {}, &Sibling::stamp)->stamp;
  entry.expires = end_of_delete(live, now);
  return entry;
}

Replacement document_correction(const std::vector<Sibling>& live, const ArchiveLookup& archive,
                                const Retention& retention) {
  std::vector<WriteId> archived;
  WriteId last;
  for (const Sibling& entry : live) {
    if (!archive || !entry.source.request || std::exchange(last, entry.source) == entry.source)
      continue;
    if (const auto other = other_attempt(archive(last.request.key), last, entry))
      archived.push_back({other->dot, other->request});
  }
  ReplacedFields dead = replaced_fields(live, archived);
  Replacement correction = renew_concurrent_fields(live, dead.entries, retention.now);
  ExpiryLimits limits(live);
  const auto copy = [&](const Sibling& entry) {
    correction.replaced.add(entry.dot);
    correction.entries.push_back(copy_of_field(entry, limits.expiry_of(entry), &entry));
  };
  for (const Heir& heir : dead.heirs) {
    if (correction.replaced.contains(heir.entry->dot)) continue;  // renewed, and thus copied
    copy(*heir.entry);
  }
  correction.replaced.add(dead.entries);
  for (const Sibling& entry : live)
    if (!entry.removed && limits.expiry_of(entry) != entry.expires &&
        !correction.replaced.contains(entry.dot))
      copy(entry);
  if (correction.replaced.empty()) return correction;
  // Earlier corrections are absorbed, so that they do not pile up.
  for (const Sibling& entry : live)
    if (entry.removed && !base_of(entry)) correction.replaced.add(entry.dot);
  // Also without records to keep: it shows has_concurrent_histories() that there are new copies.
  Sibling& hidden = correction.entries.emplace_back(correction_entry(live, retention.now));
  // The time is not steady, so nothing may lapse by it.
  Inherited records = inherit(live, correction.replaced, {0, retention.synced});
  hidden.receipts = std::move(records.receipts);
  hidden.horizon = records.horizon;
  hidden.history = next_history(
      live, correction.replaced,
      {.now = retention.now, .synced = retention.synced, .heirs = std::move(dead.heirs)});
  return correction;
}

/// Whether an entry of `live` already lists `attempt` as repeated.
bool is_paired(const std::vector<Sibling>& live, const CounterAttempt& attempt) {
  const auto is_it = [&attempt](const CounterAttempt& known) {
    return known.slot == attempt.slot && known.sequence == attempt.sequence;
  };
  return std::ranges::any_of(live, [&is_it](const Sibling& entry) {
    const std::optional<CounterEntry> part = decode_counter_entry(entry.value);
    return part && std::ranges::any_of(part->repeated, is_it);
  });
}

/// Pairs the attempts that have arrived with archived ones, so that readers subtract one of each.
Replacement counter_correction(const std::vector<Sibling>& before, const std::vector<Sibling>& live,
                               const ArchiveLookup& archive, std::uint64_t now) {
  CounterEntry pairs;
  for (const Sibling& entry : live) {
    if (std::ranges::binary_search(before, entry.dot, {}, &Sibling::dot)) continue;
    const CounterEntry part = decode_counter_entry(entry.value).value_or(CounterEntry());
    for (const CounterAttempt& attempt : part.recent) {
      const std::optional<ArchivedRequest> other = archive(attempt.request);
      if (!other || attempt.removes || pairs.repeated.size() + 2 > repeated_attempts_max ||
          (other->slot == attempt.slot && other->sequence == attempt.sequence) ||
          !other->matches({attempt.request, counter_content(attempt.amount)}, attempt.time) ||
          is_paired(live, attempt))
        continue;
      pairs.repeated.push_back(attempt);
      pairs.repeated.push_back({attempt.request, other->slot, other->sequence, attempt.amount,
                                other->time, false, attempt.tag});
    }
  }
  Replacement correction;
  if (pairs.repeated.empty()) return correction;
  Sibling& hidden = correction.entries.emplace_back(correction_entry(live, now));
  hidden.kind = EntryKind::share;
  hidden.value = SharedBytes(encode_counter_entry(pairs));
  return correction;
}

/// Repeats the delete of a counter that only second attempts keep alive, so that scans omit it too.
/// Empty for any other counter.
Replacement repeated_delete(const std::vector<Sibling>& live, const Retention& retention) {
  if (std::ranges::none_of(live, &Sibling::removed)) return {};
  const CounterState counter(live, 0);  // the time is not steady, so nothing may expire by it
  if (!counter.is_deleted()) return {};
  Replacement correction = counter.apply({true, {}}, {}, {{}, DotSet(), nullptr, retention.synced});
  for (Sibling& hidden : correction.entries) {
    hidden.stamp = std::ranges::max_element(live, {}, &Sibling::stamp)->stamp;
    hidden.expires = end_of_delete(live, retention.now);
  }
  return correction;
}

}  // namespace

DotSet archived_attempts(const std::vector<Sibling>& live, const ArchiveLookup& archive,
                         std::uint64_t now) {
  std::vector<Sibling> recalled;
  for (const Sibling& value : live) {
    if (!archive || value.removed || value.idempotency_key.empty()) continue;
    const std::uint64_t key = hash64(value.idempotency_key);
    std::optional<ArchivedRequest> other = archive(key);
    if (other) other = other_attempt(other, {value.dot, {key, content_hash(value)}}, value);
    if (!other) continue;
    // The record goes back to the entries that can have evicted it.
    if (recalled.empty()) recalled = live;
    for (Sibling& by : recalled)
      if (by.idempotency_key != value.idempotency_key && by.receipts.size() >= receipts_least)
        by.receipts.push_back({key, other->request.content, other->dot, other->time, value.tag});
  }
  return replaced_attempts(recalled, now);
}

Replacement typed_correction(const std::vector<Sibling>& before, const std::vector<Sibling>& live,
                             const ArchiveLookup& archive, const Retention& retention) {
  if (has_concurrent_histories(live)) return document_correction(live, archive, retention);
  if (live.size() < 2 || live.front().kind != EntryKind::share) return {};
  Replacement pairs =
      archive ? counter_correction(before, live, archive, retention.now) : Replacement();
  if (pairs.entries.empty()) return repeated_delete(live, retention);
  std::vector<Sibling> paired = live;
  paired.push_back(pairs.entries.front());
  paired.back().dot = live.back().dot;  // it has none yet, and the delete must name only live dots
  Replacement deleted = repeated_delete(paired, retention);
  return deleted.entries.empty() ? std::move(pairs) : std::move(deleted);
}

}  // namespace ouro::kv
