// Escapes for the characters that could control a terminal or forge a line of a log.
#pragma once

#include <string>
#include <string_view>

namespace ouro::api {

/// Line feed, carriage return and tab become \n, \r and \t; other C0 controls and bytes that are
/// not UTF-8 become \xNN; DEL, C1 controls, line separators and bidirectional overrides become
/// \uNNNN. The characters in `kept` stay as they are.
///
/// Backslashes are not escaped, so escaping twice changes nothing, and compact JSON keeps its
/// meaning.
std::string escape_controls(std::string_view text, std::string_view kept = {});

}  // namespace ouro::api
