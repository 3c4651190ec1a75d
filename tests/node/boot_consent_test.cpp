// Which peer's report lets a run allocate dots before it is registered.
#include "node/bootstrap/identity_rules.hpp"
#include "tests/cluster/state_fixture.hpp"
#include "tests/support/catch.hpp"

namespace ouro::node::boot_consent_test {
namespace {

TEST_CASE("only another member of the region with durable metadata vouches for a boot") {
  cluster::Founding founding = cluster::testing::founding(4);
  founding.feature_level = 3;
  for (cluster::Founder& founder : founding.founders) {
    founder.member.features.max = 3;
    founder.region = founder.id <= NodeId(2) ? "eu" : "us";
  }
  const Result<cluster::State> state = found(founding);
  REQUIRE(state.has_value());
  cluster::Identity own;
  own.cluster = state->cluster;
  own.node = NodeId(3);
  const auto describe = [&](std::uint32_t node) {
    NodeDescription description;
    description.phase = NodePhase::checking;
    description.cluster = state->cluster;
    description.node = NodeId(node);
    description.registration = cluster::testing::registration(100 + node, 2);
    return description;
  };
  const auto vouches = [&](std::uint32_t peer, const cluster::State* known, bool durable) {
    PeerReport sent = make_report(describe(peer), known, describe(3));
    sent.durable_metadata = durable;
    const Result<PeerReport> received = decode_report(encode_report(sent));
    REQUIRE(received.has_value());
    return vouches_for_boot(own, *state, *received);
  };
  CHECK(vouches(4, &*state, true));
  CHECK_FALSE(vouches(4, &*state, false));
  CHECK_FALSE(vouches(4, nullptr, true));
  CHECK_FALSE(vouches(3, &*state, true));
  CHECK_FALSE(vouches(1, &*state, true));
}

}  // namespace
}  // namespace ouro::node::boot_consent_test
