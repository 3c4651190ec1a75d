#include "cli/terminal_text.hpp"

#include "api/http/control_escapes.hpp"

namespace ouro::cli {

std::string escaped(std::string_view text) { return api::escape_controls(text); }

std::string escaped_lines(std::string_view text) { return api::escape_controls(text, "\n\t"); }

}  // namespace ouro::cli
