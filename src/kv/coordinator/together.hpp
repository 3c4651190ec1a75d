// Many writes that share the way to the disks.
#pragma once

#include "kv/request.hpp"
#include "runtime/task.hpp"
#include "runtime/trace.hpp"

#include <variant>
#include <vector>

namespace ouro::kv {

using Write = std::variant<Put, Remove>;

using ManyWritten = std::vector<Outcome<Written>>;

/// What a Coordinator may be able to do as well; for use on its loop only. It is a separate
/// interface because programs implement the released Coordinator without linking this layer.
class Together {
 public:
  virtual ~Together() = default;

  /// Writes of different keys by one deadline: one message for each node and one batch for each
  /// disk carry them all, so that a hundred cost little more than a few. Answers in their order.
  virtual Task<ManyWritten> write_together(std::vector<Write> writes, Instant deadline,
                                           TraceContext trace) = 0;

  /// Restores several siblings of a key in one write. `request.value` is a backup record
  /// (runtime/backup_records.hpp), which gives each value its content type, metadata and expiry.
  /// The bucket's limits on values and siblings do not apply.
  virtual Task<Outcome<Written>> put_record(Put request) = 0;
};

}  // namespace ouro::kv
