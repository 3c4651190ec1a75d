#include "kv/model/failure.hpp"

#include <utility>

namespace ouro::kv {
namespace {

constexpr const char* may_have_happened =
    "the write may still take effect; read the key, or retry the write";

std::string count(std::size_t acknowledged, std::size_t needed) {
  return " (" + std::to_string(acknowledged) + " of " + std::to_string(needed) +
         " required replicas): ";
}

Failure counted(FailureCode code, std::size_t acknowledged, std::size_t needed,
                bool indeterminate) {
  Failure failure;
  failure.code = code;
  failure.retryable = true;
  failure.indeterminate = indeterminate;
  failure.acknowledged = static_cast<unsigned>(acknowledged);
  failure.needed = static_cast<unsigned>(needed);
  return failure;
}

}  // namespace

Failure invalid_request(std::string what) {
  Failure failure;
  failure.detail = std::move(what);
  return failure;
}

Failure strong_bucket(const std::string& bucket) {
  Failure failure;
  failure.code = FailureCode::overloaded;
  failure.retryable = true;
  failure.detail = "bucket " + bucket + " is or is becoming strong; nothing was done: try again";
  return failure;
}

Failure being_restored(const std::string& bucket, const cluster::RestoreLock& lock) {
  return {FailureCode::restoring, cluster::restoring_text(bucket, lock), true};
}

std::optional<Failure> check_handed_over(const cluster::View& view, const std::string& bucket,
                                         std::optional<ring::Arc> arc,
                                         const cluster::QuorumRequest& read) {
  if (view.parts().absent.empty()) return std::nullopt;
  const ring::Arc end = arc ? *arc + 1 : view.ring().arc_count();
  for (ring::Arc each = arc.value_or(0); each < end; ++each)
    if (const std::optional<NodeId> node = cluster::absent_replica(view, bucket, each, read))
      return Failure{FailureCode::quorum_not_met,
                     "the bucket has w=1, and arc " + std::to_string(each) + " has moved without " +
                         view.node(*node)->name +
                         ", which may have the only copy of a write: start that node, read with a "
                         "lower r, or declare the node lost",
                     true};
  return std::nullopt;
}

Failure foreign_cursor() {
  return {FailureCode::cursor_too_old,
          std::string(cluster::foreign_cursor_text) + ": start without a cursor"};
}

Failure quorum_not_met(std::size_t acknowledged, std::size_t needed, bool indeterminate) {
  Failure failure = counted(FailureCode::quorum_not_met, acknowledged, needed, indeterminate);
  failure.detail =
      "quorum not met" + count(acknowledged, needed) +
      (indeterminate ? may_have_happened : "nothing was done; try again when more nodes are up");
  return failure;
}

Failure too_late(std::size_t acknowledged, std::size_t needed, bool indeterminate) {
  Failure failure = counted(FailureCode::timeout, acknowledged, needed, indeterminate);
  failure.detail =
      "timed out waiting for a quorum" + count(acknowledged, needed) +
      (indeterminate ? may_have_happened : "try again, or give the operation a longer timeout");
  return failure;
}

Failure no_word(bool late) {
  Failure failure = counted(late ? FailureCode::timeout : FailureCode::quorum_not_met, 0, 0, true);
  failure.detail = "the node coordinating the write ";
  failure.detail.append(late ? "did not respond in time: " : "disconnected: ")
      .append(may_have_happened);
  return failure;
}

Failure local_failure(const Error& error) {
  Failure failure;
  failure.detail = error.message;
  switch (error.code) {
    case ErrorCode::busy:
      failure.code = FailureCode::overloaded;
      failure.retryable = true;
      return failure;
    case ErrorCode::invalid_argument:
      failure.code = FailureCode::too_many_siblings;
      return failure;
    case ErrorCode::exists:
      failure.code = FailureCode::context_required;
      return failure;
    case ErrorCode::quota_exceeded:
      failure.code = FailureCode::quota_exceeded;
      return failure;
    case ErrorCode::denied:
      failure.code = FailureCode::key_reused;
      return failure;
    default:
      failure.code =
          error.code == ErrorCode::no_space ? FailureCode::no_space : FailureCode::storage;
      failure.retryable = true;
      // What failed on its way to the disk may be there all the same.
      failure.indeterminate = error.code == ErrorCode::io;
      return failure;
  }
}

}  // namespace ouro::kv
