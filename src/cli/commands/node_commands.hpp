// Commands that show what nodes say of themselves.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>

namespace ouro::cli {

/// A command without arguments that asks for `target` and shows the answer.
void add_document(CLI::App& group, Chosen& chosen, const std::string& word, const std::string& help,
                  const std::string& target, Render render);

/// `ouro node`
void add_node_commands(CLI::App& app, Chosen& chosen);

/// `ouro node compact`.
void add_node_compact(CLI::App& group, Chosen& chosen);

/// `ouro node workers`.
void add_node_workers(CLI::App& group, Chosen& chosen);

}  // namespace ouro::cli
