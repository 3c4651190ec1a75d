#include "document_rules.hpp"

#include <algorithm>
#include <tuple>

namespace ouro::replication_model::documents {

using regions::bit;
using regions::has;

void DocumentRules::add(Replica& at, Entry entry) {
  entry.dot = dots_++;
  at.seen.set(entry.dot);
  at.live.push_back(entry);
}

/// With Entry::root, under the removals of the whole document; otherwise under those of the field.
DocumentRules::Fate DocumentRules::fate(const Replica& at, int source, int field) const {
  Bits known = 0, removals = 0;
  for (const Entry& entry : at.live) {
    known |= entry.receipts;
    removals |= entry.removals;
  }
  // These are sets of requests, as far as the replica has records of their attempts.
  Bits applied = 0, repeated = 0;
  for (int i = 0; i < std::ssize(attempts); ++i) {
    if (!has(known, i)) continue;
    repeated |= applied & bit(attempts[i].request);
    applied |= bit(attempts[i].request);
  }
  const auto seen_by = [&](int attempt) {
    Bits seen = 0;
    for (int i = 0; i < attempt && has(removals, attempt); ++i)
      if (has(known, i) && attempts[attempt].seen[attempts[i].dot])
        seen |= bit(attempts[i].request);
    return seen;
  };
  Fate result = Fate::stays;
  for (int by = 0; by < std::ssize(attempts); ++by) {
    const int remover = attempts[by].request;
    const Request& request = requests[remover];
    if (!has(removals, by) || request.whole != (field == Entry::root)) continue;
    if (!request.whole && !has(request.names(), field)) continue;
    if (attempts[by].seen[attempts[source].dot]) return Fate::replaced;
    if (!has(seen_by(by), attempts[source].request) || flaw_ == Flaw::attempts_unlinked) continue;
    if (regions::covers(seen_by(by), seen_by(source) & repeated)) return Fate::replaced;
    if (has(repeated, remover) && flaw_ != Flaw::reaches_successors) continue;
    const bool erases = request.whole ? request.deletes() : has(request.erases, field);
    if (erases || flaw_ == Flaw::never_yields) return Fate::replaced;
    if (!request.whole || requests[attempts[source].request].whole ||
        flaw_ == Flaw::reaches_successors)
      result = Fate::yields;
  }
  return result;
}

Dots DocumentRules::replaced(const Replica& at) const {
  const bool a_document_stays = std::ranges::any_of(at.live, [&](const Entry& entry) {
    return entry.base >= 0 && fate(at, entry.base, Entry::root) == Fate::stays;
  });
  Dots dots, yielding;
  Bits staying = 0;
  for (const Entry& entry : at.live) {
    if (entry.hidden || (entry.copy && flaw_ == Flaw::copies_unlinked)) continue;
    const Fate whole = fate(at, entry.source, Entry::root);
    dots[entry.dot] = whole == Fate::replaced || (whole == Fate::yields && a_document_stays);
    if (dots[entry.dot] || entry.field == Entry::root) continue;
    const Fate own = fate(at, entry.source, entry.field);
    dots[entry.dot] = own == Fate::replaced;
    yielding[entry.dot] = own == Fate::yields;
    if (own == Fate::stays) staying |= bit(entry.field);
  }
  for (const Entry& entry : at.live)
    if (yielding[entry.dot] && has(staying, entry.field)) dots.set(entry.dot);
  return dots;
}

const Entry* DocumentRules::shown(const Replica& at, int field) const {
  const Dots gone = replaced(at);
  const auto rank = [](const Entry& entry) {
    return std::tie(entry.source, entry.expires, entry.dot);
  };
  const Entry* best = nullptr;
  for (const Entry& entry : at.live) {
    if (entry.field != field || entry.hidden || entry.expires <= now || gone[entry.dot]) continue;
    if (field == Entry::root && fate(at, entry.base, field) == Fate::replaced) continue;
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

bool DocumentRules::write(Replica& at, int request) {
  const Request& what = requests[request];
  const int self = static_cast<int>(attempts.size());
  Entry root{.source = self, .expires = now + what.ttl, .hidden = what.deletes()};
  Dots held;
  for (const Entry& entry : at.live) {
    root.receipts |= entry.receipts;
    if (!what.whole) root.removals |= entry.removals;
    if (!entry.hidden) held.set(attempts[entry.source].dot);
  }
  for (int other = 0; other < self; ++other)
    if (has(root.receipts, other) && attempts[other].request == request) return false;
  root.receipts |= bit(self);
  root.removals |= bit(self);
  const Entry* const parent = what.whole ? nullptr : shown(at, Entry::root);
  if (!what.deletes()) root.base = parent != nullptr ? parent->base : self;
  if (what.whole || what.renews)
    root.origin = self;
  else if (const Entry* const latest = latest_root(at))
    std::tie(root.origin, root.expires) = std::tie(latest->origin, latest->expires);
  std::vector<Entry> kept;
  for (int field = 0; field < field_count; ++field)
    if (const Entry* entry = shown(at, field); entry != nullptr && !has(what.names(), field))
      kept.push_back(*entry);
  const Dots gone = replaced(at);
  for (const Entry& winner : std::vector(kept))
    for (const Entry& loser : at.live)
      if (!what.renews && loser.field == winner.field && loser.source != winner.source &&
          !gone[loser.dot] && loser.expires > now && loser.expires <= winner.expires)
        kept.push_back(loser);
  attempts.push_back({request, dots_, flaw_ == Flaw::held_entries_only ? held : at.seen});
  at.live.clear();
  add(at, root);
  for (Entry& entry : kept) {
    if (what.renews) entry.expires = root.expires;
    if (what.renews && flaw_ != Flaw::extends_in_place)
      add(at, {0, entry.field, entry.source, entry.expires, true});
    else
      at.live.push_back(entry);
  }
  for (int field = 0; field < field_count; ++field)
    if (has(what.sets, field)) add(at, {0, field, self, root.expires});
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
}

void DocumentRules::correct(Replica& at) {
  Dots gone = replaced(at);
  std::vector<Entry> added;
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
    added.push_back({0, field, entry->source, renewal->expires, true});
  }
  if (gone.none()) return;
  Entry& hidden = added.emplace_back(Entry{.hidden = true});
  for (const Entry& entry : at.live) {
    if (!gone[entry.dot]) continue;
    hidden.receipts |= entry.receipts;
    hidden.removals |= entry.removals;
  }
  std::erase_if(at.live, [&gone](const Entry& entry) { return gone[entry.dot]; });
  for (const Entry& entry : added) add(at, entry);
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
