// Which contexts and cursors a cluster accepts.
#include "cluster/state/founding_mark.hpp"

#include "cluster/state/state_codec.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/state_fixture.hpp"

namespace ouro::cluster::founding_mark_test {
namespace {

using namespace testing;

constexpr std::string_view old_cursor = "AQEAAAAAAQFh";

State founded_with(std::uint64_t id, std::uint32_t level) {
  Founding how = founding(3);
  how.founding_id = id;
  how.feature_level = level;
  for (Founder& founder : how.founders) founder.member.features.max = feature_level_max;
  return *found(how);
}

FoundingMark mark_of(const State& state) {
  return view_of(*decode_state(encode_state(state))).founding_mark();
}

TEST_CASE("a cluster founded at level 4 accepts only its own cursors") {
  const FoundingMark own = mark_of(founded_with(11, 4)), other = mark_of(founded_with(12, 4));
  const std::string cursor = own.mark_cursor(old_cursor);
  CHECK(unmarked_cursor(cursor) == old_cursor);
  CHECK(unmarked_cursor(old_cursor) == old_cursor);
  CHECK(own.accepts_cursor(cursor));
  CHECK(!other.accepts_cursor(cursor));
  CHECK(!own.accepts_cursor(old_cursor));
}

TEST_CASE("an upgraded cluster accepts the unmarked cursors from before the upgrade") {
  // Release 0.1.0 left no founding id.
  for (const auto& [id, level] : {std::pair(11U, 3U), std::pair(0U, 1U)}) {
    State state = founded_with(id, level);
    done(state, SetFeatureLevel{feature_level_base});
    const FoundingMark mark = mark_of(state);
    CHECK(mark.mark_cursor(old_cursor) != old_cursor);
    CHECK(mark.accepts_cursor(old_cursor));
    CHECK(mark.accepts_cursor(mark.mark_cursor(old_cursor)));
    CHECK(!mark.accepts_cursor(mark_of(founded_with(12, 4)).mark_cursor(old_cursor)));
  }
}

}  // namespace
}  // namespace ouro::cluster::founding_mark_test
