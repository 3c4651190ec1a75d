#include "kv/replica/log_retention.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/fixed_metadata.hpp"

namespace log_retention_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

using namespace std::chrono_literals;

cluster::View view_with(bool watch) {
  cluster::Settings settings;
  settings.cluster = 7;
  settings.arcs = 4;
  settings.defaults.watch = watch;
  settings.nodes.push_back({NodeId(1), "n1", "10.0.0.1", 7070, 7170, "z", 1});
  return cluster::first_view(settings);
}

const ArcId arc{1, 3, 4};
const Dot first = dot(n0, 1), second = dot(n0, 2);
constexpr Instant start{1h};

}  // namespace

TEST_CASE("where nobody can watch every row may go") {
  LogRetention retention(10min);
  CHECK(retention.free(arc, {first, second}, view_with(false), start) == DotSet{first, second});
}

TEST_CASE("rows of watched buckets stay for a while, and not for ever") {
  const cluster::View view = view_with(true);
  LogRetention retention(10min);
  CHECK(retention.free(arc, {first}, view, start).empty());
  CHECK(retention.free(arc, {first, second}, view, start + 9min).empty());
  CHECK(retention.free(arc, {first, second}, view, start + 10min) == DotSet{first});
  CHECK(retention.free(arc, {second}, view, start + 19min).empty());
  CHECK(retention.free(arc, {second}, view, start + 20min) == DotSet{second});
}

TEST_CASE("arcs are remembered apart") {
  const cluster::View view = view_with(true);
  LogRetention retention(10min);
  CHECK(retention.free(arc, {first}, view, start).empty());
  CHECK(retention.free({2, 3, 4}, {first}, view, start + 10min).empty());
}

}  // namespace log_retention_test
