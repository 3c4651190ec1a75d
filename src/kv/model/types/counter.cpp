#include "kv/model/types/counter.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::uint64_t microseconds_per_second = 1'000'000;

CounterEntry counter_entry_of(const Sibling& sibling) {
  std::optional<CounterEntry> entry = decode_counter_entry(sibling.value);
  check(entry.has_value());  // decode_record() has checked it
  return std::move(entry).value_or(CounterEntry());
}

void raise_floor(std::vector<ShareFloor>& floors, const ShareFloor& floor) {
  const auto at = std::ranges::lower_bound(floors, floor.slot, {}, &ShareFloor::slot);
  if (at == floors.end() || at->slot != floor.slot)
    floors.insert(at, floor);
  else if (at->sequence < floor.sequence)
    *at = floor;
}

bool by_request(const CounterAttempt& a, const CounterAttempt& b) {
  if (a.request != b.request) return a.request < b.request;
  if (a.amount != b.amount) return a.amount < b.amount;
  return std::tie(a.slot, a.sequence) < std::tie(b.slot, b.sequence);
}

bool by_age(const CounterAttempt& a, const CounterAttempt& b) {
  return std::tie(a.time, a.slot, a.sequence, a.request) <
         std::tie(b.time, b.slot, b.sequence, b.request);
}

bool is_same_attempt(const CounterAttempt& a, const CounterAttempt& b) {
  return a.request == b.request && a.slot == b.slot && a.sequence == b.sequence;
}

void drop_duplicates(std::vector<CounterAttempt>& attempts) {
  attempts.erase(std::ranges::unique(attempts, is_same_attempt).begin(), attempts.end());
}

/// The counter from which the clock has all of this boot's earlier dots. Where it is not 1, the
/// node has lost data or has not always been a replica, and an older share may have a newer
/// version.
std::uint64_t own_dots_since(const CounterWriter& writer) {
  for (const Interval& interval : writer.seen.intervals())
    if (interval.actor == writer.dot.actor && interval.last + 1 == writer.dot.counter)
      return interval.first;
  return writer.dot.counter;
}

/// A slot for the boot's dots from `since` on. The metadata assigns none with the top bit.
std::uint64_t private_slot(const Actor& actor, std::uint64_t since) {
  std::string name;
  put_fixed(name, to_integer(actor.node));
  put_fixed(name, actor.boot);
  put_fixed(name, since);
  return hash64(name) | std::uint64_t{1} << 63;
}

bool has_closed(const DotSet& seen, const Actor& actor) {
  return seen.contains({actor, counter_max});
}

}  // namespace

CounterState::CounterState(const std::vector<Sibling>& live, std::uint64_t now,
                           std::uint64_t steady)
    : now_(now), steady_(steady) {
  parts_.reserve(live.size());
  for (const Sibling& sibling : live) {
    Part& part = parts_.emplace_back();
    part.sibling = &sibling;
    if (sibling.kind == EntryKind::share) part.entry = counter_entry_of(sibling);
    part.lapsed = has_lapsed(sibling, steady);
    for (const ShareFloor& floor : part.entry.floors) raise_floor(floors_, floor);
  }
  // A slot has two shares only while a rebuilt replica has not verified the key.
  for (Part& part : parts_) {
    const std::optional<Share>& share = part.entry.share;
    part.counts = share && is_visible(*part.sibling, now) && share_of(share->slot) == &part;
  }
  find_repeated();
}

const ShareFloor* CounterState::floor_of(std::uint64_t slot) const {
  const auto at = std::ranges::lower_bound(floors_, slot, {}, &ShareFloor::slot);
  return at != floors_.end() && at->slot == slot ? &*at : nullptr;
}

/// The slot's latest share, visible or not.
const CounterState::Part* CounterState::share_of(std::uint64_t slot) const {
  const Part* latest = nullptr;
  ShareSequence last;
  for (const Part& part : parts_) {
    const std::optional<Share>& share = part.entry.share;
    if (!share || share->slot != slot || share->last < last) continue;
    latest = &part;
    last = share->last;
  }
  return latest;
}

/// Whether the sum of the shares, less their floors, includes the attempt.
bool CounterState::is_counted(const CounterAttempt& attempt) const {
  const Part* const part = share_of(attempt.slot);
  if (part == nullptr || !part->counts || !part->entry.share) return false;
  const ShareFloor* const floor = floor_of(attempt.slot);
  return attempt.sequence >= part->entry.share->first &&
         attempt.sequence <= part->entry.share->last &&
         (floor == nullptr || attempt.sequence > floor->sequence);
}

void CounterState::find_repeated() {
  std::vector<CounterAttempt> all;
  for (const Part& part : parts_) {
    all.insert(all.end(), part.entry.repeated.begin(), part.entry.repeated.end());
    // The writer of a single entry has already compared its recent attempts.
    if (parts_.size() > 1)
      all.insert(all.end(), part.entry.recent.begin(), part.entry.recent.end());
  }
  std::erase_if(all, [](const CounterAttempt& attempt) { return attempt.removes; });
  std::ranges::sort(all, by_request);
  drop_duplicates(all);
  const auto counted = [this](const CounterAttempt& attempt) { return is_counted(attempt); };
  for (auto first = all.begin(); first != all.end();) {
    const auto end = std::find_if(first, all.end(), [first](const CounterAttempt& attempt) {
      return attempt.request != first->request || attempt.amount != first->amount;
    });
    if (end - first > 1 && std::any_of(first, end, counted)) repeated_.emplace_back(first, end);
    first = end;
  }
}

CounterValue CounterState::value() const {
  CounterValue sum = 0;
  for (const Part& part : parts_) {
    if (!part.counts || !part.entry.share) continue;
    const Share& share = *part.entry.share;
    const ShareFloor* const floor = floor_of(share.slot);
    if (floor == nullptr || floor->sequence < share.first)
      sum += share.total;
    else if (floor->sequence < share.last)
      sum += share.total - floor->total;
  }
  for (const std::vector<CounterAttempt>& attempts : repeated_) {
    const auto copies = std::ranges::count_if(
        attempts, [this](const CounterAttempt& attempt) { return is_counted(attempt); });
    // If one attempt was deleted, the request was.
    const bool deleted = copies < std::ssize(attempts);
    sum -= attempts.front().amount * (deleted ? copies : copies - 1);
  }
  return sum;
}

/// Whether a delete had seen this increment, or another attempt of it.
bool CounterState::was_deleted(std::uint64_t slot, const ShareSequence& sequence) const {
  const auto is_below_floor = [this](const CounterAttempt& attempt) {
    const ShareFloor* const floor = floor_of(attempt.slot);
    return floor != nullptr && attempt.sequence <= floor->sequence;
  };
  const auto is_it = [&](const CounterAttempt& attempt) {
    return attempt.slot == slot && attempt.sequence == sequence;
  };
  return is_below_floor({.slot = slot, .sequence = sequence}) ||
         std::ranges::any_of(repeated_, [&](const std::vector<CounterAttempt>& attempts) {
           return std::ranges::any_of(attempts, is_it) &&
                  std::ranges::any_of(attempts, is_below_floor);
         });
}

bool CounterState::is_deleted() const {
  if (repeated_.empty() || value() != 0) return false;
  for (const Part& part : parts_) {
    if (!part.counts || !part.entry.share) continue;
    const Share& share = *part.entry.share;
    if (!was_deleted(share.slot, share.first) || !was_deleted(share.slot, share.last)) return false;
    for (const CounterAttempt& attempt : part.entry.recent)
      if (is_counted(attempt) && !was_deleted(attempt.slot, attempt.sequence)) return false;
  }
  return true;
}

std::optional<EarlierWrite> CounterState::find_earlier(std::string_view idempotency_key,
                                                       const CounterUpdate& update) const {
  if (idempotency_key.empty()) return std::nullopt;
  const std::uint64_t request = hash64(idempotency_key);
  for (const Part& part : parts_) {
    for (const auto* const attempts : {&part.entry.recent, &part.entry.repeated}) {
      const auto found = std::ranges::find(*attempts, request, &CounterAttempt::request);
      if (found == attempts->end() || (part.lapsed && !found->tag)) continue;
      const bool same = found->removes ? !update.amount : update.amount == found->amount;
      return EarlierWrite{part.sibling->dot, same};
    }
  }
  return std::nullopt;
}

BirthFloor CounterState::birth_floor(std::uint64_t session) const {
  BirthFloor floor{session};
  for (const Part& part : parts_) {
    floor.horizon = std::max(floor.horizon, part.entry.horizon);
    for (const CounterAttempt& attempt : part.entry.recent) floor.note(attempt.tag);
  }
  return floor;
}

/// Whether this replica has the slot's last share, or knows that it was deleted. All owners agree
/// on that once its writer is closed (R14).
bool CounterState::may_use(const cluster::CounterSlot& slot, const CounterWriter& writer) const {
  if (slot.previous_node != NodeId{} &&
      !has_closed(writer.seen, {slot.previous_node, slot.previous_boot}))
    return false;
  // The remaining checks matter only if the data is newer than restored metadata.
  const ShareFloor* const floor = floor_of(slot.number);
  if (floor != nullptr && floor->sequence >= ShareSequence{slot.since, writer.dot.counter})
    return false;
  const Part* const part = share_of(slot.number);
  return part == nullptr || (has_closed(writer.seen, part->sibling->dot.actor) &&
                             part->entry.share.value_or(Share()).last.epoch < slot.since);
}

/// An empty share in the slot that the writer uses, with the sequence of its increment. To continue
/// an outdated share would count increments twice, so a writer in doubt takes a slot of its own.
Share CounterState::next_share(const CounterWriter& writer) const {
  const auto share_in = [&writer](std::uint64_t slot, std::uint64_t epoch) {
    const ShareSequence sequence{epoch, writer.dot.counter};
    return Share{slot, sequence, sequence, 0};
  };
  const std::uint64_t since = own_dots_since(writer);
  for (const Part& part : parts_) {
    const std::optional<Share>& share = part.entry.share;
    const Dot& dot = part.sibling->dot;
    const bool is_own =
        dot.actor == writer.dot.actor && dot.counter >= since && dot.counter < writer.dot.counter;
    if (share && is_own && share_of(share->slot) == &part)
      return share_in(share->slot, share->last.epoch);
  }
  if (writer.slot != nullptr && since == 1 && may_use(*writer.slot, writer))
    return share_in(writer.slot->number, writer.slot->since);
  return share_in(private_slot(writer.dot.actor, since), 0);
}

std::vector<CounterAttempt> CounterState::repeated_to_keep() const {
  std::vector<const std::vector<CounterAttempt>*> requests;
  requests.reserve(repeated_.size());
  for (const std::vector<CounterAttempt>& attempts : repeated_) requests.push_back(&attempts);
  std::ranges::sort(requests, [](auto* a, auto* b) { return by_age(b->front(), a->front()); });
  requests.resize(std::min(requests.size(), repeated_requests_max));
  std::vector<CounterAttempt> kept;
  for (const std::vector<CounterAttempt>* const attempts : requests)
    if (kept.size() + attempts->size() <= repeated_attempts_max)
      kept.insert(kept.end(), attempts->begin(), attempts->end());
  return kept;
}

Replacement CounterState::apply(const CounterUpdate& update, const Sibling& request,
                                const CounterWriter& writer) const {
  Replacement replacement;
  CounterEntry next;
  next.floors = floors_;
  if (update.amount) next.share = next_share(writer);
  if (!update.resets) next.repeated = repeated_to_keep();
  std::size_t replaced = 0;
  for (const Part& part : parts_) {
    const std::optional<Share>& share = part.entry.share;
    const bool is_own = share && next.share && share->slot == next.share->slot;
    const bool stays = part.counts || may_reappear(*part.sibling, now_, steady_);
    if (stays && !is_own && !update.resets) continue;
    replacement.replaced.add(part.sibling->dot);
    ++replaced;
    next.horizon = std::max(next.horizon, part.entry.horizon);
    for (const CounterAttempt& attempt : part.entry.recent)
      if (!part.lapsed || attempt.tag) next.recent.push_back(attempt);
    if (share && update.resets) {
      raise_floor(next.floors, {share->slot, share->last, share->total});
    } else if (is_own && part.counts) {
      next.share->first = share->first;
      next.share->total = share->total;
      replacement.expires = part.sibling->expires;
    }
  }
  if (next.share) next.share->total += update.amount.value_or(0);
  if (replaced > 1) {
    std::ranges::sort(next.recent, by_age);
    drop_duplicates(next.recent);
  }
  if (!request.idempotency_key.empty()) {
    const auto time = static_cast<std::uint32_t>(now_ / microseconds_per_second);
    const Share share = next.share.value_or(Share{0, {}, {0, writer.dot.counter}, 0});
    next.recent.push_back({hash64(request.idempotency_key), share.slot, share.last,
                           update.amount.value_or(0), time, !update.amount, request.tag});
  }
  evict_records(next.recent, next.horizon, {steady_, writer.synced});
  if (!next.share && next.floors.empty() && next.recent.empty()) return replacement;
  Sibling& entry = replacement.entries.emplace_back();
  entry.kind = EntryKind::share;
  entry.removed = !next.share;
  entry.value = SharedBytes(encode_counter_entry(next));
  return replacement;
}

bool has_counter_history(const Sibling& entry) {
  const CounterEntry decoded = counter_entry_of(entry);
  return !decoded.floors.empty() || !decoded.recent.empty() || !decoded.repeated.empty();
}

}  // namespace ouro::kv
