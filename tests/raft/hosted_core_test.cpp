// The options with which a host of many groups runs its cores.
#include "raft/core.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <utility>

namespace ouro::raft::hosted_core_test {

constexpr NodeId one{1}, two{2};

Stored founded(std::vector<NodeId> voters) {
  return {{7, 1, no_node, 1}, {1, 1, {std::move(voters), {}, {}}, {}}, {}, 1};
}

CoreOptions hosted(NodeId self) {
  CoreOptions options;
  options.self = self;
  options.eager_commit = false;
  options.command_bytes_max = 2 * command_size_max;
  options.title = "the shard";
  return options;
}

/// Two voters, of which the first leads.
struct Pair {
  Pair() {
    leader.campaign_now();
    exchange();
    REQUIRE(leader.role() == Role::leader);
    appends = writes = 0;
  }

  void exchange() {
    for (bool busy = true; busy;) {
      busy = false;
      for (const auto& [from, to] :
           {std::pair(&leader, &follower), std::pair(&follower, &leader)}) {
        for (; from->take_ready(); ++writes) from->persisted();
        for (Packet& packet : from->take_packets()) {
          appends += packet.kind == PacketKind::append ? 1 : 0;
          to->step(std::move(packet));
          busy = true;
        }
      }
    }
  }

  SeededRandom random{1};
  Core leader{hosted(one), random, founded({one, two})};
  Core follower{hosted(two), random, founded({one, two})};
  unsigned appends = 0, writes = 0;
};

TEST_CASE("without eager commits an entry costs one append and one write on each member") {
  Pair pair;
  const Result<Index> index = pair.leader.propose(SharedBytes("command"));
  REQUIRE(index.has_value());
  pair.exchange();
  CHECK(pair.leader.commit() == *index);
  CHECK(pair.appends == 1);
  CHECK(pair.writes == 2);
  CHECK(pair.follower.commit() < *index);
  pair.leader.tick();
  pair.exchange();
  CHECK(pair.follower.commit() == *index);
}

TEST_CASE("the size of a command and the name in errors are options") {
  Pair pair;
  CHECK(pair.leader.propose(SharedBytes(std::string(command_size_max + 1, 'x'))).has_value());
  CHECK(pair.follower.propose({}).error().message.contains("the shard"));
}

TEST_CASE("campaign_now gives a leader a new term, and does not let a follower depose one") {
  Pair pair;
  const Term term = pair.leader.term();
  pair.follower.campaign_now();
  pair.exchange();
  CHECK(pair.leader.role() == Role::leader);
  CHECK(pair.leader.term() == term);
  pair.leader.campaign_now();
  pair.exchange();
  CHECK(pair.leader.role() == Role::leader);
  CHECK(pair.leader.term() == term + 1);
}

TEST_CASE("entries that the state machine has on disk are committed and not applied again") {
  Stored stored = founded({one, two});
  for (const Index index : {2u, 3u}) stored.entries.push_back({index, 1, EntryKind::command, {}});
  stored.applied = 2;
  SeededRandom random(1);
  Core core(hosted(one), random, std::move(stored));
  CHECK(core.commit() == 2);
  const Committed committed = core.take_committed(SIZE_MAX);
  CHECK_FALSE(committed.snapshot.has_value());
  CHECK(committed.entries.empty());
}

}  // namespace ouro::raft::hosted_core_test
