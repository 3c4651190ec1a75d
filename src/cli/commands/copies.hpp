// What does a key look like in an exported file?
//
// Pure.
#pragma once

#include "cli/commands/command_set.hpp"

#include <ctime>
#include <string>

namespace ouro::cli {

/// What of a value's answer is kept in its line: bytes, type, metadata, and when it expires.
Json exported_value(const Json& answer);

struct ImportedLine {
  enum class Kind {
    none,     ///< It is no exported key.
    expired,  ///< The value's time is over.
    stored,
  } kind = Kind::none;
  Json operation{};  ///< Of a batch.
};
/// `bucket`: into which, whatever the line says; empty: as it says. `now` in seconds since 1970.
ImportedLine imported_line(const std::string& line, const std::string& bucket, std::time_t now);

void add_copies(CLI::App& app, Chosen& chosen);

}  // namespace ouro::cli
