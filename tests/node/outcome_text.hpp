// Lets CHECK(outcome) print why a request failed.
#pragma once

#include "kv/request.hpp"
#include "tests/support/catch.hpp"

#include <string>

template <class T>
struct Catch::StringMaker<ouro::kv::Outcome<T>> {
  static std::string convert(const ouro::kv::Outcome<T>& outcome) {
    return outcome ? "success" : "failed: " + outcome.error().detail;
  }
};
