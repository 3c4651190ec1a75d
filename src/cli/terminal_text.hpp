// Escaping of stored text (keys, values, content types, metadata, names) for display.
#pragma once

#include <string>
#include <string_view>

namespace ouro::cli {

/// Returns `text` as one line that cannot control a terminal; see api::escape_controls().
std::string escaped(std::string_view text);

/// Like escaped(), but keeps line feeds and tabs.
std::string escaped_lines(std::string_view text);

}  // namespace ouro::cli
