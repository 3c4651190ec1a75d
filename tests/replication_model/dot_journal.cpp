#include "dot_journal.hpp"

#include "state.hpp"

#include <iostream>
#include <set>
#include <string_view>
#include <vector>

namespace ouro::replication_model {
namespace {

enum class JournalFlaw : Byte { none, row_after_clock, delete_before_index, trim_held_dots };

constexpr Set all_writes = 0b1111;

/// The engine's state. Batches apply in order, so a crash returns to any state since the last sync;
/// syncing at any time makes one earlier state enough.
struct Tables {
  Set clock = 0;
  Set indexed = 0;           ///< Dots with a row of their own.
  std::vector<Set> journal;  ///< Oldest row first.

  [[nodiscard]] Set journaled() const {
    Set dots = 0;
    for (const Set row : journal) dots |= row;
    return dots;
  }
  auto operator<=>(const Tables&) const = default;
};

struct JournalState {
  Tables visible, durable;
  Set everywhere = 0;  ///< Ghost: all owners have these writes.
  // The rest is in memory.
  Set confirmed = 0;  ///< The part of `everywhere` that a comparison has shown.
  Set held = 0;       ///< Journaled, and not known to be obsolete.
  Set trimmed = 0;    ///< The trimmer never looks for these rows again.
  Set unwritten = 0;  ///< With a flaw: entries that a later batch writes.

  auto operator<=>(const JournalState&) const = default;
};

using Successors = std::vector<JournalState>;

Set without(Set set, Set others) { return static_cast<Set>(set & ~others); }

void add_writes(const JournalState& state, JournalFlaw flaw, Successors& out) {
  for (Set batch = 1; batch <= all_writes; ++batch) {
    if ((batch & state.visible.clock) != 0) continue;
    JournalState& direct = out.emplace_back(state);
    direct.visible.clock |= batch;
    direct.visible.indexed |= batch;
    JournalState& journaled = out.emplace_back(state);
    journaled.visible.clock |= batch;
    if (flaw == JournalFlaw::row_after_clock) {
      journaled.unwritten |= batch;
    } else {
      journaled.visible.journal.push_back(batch);
      journaled.held |= batch;
    }
  }
}

void add_upkeep(const JournalState& state, JournalFlaw flaw, Successors& out) {
  JournalState& discarded = out.emplace_back(state);
  discarded.held = without(state.held, state.confirmed);

  if (!state.visible.journal.empty()) {
    JournalState& retired = out.emplace_back(state);
    const Set row = state.visible.journal.front();
    retired.visible.journal.erase(retired.visible.journal.begin());
    (flaw == JournalFlaw::delete_before_index ? retired.unwritten : retired.visible.indexed) |=
        row & state.held;
    retired.held = without(state.held, row);
  }

  JournalState& late = out.emplace_back(state);
  late.visible.indexed |= state.unwritten;
  late.unwritten = 0;

  JournalState& trimming = out.emplace_back(state);
  Set dots = without(state.confirmed & state.visible.clock, state.trimmed);
  if (flaw != JournalFlaw::trim_held_dots) dots = without(dots, state.held);
  trimming.visible.indexed = without(state.visible.indexed, dots);
  trimming.trimmed |= dots;
}

Successors successors(const JournalState& state, JournalFlaw flaw) {
  Successors out;
  add_writes(state, flaw, out);
  add_upkeep(state, flaw, out);
  out.emplace_back(state).durable = state.visible;
  out.emplace_back(state).confirmed = state.everywhere;
  // Other owners confirm the durable writes in order.
  const Set lacking = without(state.durable.clock, state.everywhere);
  out.emplace_back(state).everywhere |= static_cast<Set>(lacking & -lacking);

  JournalState& restarted = out.emplace_back();
  restarted.everywhere = state.everywhere;
  restarted.durable = state.durable;
  restarted.visible.clock = state.durable.clock;
  restarted.visible.indexed = state.durable.indexed | state.durable.journaled();
  return out;
}

std::string_view violation_of(const JournalState& state) {
  const Tables& tables = state.visible;
  if (!covers(tables.indexed | tables.journaled(), without(tables.clock, state.everywhere)))
    return "the log does not name a write that an owner lacks";
  if ((tables.indexed & state.trimmed) != 0) return "a row is never trimmed";
  return {};
}

bool search_journal(std::string_view name, JournalFlaw flaw) {
  std::set<JournalState> seen{JournalState()};
  Successors open{JournalState()};
  std::string_view violation;
  while (!open.empty() && violation.empty()) {
    const JournalState state = std::move(open.back());
    open.pop_back();
    violation = violation_of(state);
    for (JournalState& next : successors(state, flaw))
      if (seen.insert(next).second) open.push_back(std::move(next));
  }
  const bool expected = violation.empty() == (flaw == JournalFlaw::none);
  std::cout << (expected ? "ok     " : "FAILED ") << name << ": "
            << (violation.empty() ? "no violation" : violation) << " (" << seen.size()
            << " states)\n";
  return expected;
}

}  // namespace

bool check_dot_journal() {
  bool expected = search_journal("journal", JournalFlaw::none);
  expected &= search_journal("J1", JournalFlaw::row_after_clock);
  expected &= search_journal("J2", JournalFlaw::delete_before_index);
  expected &= search_journal("J3", JournalFlaw::trim_held_dots);
  return expected;
}

}  // namespace ouro::replication_model
