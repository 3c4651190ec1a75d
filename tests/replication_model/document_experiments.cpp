#include "document_experiments.hpp"

#include "document_rules.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace ouro::replication_model::documents {
namespace {

using regions::below;
using regions::bit;
using regions::has;
using regions::Story;

/// What the clients of a walk do besides PUTs, patches and deletes.
struct Mix {
  bool retries = false;
  bool renewals = false;  ///< Time passes too.
  bool cut = false;       ///< Only two replicas write, and they merge only at the end.
  /// Three requests set one field. Merges then deliver earlier states, and records are evicted.
  bool contended = false;
  /// Starts with a write whose merge makes heirs. Renewals have various TTLs, and no time passes.
  bool shortening = false;
};

class Walk {
 public:
  Walk(Mix mix, Flaw flaw, Random& random, Story& story)
      : mix_(mix), flaw_(flaw), random_(random), story_(story), rules_(flaw) {}

  void run() {
    if (mix_.contended) contend();
    if (mix_.shortening) replace_one_attempt();
    for (int left = mix_.contended ? 0 : 4 + below(random_, 20); left > 0; --left)
      step(below(random_, mix_.cut ? 2 : 3));
    for (int round = 0; round < 4; ++round)
      for (int at = 0; at < 3; ++at) merge(at, (at + 2) % 3);
    for (int field = 0; field < field_count; ++field) {
      const Entry* const entry = rules_.shown(replicas_[0], field);
      for (const Replica& replica : replicas_) {
        const Entry* const other = rules_.shown(replica, field);
        story_.require(
            entry == nullptr ? other == nullptr : other != nullptr && other->dot == entry->dot,
            "the replicas differ");
      }
      if (entry != nullptr && !evicted_) check_not_revived(*entry);
      if (entry == nullptr) check_not_lost(field);
      if (entry != nullptr && !mix_.retries) check_renewed(*entry);
      if (entry != nullptr && mix_.shortening) check_shortened(*entry);
    }
    if (mix_.shortening) check_corrections_end();
  }

 private:
  /// What really preceded an attempt, and what a reader saw right after it.
  struct Fact {
    Dots seen{};
    std::array<int, field_count> expires{};
  };

  void step(int at) {
    const int choice = below(random_, mix_.cut ? 6 : 12);
    const int count = static_cast<int>(rules_.requests.size());
    if (choice < 3 && count < request_count) {
      rules_.requests.push_back(random_request());
      write(at, count);
    } else if (choice < 6 && count > 0 && mix_.retries) {
      write(at, below(random_, count));
    } else if (choice == 6 && mix_.renewals) {
      story_.step([] { return "time passes"; });
      ++rules_.now;
    } else if (choice == 7 && mix_.renewals) {
      story_.step([at] { return "n" + std::to_string(at) + " drops what has expired"; });
      rules_.drop_expired(replicas_[at]);
    } else if (choice == 8 && below(random_, 3) == 0) {
      barrier(at);
    } else if (choice > 8) {
      merge(at, (at + 1 + below(random_, 2)) % 3);
    }
  }

  void contend() {
    for (int i = 0; i < 3; ++i)
      rules_.requests.push_back({.sets = 1, .whole = below(random_, 3) == 0, .ttl = 1});
    rules_.requests.push_back({.sets = 2, .ttl = 1});
    for (int left = 6 + below(random_, 3); left > 0; --left) write(left % 3, below(random_, 3));
    std::vector<Replica> states(replicas_.begin(), replicas_.end());
    for (int left = below(random_, 8); left > 0; --left) {
      const int at = below(random_, 3);
      const std::size_t state = random_.below(states.size());
      story_.step(
          [=] { return "n" + std::to_string(at) + " merges state " + std::to_string(state); });
      rules_.merge(replicas_[at], states[state]);
      if (below(random_, 4) == 0) write(at, below(random_, 4));
      states.push_back(replicas_[at]);
    }
    evicted_ = below(random_, 2) == 0;
    if (!evicted_) return;
    const int attempt = below(random_, static_cast<int>(facts_.size()));
    story_.step([=] { return "the record of attempt " + std::to_string(attempt) + " is evicted"; });
    for (Replica& replica : replicas_)
      for (Entry& entry : replica.live) entry.receipts &= ~bit(attempt);
  }

  void replace_one_attempt() {
    for (int i = 0; i < 2; ++i)
      rules_.requests.push_back({.sets = 1, .whole = below(random_, 2) == 0, .ttl = 3});
    write(0, 0);
    write(1, 0);
    write(0, 1);
    merge(2, 0);
  }

  Request random_request() {
    if (mix_.shortening && below(random_, 2) == 0)
      return {.renews = true, .ttl = 1 + below(random_, 4)};
    if (mix_.renewals && below(random_, 3) == 0) return {.renews = true, .ttl = 100};
    Request request{.whole = below(random_, 3) == 0, .ttl = 1 + below(random_, 2)};
    request.sets = static_cast<Bits>(below(random_, all_fields + 1));
    if (!request.whole && below(random_, 3) == 0) request.erases = all_fields & ~request.sets;
    return request;
  }

  void write(int at, int number) {
    Fact fact{replicas_[at].seen};
    if (!rules_.write(replicas_[at], number)) return;
    for (int field = 0; field < field_count; ++field)
      if (const Entry* entry = rules_.shown(replicas_[at], field))
        fact.expires[field] = entry->expires;
    facts_.push_back(fact);
    story_.step([&] {
      const Request& request = rules_.requests[number];
      return "n" + std::to_string(at) + " applies request " + std::to_string(number) + ": sets " +
             std::to_string(request.sets) + ", erases " + std::to_string(request.erases) +
             (request.whole ? ", whole" : "") + (request.renews ? ", renews" : "");
    });
  }

  void merge(int at, int from) {
    story_.step([=] { return "n" + std::to_string(at) + " merges n" + std::to_string(from); });
    rules_.merge(replicas_[at], replicas_[from]);
  }

  void barrier(int at) {
    const std::array others{(at + 1) % 3, (at + 2) % 3};
    for (const int other : others) merge(at, other);
    for (const int other : others)
      if (flaw_ != Flaw::one_way_barrier) merge(other, at);
    for (const int other : others) merge(at, other);
    story_.step([at] { return "n" + std::to_string(at) + " drops its removals"; });
    // The next write would replace the roots everywhere.
    for (Replica& replica : replicas_)
      for (Entry& entry : replica.live) entry.removals = 0;
  }

  [[nodiscard]] const Request& request_of(std::size_t attempt) const {
    return rules_.requests[rules_.attempts[attempt].request];
  }

  /// Whether `attempt` had seen any attempt of `request`.
  [[nodiscard]] bool saw(std::size_t attempt, int request) const {
    return std::ranges::any_of(rules_.attempts, [&](const Attempt& earlier) {
      return earlier.request == request && facts_[attempt].seen[earlier.dot];
    });
  }

  /// A replaced request may show only if it is also a successor of each request that replaced it.
  void check_not_revived(const Entry& entry) {
    Relation after{};
    for (std::size_t i = 0; i < facts_.size(); ++i)
      for (int request = 0; request < request_count; ++request)
        if (has(request_of(i).names(), entry.field) && saw(i, request))
          after[request] |= bit(rules_.attempts[i].request);
    const Relation successors = transitive_closure(after);
    const int shown = rules_.attempts[entry.source].request;
    for (int other = 0; other < request_count; ++other)
      story_.require(!has(after[shown], other) || has(successors[other], shown),
                     "a replaced field has returned");
  }

  void check_not_lost(int field) {
    int writers = 0, first_expiry = rules_.now + 1, last_expiry = 0;
    for (std::size_t i = 0; i < facts_.size(); ++i) {
      const Request& request = request_of(i);
      if (has(request.names() & ~request.sets, field) && writers > 0) return;
      if (request.renews) last_expiry = std::max(last_expiry, facts_[i].expires[field]);
      if (!has(request.sets, field)) continue;
      ++writers;
      first_expiry = std::min(first_expiry, facts_[i].expires[field]);
    }
    story_.require(writers == 0 || first_expiry <= rules_.now,
                   "a field that no client removed is lost");
    story_.require(writers != 1 || last_expiry <= rules_.now, "a renewed field is lost");
  }

  /// For the histories in which one PUT precedes all else, and one renewal finds it unexpired.
  void check_renewed(const Entry& entry) {
    if (rules_.now > 0 || !request_of(0).whole || request_of(0).deletes()) return;
    for (std::size_t i = 1; i < facts_.size(); ++i)
      if (request_of(i).whole || !saw(i, 0)) return;
    if (std::ranges::any_of(rules_.requests, &Request::renews))
      story_.require(entry.expires == 100, "a patched field ends before its renewed document");
  }

  /// A renewal that had seen a field's write and all other renewals bounds the field's expiry.
  void check_shortened(const Entry& entry) {
    for (std::size_t last = 0; last < facts_.size(); ++last) {
      const Fact& fact = facts_[last];
      bool decides = request_of(last).renews && fact.expires[entry.field] != 0 &&
                     fact.seen[rules_.attempts[entry.source].dot];
      for (std::size_t i = 0; i < facts_.size(); ++i)
        if (i != last && request_of(i).renews && !fact.seen[rules_.attempts[i].dot])
          decides = false;
      if (!decides) continue;
      story_.require(entry.expires <= fact.expires[entry.field],
                     "a field outlasts its last renewal");
      story_.require(entry.expires >= fact.expires[entry.field],
                     "a field expires before its last renewal");
    }
  }

  void check_corrections_end() {
    const Dots before = replicas_[0].seen;
    for (int at = 0; at < 3; ++at) merge(at, (at + 2) % 3);
    story_.require(replicas_[2].seen == before, "the corrections do not end");
  }

  Mix mix_;
  Flaw flaw_;
  Random& random_;
  Story& story_;
  DocumentRules rules_;
  std::array<Replica, 3> replicas_{};
  std::vector<Fact> facts_;  // by attempt
  bool evicted_ = false;     // then two attempts may count as two writes
};

auto walks(Mix mix, Flaw flaw) {
  return [=](regions::Effort effort) {
    effort.walks *= 10;  // they are short
    return regions::walk_randomly(
        effort, [&](Random& random, Story& story) { Walk(mix, flaw, random, story).run(); });
  };
}

}  // namespace

const regions::Experiments& all_experiments() {
  static const regions::Experiments all = [] {
    using enum Flaw;
    constexpr Mix retries{.retries = true}, renewals{.renewals = true},
        cut{.retries = true, .cut = true}, contended{.retries = true, .contended = true},
        shortening{.retries = true, .shortening = true};
    regions::Experiments list{
        {"document-retries", "", walks(retries, none)},
        {"document-crossed-retries", "", walks(cut, none)},
        {"document-contended-retries", "", walks(contended, none)},
        {"document-renewals", "", walks(renewals, none)},
        {"document-retries-and-renewals", "", walks({true, true}, none)},
        {"document-shortening-renewals", "", walks(shortening, none)},
        {"removal-of-one-attempt", "returned", walks(retries, attempts_unlinked)},
        {"removal-in-a-circle", "no client removed", walks(cut, ignores_cycles)},
        {"removal-of-successors", "no client removed", walks(contended, direct_cycles_only)},
        {"heir-in-place", "no client removed", walks(contended, heirs_not_copied)},
        {"heir-without-removal", "no client removed", walks(contended, heirs_not_recorded)},
        {"patch-drops-losers", "no client removed", walks(retries, drops_losers)},
        {"removal-spares-copies", "returned", walks(renewals, copies_unlinked)},
        {"removal-of-held-entries", "returned", walks(renewals, held_entries_only)},
        {"removal-expires", "returned", walks(renewals, lost_with_expiry)},
        {"removal-dropped-early", "returned", walks(renewals, one_way_barrier)},
        {"renewal-in-place", "renewed field is lost", walks(renewals, extends_in_place)},
        {"renewal-skips-patches", "ends before", walks(renewals, patches_not_renewed)},
        {"renewal-spares-copies", "outlasts", walks(shortening, copies_not_limited)},
    };
    for (const regions::Experiment& experiment : archive_experiments()) list.push_back(experiment);
    return list;
  }();
  return all;
}

}  // namespace ouro::replication_model::documents
