// What connections cost on which nobody asks anything.
#include "runtime/frame.hpp"
#include "tests/net/peer_test_node.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <memory>
#include <vector>

namespace ouro::net::idle_links_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t watched = 10;

/// How long a node that knows so many peers takes for three pings to each of the first ten. The
/// others do not exist.
Duration time_for_three_pings(std::size_t known) {
  TestLoop loop;
  PeerOptions options;
  options.heartbeat = 5ms;
  options.heartbeat_peers = watched;
  options.silence_max = 1h;
  options.backoff_min = options.backoff_max = 1h;
  TestNode node(loop, NodeId(1), options);

  options.heartbeat = 30min;  // these only answer
  std::vector<std::unique_ptr<TestNode>> others;
  std::vector<PeerAddress> peers;
  const std::uint16_t nobody = loop.unused_port();
  for (std::uint32_t id = 2; id < 2 + known; ++id) {
    if (others.size() < watched) {
      others.push_back(std::make_unique<TestNode>(loop, NodeId(id), options));
      peers.push_back(others.back()->address());
    } else {
      peers.push_back({NodeId(id), "127.0.0.1", nobody});
    }
  }
  node.transport.set_addresses(std::move(peers));
  loop.run_until([&] {
    return std::ranges::count_if(node.transport.links(), &PeerLinkStatus::open) == watched;
  });
  const Instant began = node.clock.now();
  const Counter& sent = node.transport.counters().bytes_sent;
  const std::uint64_t enough = sent.value() + 3 * watched * frame_header_size;
  loop.run_until([&] { return sent.value() >= enough; });
  return node.clock.now() - began;
}

TEST_CASE("idle peers are pinged the less often, the more there are") {
  // Ten times as many peers, a tenth of the pings for each: two full intervals lie between three.
  CHECK(time_for_three_pings(10) >= 2 * 5ms);
  CHECK(time_for_three_pings(100) >= 2 * 50ms);
  CHECK(time_for_three_pings(400) >= 2 * 200ms);
}

}  // namespace
}  // namespace ouro::net::idle_links_test
