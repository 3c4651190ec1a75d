#include "document_rules.hpp"

#include <algorithm>
#include <tuple>

namespace ouro::replication_model::documents {

using regions::bit;
using regions::has;

namespace {

/// `lender` is null for the copy of a client's renewal.
Entry copy_of(Entry entry, int expires, const Entry* lender) {
  entry.expiry_from.reset();
  if (lender != nullptr) entry.expiry_from = lender->expiry_from.value_or(lender->dot);
  entry.expires = expires;
  entry.copy = true;
  entry.receipts = 0;
  entry.removals.reset();
  return entry;
}

}  // namespace

void DocumentRules::add(Replica& at, Entry entry) {
  entry.dot = dots_++;
  at.seen.set(entry.dot);
  at.live.push_back(entry);
}

Relation transitive_closure(Relation relation) {
  for (int via = 0; via < request_count; ++via)
    for (Bits& reached : relation)
      if (has(reached, via)) reached |= relation[via];
  return relation;
}

DocumentRules::Order DocumentRules::order_of(const Replica& at, int field) const {
  Bits known = 0;
  Removals held;
  for (const Entry& entry : at.live) {
    known |= entry.receipts | (entry.hidden ? 0 : bit(entry.source));
    held |= entry.removals;
  }
  for (std::size_t i = 0; i < removals_.size(); ++i)
    if (held[i]) known |= bit(removals_[i].attempt);
  Order order;
  for (std::size_t i = 0; i < removals_.size(); ++i) {
    const Removal& removal = removals_[i];
    const bool is_above = removal.field == Entry::root && !removal.inherited;
    if (!held[i] || (removal.field != field && !is_above)) continue;
    order.seen |= removal.seen;
    order.inherited |= removal.inherited;
    for (int seen = 0; seen < std::ssize(attempts); ++seen)
      if (has(removal.seen & known, seen))
        order.successors[attempts[seen].request] |= bit(attempts[removal.attempt].request);
  }
  if (flaw_ != Flaw::direct_cycles_only) order.successors = transitive_closure(order.successors);
  return order;
}

bool DocumentRules::is_dead(const Order& order, int source) const {
  if (flaw_ == Flaw::attempts_unlinked && !has(order.seen, source)) return false;
  const int request = attempts[source].request;
  for (int other = 0; other < request_count; ++other)
    if (has(order.successors[request], other) &&
        (!has(order.successors[other], request) || flaw_ == Flaw::ignores_cycles))
      return true;
  return false;
}

Dots DocumentRules::replaced(const Replica& at) const {
  Dots dots;
  for (int field = Entry::root; field < field_count; ++field) {
    const Order order = order_of(at, field);
    for (const Entry& entry : at.live)
      if (entry.field == field && !entry.hidden && !(entry.copy && flaw_ == Flaw::copies_unlinked))
        dots[entry.dot] = is_dead(order, entry.source);
  }
  return dots;
}

Bits DocumentRules::inherited_by(const Replica& at, const Entry& entry, const Dots& gone) const {
  if (gone.none() || gone[entry.dot] || entry.hidden) return 0;
  const Order order = order_of(at, entry.field);
  Bits sources = 0;
  for (const Entry& dead : at.live)
    if (gone[dead.dot] && dead.field == entry.field &&
        (order.inherited || !has(order.seen, dead.source)) &&
        has(order.successors[attempts[dead.source].request], attempts[entry.source].request))
      sources |= bit(dead.source);
  return sources;
}

Removals DocumentRules::record(Removal removal) {
  removals_.push_back(removal);
  return Removals().set(removals_.size() - 1);
}

Removals DocumentRules::record_heir(const Entry& heir, Bits inherited) {
  if (inherited == 0 || flaw_ == Flaw::heirs_not_recorded) return {};
  return record({heir.source, heir.field, inherited, true});
}

const Entry* DocumentRules::shown(const Replica& at, int field) const {
  const Dots gone = replaced(at);
  const auto rank = [](const Entry& entry) {
    return std::tie(entry.source, entry.expires, entry.dot);
  };
  const Entry* best = nullptr;
  for (const Entry& entry : at.live) {
    if (entry.field != field || entry.hidden || entry.expires <= now || gone[entry.dot]) continue;
    if (field == Entry::root && is_dead(order_of(at, field), entry.base)) continue;
    if (best == nullptr || rank(entry) > rank(*best)) best = &entry;
  }
  return best;
}

/// The root that has the document's expiry.
const Entry* DocumentRules::latest_root(const Replica& at) const {
  const Entry* best = nullptr;
  for (const Entry& entry : at.live)
    if (entry.field == Entry::root && !entry.hidden && entry.expires > now &&
        (best == nullptr || entry.origin > best->origin))
      best = &entry;
  return best;
}

/// Carries over a field that a patch does not name. `renewed_until` is 0 unless it is a renewal.
void DocumentRules::keep_field(const Replica& before, Replica& at, int field, int renewed_until) {
  const Entry* const winner = shown(before, field);
  if (winner == nullptr) return;
  const Dots gone = replaced(before);
  for (const Entry& entry : before.live) {
    if (entry.field != field || gone[entry.dot] || entry.expires <= now) continue;
    if (flaw_ == Flaw::drops_losers && &entry != winner) continue;
    bool has_duplicate = false, is_outlasted = false;
    for (const Entry& other : before.live) {
      if (&other == &entry || other.field != field || other.source != entry.source) continue;
      if (other.expiry_from != entry.expiry_from) continue;
      has_duplicate = true;
      is_outlasted |= std::tie(other.expires, other.dot) > std::tie(entry.expires, entry.dot);
    }
    if (is_outlasted) continue;
    const int expires =
        renewed_until != 0 ? renewed_until : std::min(entry.expires, winner->expires);
    const Bits inherited = inherited_by(before, entry, gone);
    at.live.front().removals |= record_heir(entry, inherited);
    const bool is_heir = inherited != 0 || (has_duplicate && order_of(before, field).inherited);
    if (renewed_until != 0 ? flaw_ != Flaw::extends_in_place : is_heir || expires != entry.expires)
      add(at, copy_of(entry, expires, renewed_until != 0 ? nullptr : &entry));
    else
      at.live.emplace_back(entry).expires = expires;
  }
}

bool DocumentRules::write(Replica& at, int request) {
  const Request& what = requests[request];
  const int self = static_cast<int>(attempts.size());
  Entry root{.source = self, .expires = now + what.ttl, .hidden = what.deletes()};
  Bits held = 0, seen = 0;
  for (const Entry& entry : at.live) {
    root.receipts |= entry.receipts;
    if (!what.whole) root.removals |= entry.removals;
    if (!entry.hidden) held |= bit(entry.source);
  }
  for (int other = 0; other < self; ++other)
    if (has(root.receipts, other) && attempts[other].request == request) return false;
  root.receipts |= bit(self);
  for (int other = 0; other < self; ++other)
    if (at.seen[attempts[other].dot]) seen |= bit(other);
  for (int field = Entry::root; field < field_count; ++field) {
    if (field == Entry::root ? !what.whole : what.whole || !has(what.names(), field)) continue;
    for (std::size_t i = 0; i < removals_.size(); ++i)
      if (removals_[i].field == field) root.removals.reset(i);
    root.removals |= record({self, field, flaw_ == Flaw::held_entries_only ? held : seen});
  }
  const Entry* const parent = what.whole ? nullptr : shown(at, Entry::root);
  if (!what.deletes()) root.base = parent != nullptr ? parent->base : self;
  if (what.whole || what.renews) {
    root.origin = self;
  } else if (const Entry* const latest = latest_root(at)) {
    std::tie(root.origin, root.expires) = std::tie(latest->origin, latest->expires);
    if (latest->origin >= 0 && requests[attempts[latest->origin].request].renews)
      root.expiry_from = latest->expiry_from.value_or(latest->dot);
  }
  const auto lasts_longer = [&root](const Entry& entry) {
    return !entry.hidden && entry.expires > root.expires;
  };
  if (what.renews && std::ranges::any_of(at.live, lasts_longer))
    root.removals |= record({self, Removal::no_field, seen, false, root.expires, at.seen});
  attempts.push_back({request, dots_});
  const Replica before = at;
  at.live.clear();
  add(at, root);
  for (int field = 0; field < field_count; ++field) {
    if (has(what.sets, field)) add(at, {0, field, self, root.expires});
    if (!has(what.names(), field)) keep_field(before, at, field, what.renews ? root.expires : 0);
  }
  return true;
}

void DocumentRules::merge(Replica& at, const Replica& from) {
  std::erase_if(at.live, [&from](const Entry& entry) {
    return from.seen[entry.dot] && std::ranges::count(from.live, entry.dot, &Entry::dot) == 0;
  });
  for (const Entry& entry : from.live) {
    if (!at.seen[entry.dot]) at.live.push_back(entry);
    const auto own = std::ranges::find(at.live, entry.dot, &Entry::dot);
    if (own == at.live.end()) continue;
    own->hidden |= entry.hidden;
    own->expires = std::max(own->expires, entry.expires);  // equal without Flaw::extends_in_place
  }
  at.seen |= from.seen;
  correct(at);
  if (flaw_ != Flaw::copies_not_limited) limit_copies(at);
}

int DocumentRules::limited_expiry(const Replica& at, const Entry& entry) const {
  int expires = entry.expires;
  if (entry.hidden || !entry.expiry_from) return expires;
  Removals held;
  for (const Entry& other : at.live) held |= other.removals;
  for (std::size_t i = 0; i < removals_.size(); ++i) {
    const Removal& renewal = removals_[i];
    if (held[i] && renewal.clock[*entry.expiry_from] && has(renewal.seen, entry.source))
      expires = std::min(expires, renewal.limit);
  }
  return expires;
}

/// Every merge ends with this, so readers and writers need not apply the limits.
void DocumentRules::limit_copies(Replica& at) {
  const Replica before = at;
  for (const Entry& entry : before.live) {
    const int expires = limited_expiry(before, entry);
    if (expires == entry.expires) continue;
    std::erase_if(at.live, [&entry](const Entry& own) { return own.dot == entry.dot; });
    add(at, copy_of(entry, expires, &entry));
  }
}

void DocumentRules::correct(Replica& at) {
  const Dots dead = replaced(at);
  Dots gone = dead;
  std::vector<Entry> added;
  Entry hidden{.hidden = true};
  for (const Entry& entry : at.live) {
    const Bits inherited = inherited_by(at, entry, dead);
    hidden.removals |= record_heir(entry, inherited);
    if (inherited == 0 || flaw_ == Flaw::heirs_not_copied) continue;
    gone.set(entry.dot);
    added.push_back(copy_of(entry, entry.expires, &entry));
  }
  const Entry* const renewal = latest_root(at);
  const bool renews = renewal != nullptr && renewal->origin >= 0 &&
                      requests[attempts[renewal->origin].request].renews;
  for (int field = 0; renews && field < field_count; ++field) {
    const Entry* const entry = shown(at, field);
    if (entry == nullptr || entry->expires >= renewal->expires) continue;
    const auto lent_expiry = [&](const Entry& root) {
      return root.field == Entry::root && !root.hidden && root.expires == entry->expires &&
             entry->source > root.origin &&
             attempts[root.base].request == attempts[renewal->base].request;
    };
    if (flaw_ == Flaw::patches_not_renewed || std::ranges::none_of(at.live, lent_expiry)) continue;
    gone.set(entry->dot);
    added.push_back(copy_of(*entry, renewal->expires, renewal));
  }
  if (gone.none()) return;
  for (const Entry& entry : at.live) {
    if (!gone[entry.dot]) continue;
    hidden.receipts |= entry.receipts;
    hidden.removals |= entry.removals;
  }
  std::erase_if(at.live, [&gone](const Entry& entry) { return gone[entry.dot]; });
  for (const Entry& entry : added) add(at, entry);
  add(at, hidden);
}

void DocumentRules::drop_expired(Replica& at) const {
  std::erase_if(at.live,
                [this](const Entry& e) { return e.field != Entry::root && e.expires <= now; });
  for (Entry& root : at.live) {
    if (root.hidden || root.expires > now) continue;
    root.hidden = true;
    if (flaw_ == Flaw::lost_with_expiry) root.removals = 0;
  }
}

}  // namespace ouro::replication_model::documents
