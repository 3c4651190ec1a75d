#include "kv/scan/page_source.hpp"

#include "tests/kv/transfer_steps.hpp"
#include "tests/support/fixed_metadata.hpp"

namespace ouro::kv::page_source_test {
namespace {

using namespace std::chrono_literals;

struct Listed : Transfer {
  Listed() {
    order.epoch = view().epoch();
    order.arc_count = arc1.arc_count();
    order.n = arc1.n;
    order.bucket = "bucket";
    order.generation = 1;
    order.arcs = {arc1.arc};
    order.keys = few;
  }
  /// How long two pages take, by the simulated clock.
  Duration read_twice() {
    const Instant began = clock.now();
    for (int i = 0; i < 2; ++i) {
      const Result<Page> page = a().run(source.read(order, clock.now() + 10s));
      REQUIRE(page);
      CHECK(page->arcs.at(0).keys.size() == order.keys);
    }
    return clock.now() - began;
  }

  const cluster::FixedMetadata fixed{view()};
  Clock& clock = a().world().loop(0).clock();
  ForegroundGovernor governor{clock, {1024, 1024}};
  PageSource source{{a().db(), a().lane(), fixed, clock, governor, source_a}};
  PageOrder order;
};

TEST_CASE("large pages wait for the governor while clients are served, small ones do not") {
  Listed t;
  for (unsigned key = 0; key < few; ++key) t.a().put(key, std::string(4096, 'v'));
  CHECK(t.read_twice() < 100ms);
  t.governor.served(Served::read, 1ms);
  CHECK(t.read_twice() >= 500ms);
  t.governor.served(Served::read, 1ms);
  t.order.keys = 2;
  CHECK(t.read_twice() < 100ms);
}

TEST_CASE("a list waits for the disk no longer than its client does") {
  Listed t;
  fill(t.a());
  t.a().machine().lane_timing() = {1h, 1h};
  const auto read = t.a().begin(t.source.read(t.order, t.clock.now() + 200ms));
  t.scheduler.run_for(201ms);
  REQUIRE(read->has_value());
  REQUIRE_FALSE(**read);
  CHECK((**read).error().code == ErrorCode::timeout);
}

}  // namespace
}  // namespace ouro::kv::page_source_test
