// Reads the key rows of a shard as they were at a logged pin.
#pragma once

#include "strong/machine.hpp"

#include <cstdint>
#include <memory>

namespace ouro::strong {

/// The same rows, which also accept the snapshots of snapshot_at_pin().
std::shared_ptr<const Rows> with_logged_pins(std::shared_ptr<const Rows> rows);

/// A snapshot in which the images of pin `number` replace the key rows. The pin must be live in the
/// applied rows now; the snapshot stays valid after its end. Other kinds of rows are current.
std::shared_ptr<const engine::Snapshot> snapshot_at_pin(const Rows& rows, std::uint64_t number);

}  // namespace ouro::strong
