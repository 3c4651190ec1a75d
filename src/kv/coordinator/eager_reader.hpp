// Reads that complete without a coroutine unless they have to wait.
#pragma once

#include "kv/journey.hpp"
#include "kv/request.hpp"
#include "runtime/task.hpp"

namespace ouro::kv {

/// What Coordinator::get() is made of; for use on its loop only. It is a separate interface because
/// programs implement the released Coordinator without linking this layer.
class EagerReader {
 public:
  virtual ~EagerReader() = default;
  virtual Continuation start_get(const Get& request, Journey& journey, Outcome<Found>& outcome) = 0;
};

}  // namespace ouro::kv
