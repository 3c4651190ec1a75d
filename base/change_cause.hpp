// Why a key of a strong bucket changed.
#pragma once

#include <cstdint>

namespace ouro {

/// The values are stored.
enum class ChangeCause : std::uint8_t { write, expiry, lease, restore, table_deleted };

constexpr bool is_known(ChangeCause cause) { return cause <= ChangeCause::table_deleted; }

}  // namespace ouro
