// Committed entries that a member takes from another that need not lead, and durable commits.
#include "tests/raft/cores.hpp"

namespace ouro::raft::peer_fetch_test {
namespace {

const Members three{{id(1), id(2), id(3)}, {}};
using Terms = std::vector<Term>;

/// Node 1 fetches from node 2.
struct Pair {
  Pair(Stored behind, Stored ahead) {
    cores.add(id(1), std::move(behind));
    cores.add(id(2), std::move(ahead));
    cores.exchange();
  }
  bool fetch() {
    std::optional<Packet> response = cores[2].committed_after(cores[1].commit(), id(1));
    if (response) cores[1].take_from_peer(std::move(*response));
    return response.has_value();
  }

  Cores cores;
};

TEST_CASE("a member takes the committed entries of a follower, and no others") {
  Pair pair(stored(three), stored(three, {1, 2, 2}, 2, 3));
  REQUIRE(pair.fetch());
  pair.cores.exchange();
  CHECK(pair.cores.applied(1) == std::vector<std::string>{"s", "2@1", "3@2"});
  CHECK(terms(pair.cores[1]) == Terms{1, 2});
  CHECK(pair.cores[1].term() == 2);
  CHECK(pair.cores[1].leader() == no_node);
  CHECK_FALSE(pair.fetch());
}

TEST_CASE("fetched entries replace those of a deposed leader") {
  Pair pair(stored(three, {1, 1, 1}), stored(three, {1, 2}, 2, 3));
  REQUIRE(pair.fetch());
  CHECK(terms(pair.cores[1]) == Terms{1, 2});
  CHECK(pair.cores[1].commit() == 3);
}

TEST_CASE("a matching tail of the log survives a fetch of entries or of a snapshot") {
  for (const bool compacted : {false, true}) {
    CAPTURE(compacted);
    Pair pair(stored(three, {1, 1, 1}), stored(three, {1, 1}, 1, 3));
    if (compacted) REQUIRE(pair.cores[2].compact(SharedBytes(std::string("state")), 0));
    REQUIRE(pair.fetch());
    CHECK(terms(pair.cores[1]) == Terms{1, 1, 1});
    CHECK(pair.cores[1].commit() == 3);
  }
}

TEST_CASE("a member gets a snapshot from a peer whose log is compacted") {
  Pair pair(stored(three), stored(three, {1, 1, 1}, 1, 4));
  REQUIRE(pair.cores[2].compact(SharedBytes(std::string("state")), 0));
  REQUIRE(pair.fetch());
  pair.cores.exchange();
  CHECK(pair.cores.applied(1) == std::vector<std::string>{"state"});
  CHECK(pair.cores[1].applied() == 4);
}

TEST_CASE("a member takes nothing from another group, or while it has forgotten its promises") {
  Stored behind = stored(three);
  SECTION("another group") { behind.hard.group = test_group + 1; }
  SECTION("forgotten promises") { behind.hard.forgot = 5; }
  Pair pair(behind, stored(three, {1}, 1, 2));
  REQUIRE(pair.fetch());
  CHECK(pair.cores[1].commit() == 1);
  CHECK(terms(pair.cores[1]).empty());
}

TEST_CASE("a leader that was cut off steps down when it fetches entries of a later term") {
  Cores cores(three);
  cores.elect(1);
  cores.cut(1);
  cores.propose(1, "never committed");
  cores.tick_one(3, 10);
  cores.elect(cores[3].role() == Role::leader ? 3 : 2);
  cores.propose(cores[3].role() == Role::leader ? 3 : 2, "committed");
  REQUIRE(cores[1].role() == Role::leader);
  std::optional<Packet> response = cores[3].committed_after(cores[1].commit(), id(1));
  REQUIRE(response);
  cores[1].take_from_peer(std::move(response).value_or(Packet()));
  cores.exchange();
  CHECK(cores[1].role() == Role::follower);
  CHECK(cores.applied(1) == std::vector<std::string>{"s", "committed"});
}

TEST_CASE("with durable commits an entry is applied only after its commit index is synced") {
  Pair pair(stored(three, {1}), stored(three, {1}, 1, 2));
  Core& core = pair.cores[1];
  core.set_durable_commit(true);
  REQUIRE(pair.fetch());
  CHECK(core.take_committed(SIZE_MAX).entries.empty());
  CHECK(core.take_ready().value_or(Ready()).must_sync);
  CHECK(core.take_committed(SIZE_MAX).entries.empty());
  core.persisted();
  CHECK(core.take_committed(SIZE_MAX).entries.size() == 1);
}

}  // namespace
}  // namespace ouro::raft::peer_fetch_test
