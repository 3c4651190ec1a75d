// All that can happen to three voters within small bounds: every order of timeouts, packets, writes
// and crashes, from a few beginnings. Random histories (model_test.cpp) are longer, and see other
// things too: changes of members, snapshots, reads.
//
// OURO_RAFT_MORE=N allows N more events in a row; each takes about three times as long.
#include "tests/raft/cores.hpp"
#include "tests/raft/state_search.hpp"

#include <cstdlib>
#include <iostream>
#include <string>

namespace ouro::raft::exhaustive_test {
namespace {

/// The disk of one of three voters: its term and vote, and the terms of entries that leaders began
/// with.
Stored disk(Term term, NodeId vote, const std::vector<Term>& entries = {}, Index commit = 1) {
  Stored found = stored({{id(1), id(2), id(3)}, {}}, {}, term, commit);
  found.hard.vote = vote;
  for (const Term each : entries)
    found.entries.push_back({found.entries.size() + 2, each, EntryKind::empty, {}});
  return found;
}

void check_all(const Beginning& beginning, SearchBounds bounds, std::size_t leaders) {
  const char* more = std::getenv("OURO_RAFT_MORE");
  if (more != nullptr) bounds.depth += static_cast<unsigned>(std::strtoul(more, nullptr, 10));
  StateSearch search(beginning, bounds);
  const std::string wrong = search.run();
  INFO(wrong);
  CHECK(wrong.empty());
  // The test would prove nothing if nothing happened.
  CHECK(search.leaders() >= leaders);
  CHECK(search.committed() > beginning.history.committed.size());
  std::cout << search.states() << " states of a group, " << search.voter_states()
            << " of a voter, after up to " << search.depth() << " events\n";
}

const Stored fresh = disk(1, no_node);

TEST_CASE("a new group is safe whoever stands for election, and whoever crashes while it writes",
          "[exhaustive]") {
  check_all({{fresh, fresh, fresh}, {}}, {.depth = 11, .ticks = 2, .slow_writes = 1, .crashes = 1},
            1);
}

TEST_CASE("a new group is safe with packets that are lost, late and repeated", "[exhaustive]") {
  check_all({{fresh, fresh, fresh}, {}},
            {.depth = 10, .ticks = 2, .proposals = 1, .losses = 1, .duplicates = 1}, 1);
}

// Node 1 led term 2 and node 3 term 3, both by the vote of node 2. Each died before anybody had its
// first entry. Figure 3.7 of the dissertation goes on from here.
TEST_CASE("a group is safe after two leaders who left different entries", "[exhaustive]") {
  const Beginning parted{{disk(2, id(1), {2}), disk(3, id(3)), disk(3, id(3), {3})},
                         {{0, 0, 1, 3}, {}, {}}};
  check_all(parted, {.depth = 18, .ticks = 2}, 3);
}

// Node 1 leads term 2, and node 2 has its first entry too: it is committed. All stop and start.
TEST_CASE("a group is safe when a voter has slept through what was committed", "[exhaustive]") {
  const char entry = 2 << 3;
  const Beginning slept{{disk(2, id(1), {2}, 2), disk(2, id(1), {2}), disk(1, no_node)},
                        {{0, 0, 1}, {entry}, {2}}};
  check_all(slept, {.depth = 13, .ticks = 2, .proposals = 1}, 2);
}

}  // namespace
}  // namespace ouro::raft::exhaustive_test
