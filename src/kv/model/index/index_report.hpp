// What a node reports about its copy of an index.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::kv {

constexpr std::size_t oversized_keys_listed = 10;

struct IndexReport {
  double built = 0;  ///< The part of the ring. It is 1 only if the index is complete.
  std::vector<std::string> oversized{};  ///< The first oversized_keys_listed, once it is complete.
};

}  // namespace ouro::kv
