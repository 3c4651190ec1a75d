#include "kv/model/set_sketch.hpp"

#include "base/hash.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::kv::set_sketch_test {
namespace {

using Elements = std::vector<std::uint64_t>;

Elements elements(std::uint64_t seed, std::size_t first, std::size_t end) {
  Elements all;
  for (std::size_t i = first; i < end; ++i) all.push_back(hash64(std::to_string(i), seed * 7919));
  return all;
}

TEST_CASE("a sketch of the recommended size almost always yields the exact difference",
          "[sketch]") {
  unsigned decoded = 0;
  for (std::size_t seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    const std::size_t theirs = 3 * seed, own = seed % 7;
    Elements expected = elements(seed, 0, theirs);
    for (const std::uint64_t element : elements(seed, 500, 500 + own)) expected.push_back(element);
    std::ranges::sort(expected);
    const SetSketch sketch =
        SetSketch::of(elements(seed, 0, 500), SetSketch::size_for(theirs + own));
    const auto found = sketch.difference(elements(seed, theirs, 500 + own));
    if (found) CHECK(*found == expected);
    decoded += found ? 1 : 0;
  }
  CHECK(decoded >= 95);
}

TEST_CASE("a sketch that is too small yields nothing", "[sketch]") {
  CHECK_FALSE(SetSketch::of(elements(1, 0, 500), 64).difference(elements(1, 100, 500)));
}

TEST_CASE("a sketch with a missing cell yields nothing", "[sketch]") {
  SetSketch sketch = SetSketch::of(elements(1, 0, 1), SetSketch::parts);
  sketch.cells.front() = {};
  CHECK_FALSE(sketch.difference({}));
}

}  // namespace
}  // namespace ouro::kv::set_sketch_test
