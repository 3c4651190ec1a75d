// Unwraps a result in a test.
#pragma once

#include "base/result.hpp"
#include "tests/support/catch.hpp"

#include <utility>

namespace ouro {

/// Fails the test case if there is no value.
template <class T>
T must(Result<T> result) {
  INFO((result ? "" : result.error().message));
  REQUIRE(result.has_value());
  return *std::move(result);
}

}  // namespace ouro
