// How far the split of a shard has come, for the bucket's status.
#pragma once

#include <cstdint>

namespace ouro::strong {

/// What a parent does or waits for. The numbers are in the survey message.
enum class SplitStage : std::uint8_t {
  none,
  other_copy,    ///< Another shard on its loop is copying.
  index_build,   ///< An index build must end first.
  child,         ///< The child does not respond.
  copy,          ///< It sends rows.
  transactions,  ///< Holds on moving rows must end before the cut.
  cleanup,       ///< The child is active, and the moved rows are being deleted.
};

}  // namespace ouro::strong
