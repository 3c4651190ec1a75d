// Escaping of stored text (keys, values, content types, metadata, names) for display.
#pragma once

#include <string>
#include <string_view>

namespace ouro::cli {

/// Returns `text` as one line that cannot control a terminal. Line feed, carriage return and tab
/// become \n, \r and \t; other C0 controls and bytes that are not UTF-8 become \xNN; DEL, C1
/// controls, line separators and bidirectional overrides become \uNNNN.
///
/// Backslashes are not escaped, so escaping twice changes nothing, and compact JSON keeps its
/// meaning.
std::string escaped(std::string_view text);

/// Like escaped(), but keeps line feeds and tabs.
std::string escaped_lines(std::string_view text);

}  // namespace ouro::cli
