// Many operations side by side.
#pragma once

#include "kv/request.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <vector>

namespace ouro::kv {

constexpr std::size_t batch_operations_max = 1000;
constexpr std::size_t batch_size_max = std::size_t{8} << 20;  ///< Bytes of all values together.

/// Carries out batches for the clients of one event loop; for use on that loop only.
class Batcher {
 public:
  virtual ~Batcher() = default;

  /// Runs the operations, many at a time and in no order, and answers when all have ended. Each
  /// keeps its own deadline and leaves its answer where its owner finds it. Failure overloaded, and
  /// none was begun, if too many batches are under way; invalid_argument if there are too many.
  virtual Task<Outcome<void>> run(std::vector<Task<void>> operations) = 0;
};

}  // namespace ouro::kv
