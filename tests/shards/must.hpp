// Unwraps a result in a test.
#pragma once

#include "base/result.hpp"
#include "strong/request.hpp"
#include "tests/support/catch.hpp"

#include <utility>

namespace ouro::strong {

/// Fails the test case if there is no value.
template <class T>
T must(Result<T> result) {
  INFO((result ? "" : result.error().message));
  REQUIRE(result.has_value());
  return *std::move(result);
}

template <class T>
T must(Outcome<T> outcome) {
  INFO((outcome ? "" : outcome.error().detail));
  REQUIRE(outcome.has_value());
  return *std::move(outcome);
}

}  // namespace ouro::strong
