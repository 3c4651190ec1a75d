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

  const cluster::FixedMetadata fixed{view()};
  Clock& clock = a().world().loop(0).clock();
  PageSource source{{a().db(), a().lane(), fixed, clock, source_a}};
  PageOrder order;
};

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
