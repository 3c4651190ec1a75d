#include "api/admin/liveness_json.hpp"

#include "tests/api/fake_administration.hpp"

#include <memory>

namespace liveness_json_test {

using namespace ouro;

TEST_CASE("a node tells whom it hears, and how") {
  using namespace std::chrono_literals;
  cluster::MemberLiveness dead;
  dead.id = NodeId(3);
  dead.state = cluster::swim::State::dead;
  dead.since = Instant(4s);
  dead.round_trip_median = 250us;
  cluster::LivenessView liveness;
  liveness.members = {dead};

  api::ClusterLook look;
  look.state = std::make_shared<const cluster::State>(three_founders());
  look.liveness = std::make_shared<const cluster::LivenessView>(liveness);
  look.self = NodeId(1);
  look.now = Instant(10s);
  look.wall = 20'000'000;

  const api::Json members = api::Json::parse(api::liveness_json(look))["members"];
  REQUIRE(members.size() == 2);
  CHECK(members[0] == api::Json{{"node", "n2"}});  // it never heard of it
  CHECK(members[1]["node"] == "n3");
  CHECK(members[1]["state"] == "dead");
  CHECK(members[1]["since"] == "1970-01-01T00:00:14.000Z");
  CHECK(members[1]["round_trip_us"] == 250);
}

TEST_CASE("a node tells since when it saw another as it does") {
  using namespace std::chrono_literals;
  cluster::LivenessView view;
  for (const unsigned id : {2, 3}) {
    view.members.emplace_back().id = NodeId(id);
    view.members.back().incarnation = 1;
  }
  cluster::Sightings sightings;
  sightings.look(view, Instant(4s));
  view.members[1].state = cluster::swim::State::dead;
  sightings.look(view, Instant(6s));
  api::ClusterLook look;
  look.state = std::make_shared<const cluster::State>(three_founders());
  look.now = Instant(10s);
  look.wall = 20'000'000;

  const api::Json of_n3 = api::Json::parse(api::sightings_json(look, sightings, "n3"))["members"];
  CHECK(of_n3 == api::Json::parse(R"([{"node":"n3","seen":[
      {"at":"1970-01-01T00:00:14.000Z","state":"alive","degraded":false},
      {"at":"1970-01-01T00:00:16.000Z","state":"dead","degraded":false}]}])"));
  CHECK(api::Json::parse(api::sightings_json(look, sightings, ""))["members"].size() == 2);
}

}  // namespace liveness_json_test
