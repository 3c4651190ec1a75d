#include "kv/model/types/document_history.hpp"

#include "base/check.hpp"
#include "base/hash.hpp"
#include "kv/model/retries.hpp"
#include "kv/model/sessions.hpp"
#include "kv/model/strict_reader.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <set>
#include <span>
#include <string>
#include <tuple>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::uint64_t actor_part_max = std::numeric_limits<std::uint32_t>::max();
constexpr std::uint64_t path_change_mask = 3;
constexpr std::uint64_t shortening_kind = 3;
constexpr std::uint64_t renewed_flag = 1, expiry_from_flag = 2;

/// All but the removals.
DocumentHistory read_history_head(Reader& reader) {
  DocumentHistory history;
  history.base = read_write_id(reader);
  const std::uint64_t flags = reader.varint_up_to(renewed_flag | expiry_from_flag);
  history.renewed = (flags & renewed_flag) != 0;
  if ((flags & expiry_from_flag) != 0) history.expiry_from = read_write_id(reader).dot;
  return history;
}

/// A clock that is catching up can have thousands of intervals. Then those with the writes of
/// `live` are kept, and the longest others. Filling the gaps would remove concurrent writes.
[[gnu::flatten]] std::string encode_seen(const DotSet& seen, const std::vector<Sibling>& live) {
  constexpr std::size_t intervals_max = 128;
  std::vector<Interval> intervals(seen.intervals().begin(), seen.intervals().end());
  if (intervals.size() > intervals_max) {
    std::set<Dot> sources;
    for (const Sibling& entry : live) sources.insert(source_of(entry).dot);
    std::ranges::stable_sort(intervals, std::greater<>(), [&sources](const Interval& interval) {
      const auto next = sources.lower_bound({interval.first_actor(), interval.first});
      const bool has_source = next != sources.end() && *next <= Dot{interval.actor, interval.last};
      return std::pair(has_source, interval.last - interval.first);
    });
    intervals.resize(intervals_max);
  }
  std::string bytes;
  for (const Interval& interval : intervals) {
    put_varint(bytes, to_integer(interval.actor.node));
    put_varint(bytes, interval.actor.boot);
    put_varint(bytes, interval.first);
    put_varint(bytes, interval.closed() ? interval.since : interval.last);
  }
  return bytes;
}

bool is_valid_seen(std::string_view bytes) {
  Reader reader(bytes);
  std::size_t numbers = 0;
  for (; reader.ok() && !reader.finished(); ++numbers) reader.varint();
  return reader.ok() && numbers % 4 == 0;
}

/// Returns false, and appends nothing, if the history has no room.
bool append_removal(std::string& history, const Removal& removal) {
  if (removal.changes.empty()) return true;
  const std::size_t size =
      write_id_size_max + 3 * varint_size_max + removal.seen.size() + removal.changes.size();
  if (history.size() + size > history_size_max) return false;
  Writer out(history, size);
  put_write_id(out, removal.write);
  out.fixed(removal.time);
  out.sized(removal.seen);
  out.sized(removal.changes);
  return true;
}

/// Equal for the parts of one removal, and greater for newer ones.
auto removal_key(const Removal& removal) {
  return std::tie(removal.time, removal.write.dot, removal.seen);
}

std::vector<Removal> removals_of(const std::vector<Sibling>& live, const DotSet& replaced) {
  std::vector<Removal> removals;
  for (const Sibling& entry : live) {
    if (entry.history.empty() || !replaced.contains(entry.dot)) continue;
    const DocumentHistory history = history_of(entry);
    removals.insert(removals.end(), history.removals.begin(), history.removals.end());
  }
  return removals;
}

/// The removal of an heir is younger than the write that it names, so that dot proves nothing.
bool is_stable_removal(const Removal& removal, const DotSet& stable) {
  for (Reader reader(removal.changes); !reader.finished();)
    if (static_cast<PathChange>(reader.fixed<std::uint64_t>() & path_change_mask) ==
        PathChange::inherited)
      return false;
  return stable.contains(removal.write.dot);
}

static_assert(history_retry_window > birth_age_max);

/// The requests that a client may still retry. A fallback node can apply such a retry without
/// reaching any replica, so no barrier makes their removals unnecessary. A request ends when the
/// next of its session replaces its record, because a session with an unknown outcome is abandoned.
class RetryableRequests {
 public:
  RetryableRequests(std::span<const Sibling> entries, std::uint64_t now, std::uint64_t window)
      : since_(now - std::min(now, window)) {
    for (const Sibling& entry : entries) {
      if (entry.horizon > since_) has_unlisted_ = true;
      if (!entry.idempotency_key.empty()) note(receipt_of(entry));
      for (const Receipt& receipt : entry.receipts) note(receipt);
    }
  }

  bool may_need(const Removal& removal) const {
    return has_unlisted_ || std::ranges::any_of(attempts_, [&removal](const Dot& dot) {
             return removal.write.dot == dot || removal.had_seen(dot);
           });
  }

 private:
  void note(const Receipt& receipt) {
    if (receipt.time <= since_ / 1'000'000) return;
    attempts_.push_back(receipt.dot);
    if (!receipt.tag) has_unlisted_ = true;  // earlier opaque keys may be in the archive
  }

  std::uint64_t since_;
  std::vector<Dot> attempts_;
  bool has_unlisted_ = false;  // the records of some may have been evicted
};

/// How many of `removals`, which are newest first, must wait for the periodic barrier. Removals are
/// dropped oldest first, so one that is needed keeps all newer ones.
std::ptrdiff_t count_needed_removals(const std::vector<Removal>& removals,
                                     const std::vector<Sibling>& live,
                                     const HistoryUpdate& update) {
  if (update.stable == nullptr) return std::ssize(removals);
  const RetryableRequests retryable(live, update.now, update.stable->retry_window);
  const auto is_needed = [&](const Removal& removal) {
    return !is_stable_removal(removal, update.stable->dots) || retryable.may_need(removal);
  };
  return removals.rend() - std::find_if(removals.rbegin(), removals.rend(), is_needed);
}

/// Also sorts `changes` and removes duplicates.
std::string encode_changes(std::vector<std::uint64_t>& changes) {
  std::ranges::sort(changes);
  changes.erase(std::ranges::unique(changes).begin(), changes.end());
  std::string bytes;
  for (const std::uint64_t change : changes) put_fixed(bytes, change);
  return bytes;
}

}  // namespace

void put_write_id(Writer& out, const WriteId& id) {
  out.varint(id.dot.counter);
  if (!id) return;
  out.varint(to_integer(id.dot.actor.node));
  out.varint(id.dot.actor.boot);
  out.varint(id.request.key);
  if (id.request) out.fixed(id.request.content);
}

WriteId read_write_id(Reader& reader) {
  StrictReader strict(reader);
  WriteId id;
  id.dot.counter = strict.number(counter_max);
  if (id) {
    id.dot.actor.node = NodeId(static_cast<std::uint32_t>(strict.number(actor_part_max)));
    id.dot.actor.boot = static_cast<Boot>(strict.number(actor_part_max));
    id.request.key = strict.number(std::numeric_limits<std::uint64_t>::max());
    if (id.request) id.request.content = reader.fixed<std::uint64_t>();
  }
  if (!strict.ok() || (id && !well_formed(id.dot))) reader.fail();
  return id;
}

RequestId request_of(const Sibling& entry) {
  if (entry.idempotency_key.empty()) return {};
  return {hash64(entry.idempotency_key), content_hash(entry)};
}

std::uint64_t change_hash(std::string_view path, PathChange change) {
  return hash64(path) << 2 | static_cast<std::uint64_t>(change);
}

std::uint64_t shortening_to(std::uint64_t expires) {
  return std::min(expires, std::numeric_limits<std::uint64_t>::max() >> 2) << 2 | shortening_kind;
}

bool Removal::had_seen(const Dot& dot) const {
  for (Reader reader(seen); reader.ok() && !reader.finished();) {
    const std::uint64_t node = reader.varint();
    const std::uint64_t boot = reader.varint();
    const std::uint64_t first = reader.varint();
    const std::uint64_t bound = reader.varint();
    if (node != to_integer(dot.actor.node)) continue;
    if (first == 0 ? bound <= dot.actor.boot && dot.actor.boot <= boot
                   : boot == dot.actor.boot && first <= dot.counter && dot.counter <= bound)
      return true;
  }
  return false;
}

[[gnu::flatten]] std::optional<DocumentHistory> decode_history(std::string_view bytes) {
  if (bytes.empty()) return DocumentHistory();
  Reader reader(bytes);
  DocumentHistory history = read_history_head(reader);
  constexpr std::size_t usual_removal_size = 32;
  history.removals.reserve(reader.rest().size() / usual_removal_size);
  while (reader.ok() && !reader.finished()) {
    Removal& removal = history.removals.emplace_back();
    removal.write = read_write_id(reader);
    removal.time = reader.fixed<std::uint32_t>();
    removal.seen = reader.sized();
    removal.changes = reader.sized();
    if (!is_valid_seen(removal.seen) || removal.changes.size() % sizeof(std::uint64_t) != 0)
      reader.fail();
  }
  if (!reader.ok()) return std::nullopt;
  return history;
}

DocumentHistory history_of(const Sibling& entry) {
  std::optional<DocumentHistory> history = decode_history(entry.history);
  check(history.has_value());
  return std::move(history).value_or(DocumentHistory());
}

bool has_history(const std::vector<Sibling>& live) {
  return std::ranges::any_of(live, [](const Sibling& entry) { return !entry.history.empty(); });
}

bool has_long_history(const Sibling& root, std::size_t kept_bytes) {
  const std::size_t limit = kept_bytes + kept_bytes / 2;
  if (root.history.size() <= limit) return false;
  const std::vector<Removal> removals = history_of(root).removals;
  if (removals.size() < 2 || root.history.size() - removals.front().changes.size() <= limit)
    return false;
  const RetryableRequests retryable({&root, 1}, root.stamp.microseconds(), history_retry_window);
  return !retryable.may_need(removals.back());
}

Dot expiry_lender(const Sibling& entry) {
  const Dot original = history_of(entry).expiry_from;
  return original != Dot() ? original : entry.dot;
}

std::uint64_t ExpiryLimits::limited_expiry(const Sibling& entry) {
  Reader head(entry.history.view());
  const Dot original = read_history_head(head).expiry_from;
  if (original == Dot() || source_of(entry).dot == entry.dot) return entry.expires;
  if (!limits_) {
    std::vector<Limit> found;
    for (const Sibling& other : live_)
      for (const Removal& removal : history_of(other).removals)
        for (Reader reader(removal.changes); !reader.finished();)
          if (const auto change = reader.fixed<std::uint64_t>();
              (change & path_change_mask) == shortening_kind)
            found.push_back({removal, change >> 2});
    limits_ = std::move(found);
  }
  std::uint64_t expires = entry.expires;
  for (const Limit& limit : *limits_)
    if ((expires == 0 || limit.expires < expires) && limit.renewal.had_seen(original) &&
        limit.renewal.had_seen(source_of(entry).dot))
      expires = limit.expires;
  return expires;
}

SharedBytes next_history(const std::vector<Sibling>& live, const DotSet& replaced,
                         HistoryUpdate update) {
  constexpr std::uint64_t per_second = 1'000'000;
  std::string history;
  {
    Writer out(history, 2 * write_id_size_max + varint_size_max);
    put_write_id(out, update.base);
    const bool has_lender = update.expiry_from != Dot();
    out.varint((update.renewed ? renewed_flag : 0) | (has_lender ? expiry_from_flag : 0));
    if (has_lender) put_write_id(out, {update.expiry_from});
  }
  // A rebuilt replica may hold entries that its clock lacks.
  for (const Sibling& entry : live) update.seen.add(source_of(entry).dot);
  std::string changes = encode_changes(update.changes);
  const auto time = static_cast<std::uint32_t>(std::max(update.now, update.synced) / per_second);
  const bool fits =
      append_removal(history, {update.write, time, encode_seen(update.seen, live), changes});
  check(fits);  // by the limits of a patch

  // This write has seen all that the earlier ones had, so it takes over the paths that it names.
  const auto is_taken_over = [&update](std::uint64_t change) {
    const auto own = std::ranges::lower_bound(update.changes, change & ~path_change_mask);
    return own != update.changes.end() && *own <= change;
  };
  if (is_taken_over(change_hash("", PathChange::replaced))) return SharedBytes(std::move(history));
  std::vector<Removal> removals = removals_of(live, replaced);
  std::vector<std::pair<std::string, std::string>> heir_bytes(update.heirs.size());
  for (std::size_t i = 0; i < update.heirs.size(); ++i) {
    const Heir& heir = update.heirs[i];
    auto& [seen, change] = heir_bytes[i];
    seen = encode_seen(heir.sources, live);
    put_fixed(change, change_hash(heir.path, PathChange::inherited));
    removals.push_back({source_of(*heir.entry), time, seen, change});
  }
  if (!std::ranges::is_sorted(removals, std::greater<>(), removal_key))
    std::ranges::stable_sort(removals, std::greater<>(), removal_key);
  const auto droppable = removals.begin() + count_needed_removals(removals, live, update);
  const std::size_t kept_bytes = update.stable != nullptr ? update.stable->kept_bytes : 0;
  std::vector<std::uint64_t> kept;
  for (auto part = removals.begin(); part != removals.end(); kept.clear()) {
    Removal removal = *part;
    if (removal.time < update.synced / per_second) break;
    if (part >= droppable && history.size() + part->changes.size() > kept_bytes) break;
    for (; part != removals.end() && removal_key(*part) == removal_key(removal); ++part)
      for (Reader reader(part->changes); !reader.finished();)
        if (const auto change = reader.fixed<std::uint64_t>(); !is_taken_over(change))
          kept.push_back(change);
    changes = encode_changes(kept);
    removal.changes = changes;
    if (!append_removal(history, removal)) break;
  }
  return SharedBytes(std::move(history));
}

SharedBytes history_of_delete(const std::vector<Sibling>& live, const Sibling& hidden, DotSet seen,
                              std::uint64_t now) {
  const WriteId write{hidden.dot, request_of(hidden)};
  return next_history(live, {},
                      {write, std::move(seen), {change_hash("", PathChange::replaced)}, now});
}

}  // namespace ouro::kv
