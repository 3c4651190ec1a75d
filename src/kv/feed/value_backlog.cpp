#include "kv/feed/value_backlog.hpp"

#include "base/check.hpp"
#include "kv/model/exact_difference.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {

void ValueBacklog::add(Entry entry) {
  check(!sealed_);
  if (!entry.listed_since) {
    const auto [known, is_new] = changed_.try_emplace(entry.key, entries_.size());
    if (!is_new) {
      entries_[known->second].dots.add(entry.dots);
      entries_[known->second].bytes = entry.bytes;
      return;
    }
  }
  entries_.push_back(std::move(entry));
}

void ValueBacklog::seal(std::uint64_t random) {
  check(!sealed_ && !empty());
  sealed_ = true;
  changed_.clear();
  if (peek(batch_events_max, batch_bytes_max).size() == size()) return;
  // A cursor has one position for the listing, so listed keys stay together and in order.
  const auto listed =
      std::ranges::stable_partition(entries_, [](const Entry& each) { return !each.listed_since; });
  // In the order of their dots, the keys that remain make few gaps in a cursor.
  std::stable_sort(entries_.begin(), listed.begin(), [](const Entry& a, const Entry& b) {
    if (a.arc != b.arc) return a.arc < b.arc;
    return std::ranges::lexicographical_compare(a.dots.intervals(), b.dots.intervals());
  });
  const std::size_t starts = size() - listed.size() + (listed.empty() ? 0 : 1);
  std::ranges::rotate(entries_, entries_.begin() + static_cast<std::ptrdiff_t>(random % starts));
}

std::span<const ValueBacklog::Entry> ValueBacklog::peek(std::size_t count,
                                                        std::uint64_t bytes) const {
  check(sealed_);
  const std::span<const Entry> rest = std::span(entries_).subspan(next_);
  std::size_t taken = 1;
  for (std::uint64_t total = rest.front().bytes; taken < std::min(count, rest.size()); ++taken) {
    total += rest[taken].bytes;
    if (total > bytes) break;
  }
  return rest.first(taken);
}

void ValueBacklog::pop() {
  check(sealed_);
  if (++next_ == entries_.size()) *this = ValueBacklog();
}

void ValueBacklog::rewind(FeedCursor& cursor) const {
  std::map<ring::Arc, DotSet> undelivered;
  bool lists = false;
  for (const Entry& entry : std::span(entries_).subspan(next_)) {
    if (!entry.listed_since) {
      undelivered[entry.arc].add(entry.dots);
      continue;
    }
    // No key of a later arc has been delivered, so those are listed from their beginning.
    cursor.arcs.at(entry.arc).reset();
    if (!std::exchange(lists, true))
      cursor.listing = PartialListing{entry.arc, entry.position, *entry.listed_since};
  }
  for (const auto& [arc, dots] : undelivered)
    if (std::optional<DotSet>& told = cursor.arcs.at(arc)) told = exact_difference(*told, dots);
  if (cursor.listing)
    cursor.listing->since =
        exact_difference(cursor.listing->since, undelivered[cursor.listing->arc]);
}

bool ValueBacklog::has_listed_keys() const {
  return std::ranges::any_of(std::span(entries_).subspan(next_),
                             [](const Entry& entry) { return entry.listed_since != nullptr; });
}

}  // namespace ouro::kv
