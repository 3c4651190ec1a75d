#include "cluster/sightings.hpp"

#include "tests/support/catch.hpp"

namespace ouro::cluster::sightings_test {
namespace {

using namespace std::chrono_literals;
using swim::State;

constexpr NodeId n2{2}, n3{3};

MemberLiveness member(NodeId id, State state, bool slow = false) {
  MemberLiveness member;
  member.id = id;
  member.state = state;
  member.incarnation = 1;
  member.slow = slow;
  return member;
}

TEST_CASE("how a member looked is remembered by its changes") {
  Sightings sightings;
  const auto look = [&](State state, bool slow, Duration at) {
    LivenessView view;
    view.members = {member(n2, state, slow), member(n3, State::alive)};
    sightings.look(view, Instant(at));
  };
  look(State::alive, false, 1s);
  look(State::alive, false, 2s);
  look(State::alive, true, 3s);
  look(State::suspect, true, 4s);
  look(State::dead, true, 5s);
  look(State::dead, false, 6s);  // how fast it was does not matter any more
  look(State::alive, false, 7s);
  const Sightings::Past expected{{Instant(1s), State::alive, false},
                                 {Instant(3s), State::alive, true},
                                 {Instant(4s), State::suspect, false},
                                 {Instant(5s), State::dead, false},
                                 {Instant(7s), State::alive, false}};
  CHECK(sightings.members().at(n2) == expected);
  CHECK(sightings.members().at(n3) == Sightings::Past{{Instant(1s), State::alive, false}});
}

TEST_CASE("nobody is said to be alive who was not heard, and who left is forgotten") {
  Sightings sightings;
  LivenessView view;
  view.members = {member(n2, State::alive), member(n3, State::alive)};
  view.members[1].incarnation = 0;
  sightings.look(view, Instant(1s));
  CHECK(sightings.members().contains(n2));
  CHECK_FALSE(sightings.members().contains(n3));
  view.members[1].state = State::dead;
  view.members.erase(view.members.begin());
  sightings.look(view, Instant(2s));
  CHECK_FALSE(sightings.members().contains(n2));
  CHECK(sightings.members().at(n3).front().state == State::dead);
}

TEST_CASE("of a member that comes and goes the newest changes stay") {
  Sightings sightings;
  for (int i = 0; i < 1000; ++i) {
    LivenessView view;
    view.members = {member(n2, i % 2 == 0 ? State::alive : State::dead)};
    sightings.look(view, Instant(std::chrono::seconds(i)));
  }
  const Sightings::Past& past = sightings.members().at(n2);
  CHECK(past.size() == Sightings::changes_max);
  CHECK(past.back().at == Instant(999s));
}

}  // namespace
}  // namespace ouro::cluster::sightings_test
