#include "base/hash.hpp"

#include "tests/support/catch.hpp"

#include <string>

namespace ouro::hash_test {
namespace {

// Data on disk depends on these: a change here is a change of every format.
TEST_CASE("the hash is XXH3-64, for ever") {
  CHECK(hash64("") == 0x2d06800538d394c2u);
  CHECK(hash64("", 1) != hash64(""));
}

// Short pieces take the portable code, and long inputs the fastest that the processor has.
TEST_CASE("every size has the same hash in short pieces, in long pieces and as a whole") {
  std::string text;
  for (unsigned i = 0; i < 2200; ++i) text.push_back(static_cast<char>(i * i / 7));
  for (std::size_t size = 0; size <= text.size(); ++size) {
    const std::string_view bytes = std::string_view(text).substr(0, size);
    const std::uint64_t seed = size % 3;
    for (const std::size_t step : {std::size_t{100}, std::size_t{700}}) {
      StreamHash pieces(seed);
      for (std::size_t at = 0; at < size; at += step) pieces.add(bytes.substr(at, step));
      CAPTURE(size, step);
      REQUIRE(pieces.finish() == hash64(bytes, seed));
    }
  }
}

TEST_CASE("hashing in pieces gives the hash of the whole") {
  const std::string text(10'000, 'x');
  for (const std::uint64_t seed : {std::uint64_t{0}, std::uint64_t{42}}) {
    StreamHash pieces(seed);
    pieces.add(std::string_view(text).substr(0, 1));
    pieces.add(std::string_view(text).substr(1, 4000));
    pieces.add(std::string_view(text).substr(4001));
    CHECK(pieces.finish() == hash64(text, seed));
  }
}

}  // namespace
}  // namespace ouro::hash_test
