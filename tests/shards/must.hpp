// Unwraps the outcome of a strong request in a test.
#pragma once

#include "strong/request.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/must.hpp"

#include <utility>

namespace ouro::strong {

using ouro::must;

/// Fails the test case if there is no value.
template <class T>
T must(Outcome<T> outcome) {
  INFO((outcome ? "" : outcome.error().detail));
  REQUIRE(outcome.has_value());
  return *std::move(outcome);
}

}  // namespace ouro::strong
