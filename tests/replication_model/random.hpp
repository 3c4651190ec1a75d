// A random number generator that gives the same numbers with every compiler and library.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ouro::replication_model {

/// SplitMix64 (Steele, Lea and Flood, 2014).
class Random {
 public:
  explicit Random(std::uint64_t seed) : state_(seed) {}

  std::size_t below(std::size_t limit) {
    std::uint64_t value = state_ += 0x9e3779b97f4a7c15;
    value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9;
    value = (value ^ (value >> 27)) * 0x94d049bb133111eb;
    return (value ^ (value >> 31)) % limit;
  }

 private:
  std::uint64_t state_;
};

}  // namespace ouro::replication_model
