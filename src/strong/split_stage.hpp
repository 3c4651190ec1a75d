// How far the split of a shard has come, for the bucket's status.
#pragma once

#include <cstdint>

namespace ouro::strong {

/// What a parent does or waits for, unless noted. The numbers are in the survey message.
enum class SplitStage : std::uint8_t {
  none,
  other_copy,      ///< Another shard on its loop is copying.
  child,           ///< The child does not respond.
  copy,            ///< It sends rows.
  transactions,    ///< Holds on moving rows must end before the cut.
  cleanup,         ///< The child is active, and the split is not reported yet.
  read_error,      ///< It cannot read its rows, and keeps trying.
  unplaced_child,  ///< The metadata lacks the doubling that it has begun.
  active_child,    ///< A child that serves, and whose parent has not reported the split.
  lost_rows,       ///< A child whose rows went to a group that the metadata has lost.
};

}  // namespace ouro::strong
