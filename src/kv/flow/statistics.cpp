#include "kv/flow/statistics.hpp"

namespace ouro::kv {

Ended ended_with(FailureCode code) {
  switch (code) {
    case FailureCode::quorum_not_met:
    case FailureCode::stale_epoch:
      return Ended::unavailable;
    case FailureCode::timeout:
      return Ended::timeout;
    case FailureCode::overloaded:
      return Ended::overloaded;
    case FailureCode::storage:
    case FailureCode::no_space:
      return Ended::failed;
    default:
      return Ended::refused;
  }
}

}  // namespace ouro::kv
