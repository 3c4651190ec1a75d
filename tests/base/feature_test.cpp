#include "base/feature.hpp"

#include "tests/support/catch.hpp"

namespace ouro::feature_test {
namespace {

TEST_CASE("a feature is supported from its level on") {
  CHECK_FALSE(supports(2, Feature::regions));
  CHECK(supports(3, Feature::regions));
  CHECK(supports(4, Feature::regions));
}

TEST_CASE("requiring a feature below its level says how to raise the level") {
  CHECK(require(4, Feature::default_regions).has_value());
  const Status early = require(3, Feature::default_regions, "streaming");
  REQUIRE(early.has_error());
  CHECK(early.error().code == ErrorCode::unsupported);
  CHECK(early.error().message.starts_with("streaming needs feature level 4"));
  CHECK(early.error().message.ends_with("(ouro cluster feature-level 4)"));
}

}  // namespace
}  // namespace ouro::feature_test
