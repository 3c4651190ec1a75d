// Priorities for lines on standard error, when that is systemd's journal (sd-daemon(3)).
#pragma once

#include <cstdint>
#include <string_view>

namespace ouro::net {

enum class JournalPriority : std::uint8_t { critical, error, warning, info, debug };

/// What a line must begin with to have `priority`, such as "<3>". Empty unless standard error is
/// the journal. Thread-safe.
std::string_view journal_prefix(JournalPriority priority);

}  // namespace ouro::net
