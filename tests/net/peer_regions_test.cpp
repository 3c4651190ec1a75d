// Connections to other regions: compression, its negotiation, and mapped addresses.
#include "runtime/frame.hpp"
#include "runtime/frame_compression.hpp"
#include "runtime/region_link.hpp"
#include "tests/net/peer_test_node.hpp"

#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ouro::net::peer_regions_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t value_size = 100'000;

Message compressible() {
  Message message = message_of(std::string(1000, 'm'));
  message.attachment.emplace_back(std::string(value_size / 2, 'a'));
  message.attachment.emplace_back(std::string(value_size / 2, 'b'));
  return message;
}

std::string attachment_of(const Message& message) {
  std::string joined;
  for (const SharedBytes& piece : message.attachment) joined += piece.view();
  return joined;
}

Task<void> call(TestNode& from, NodeId to, std::optional<Result<Message>>& response) {
  const Instant deadline = from.clock.now() + 30s;
  Message request = compressible();
  response = co_await from.transport.call(to, PeerLane::foreground, std::move(request), deadline);
}

void expect_echo(TestLoop& loop, TestNode& from, NodeId to) {
  std::optional<Result<Message>> response;
  loop.run(call(from, to, response));
  REQUIRE(response->has_value());
  CHECK((*response)->meta == compressible().meta);
  CHECK(attachment_of(**response) == attachment_of(compressible()));
}

TEST_CASE("frames are compressed in both directions, and only between regions") {
  for (const bool remote : {false, true}) {
    CAPTURE(remote);
    TestLoop loop;
    Echo echo;
    TestNode one(loop, NodeId{1});
    TestNode two(loop, NodeId{2});
    two.transport.serve(echo);
    const auto link = std::make_shared<RegionLink>();
    if (remote) {
      one.transport.set_remote({{two.id, link}});
      two.transport.set_remote({{one.id, std::make_shared<RegionLink>()}});
    }
    one.transport.set_addresses({two.address()});
    expect_echo(loop, one, two.id);  // it may be queued before the version is settled
    const PeerCounters& counters = one.transport.counters();
    const std::uint64_t before = counters.bytes_sent.value() + counters.bytes_received.value();
    expect_echo(loop, one, two.id);
    const std::uint64_t bytes =
        counters.bytes_sent.value() + counters.bytes_received.value() - before;
    CHECK((remote ? bytes < value_size / 10 : bytes > 2 * value_size));
    CHECK((link->bytes_sent.value() > 0) == remote);
    CHECK((link->bytes_received.value() > 0) == remote);
  }
}

TEST_CASE("a part that does not shrink is sent as it is") {
  Message message = message_of("short");
  SeededRandom random(1);
  std::string noise;
  while (noise.size() < 1000) noise += static_cast<char>(random.below(256));
  message.attachment.emplace_back(std::string(noise));
  const CompressedMessage sent = compress_message(message);
  CHECK(sent.flags == 0);
  CHECK(sent.message.meta == "short");
  CHECK(attachment_of(sent.message) == noise);
}

TEST_CASE("a compressed part that is truncated or has a wrong size is corrupt") {
  const Message whole = compress_message(compressible()).message;
  Message intact = whole;
  REQUIRE(decompress_message(intact, frame_meta_compressed));
  for (std::size_t at = 0; at < whole.meta.size(); ++at) {
    CAPTURE(at);
    Message truncated = message_of(whole.meta.substr(0, at));
    CHECK(!decompress_message(truncated, frame_meta_compressed));
    if (at >= sizeof(std::uint32_t)) continue;
    Message resized = whole;
    ++resized.meta[at];
    CHECK(!decompress_message(resized, frame_meta_compressed));
  }
  Message empty = message_of("x");
  CHECK(!decompress_message(empty, frame_attachment_compressed));
}

TEST_CASE("a peer whose address is mapped is dialed at the other address") {
  TestLoop loop;
  Echo advertised_echo;
  Echo mapped_echo;
  TestNode advertised(loop, NodeId{2});
  TestNode mapped(loop, NodeId{2});
  advertised.transport.serve(advertised_echo);
  mapped.transport.serve(mapped_echo);
  PeerOptions options;
  options.address_map = {{"127.0.0.1", advertised.port, "127.0.0.1", mapped.port}};
  TestNode one(loop, NodeId{1}, options);
  one.transport.set_addresses({advertised.address()});
  expect_echo(loop, one, advertised.id);
  CHECK(mapped_echo.from == one.id);
  CHECK(advertised_echo.from == NodeId{});
}

}  // namespace
}  // namespace ouro::net::peer_regions_test
