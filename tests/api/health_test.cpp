#include "api/http/health.hpp"

#include "tests/support/catch.hpp"

namespace ouro::api::health_test {
namespace {

HealthSigns well() { return {{0.5, 0.1}, true, "", ""}; }

TEST_CASE("a node that is well lives and is ready") {
  CHECK(is_well(liveness_checks(well())));
  CHECK(is_well(readiness_checks(well())));
  CHECK(health_text(readiness_checks(well())) ==
        "[+]loops ok\n[+]cluster ok\n[+]storage ok\n[+]service ok\nok\n");
}

TEST_CASE("an event loop that stands still for half a minute is no life") {
  HealthSigns signs = well();
  signs.silent_loops[1] = 31;
  CHECK_FALSE(is_well(liveness_checks(signs)));
  CHECK(health_text(liveness_checks(signs)) ==
        "[-]loops failed: event loop 1 has been stalled for 31 s\nfailed\n");
}

TEST_CASE("a node without its disk, without a cluster or on its way out lives, but is not ready") {
  for (int i = 0; i < 3; ++i) {
    HealthSigns signs = well();
    if (i == 0) signs.storage_problem = "disk space";
    if (i == 1) signs.knows_cluster = false;
    if (i == 2) signs.retreat = "the node ends";
    CHECK(is_well(liveness_checks(signs)));
    CHECK_FALSE(is_well(readiness_checks(signs)));
  }
}

}  // namespace
}  // namespace ouro::api::health_test
