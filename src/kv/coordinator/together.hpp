// Many writes that share the way to the disks.
#pragma once

#include "kv/request.hpp"
#include "runtime/task.hpp"
#include "runtime/trace.hpp"

#include <optional>
#include <variant>
#include <vector>

namespace ouro::kv {

using Write = std::variant<Put, Remove>;

/// Of each write that was carried out or refused; nothing for one of which certainly nothing was
/// done.
using ManyWritten = std::vector<std::optional<Outcome<Written>>>;

/// What a Coordinator may be able to do as well; for use on its loop only.
class Together {
 public:
  virtual ~Together() = default;

  /// Writes of different keys by one deadline: one message for each node and one batch for each
  /// disk carry them all, so that a hundred cost little more than a few. Answers in their order.
  /// Store passes them all through its WritePipeline. An implementation may leave a write out:
  /// the caller then uses Coordinator::put() or remove().
  virtual Task<ManyWritten> write_together(std::vector<Write> writes, Instant deadline,
                                           TraceContext trace) = 0;
};

}  // namespace ouro::kv
