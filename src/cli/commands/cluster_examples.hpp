// Examples for the help of the `ouro cluster` subcommands.
#pragma once

#include <map>
#include <string>

namespace ouro::cli {

/// Returns the example lines for the subcommand `word`.
inline std::string cluster_examples(const std::string& word) {
  const std::map<std::string, std::string> examples{
      {"status",
       "  ouro cluster status\n"
       "  ouro cluster status --follow"},
      {"leave", "  ouro cluster leave n2"},
      {"replace", "  ouro cluster replace n2 --with n4"},
      {"weight", "  ouro cluster weight n2 2"},
      {"zone", "  ouro cluster zone n2 rack-b"},
      {"unstage", "  ouro cluster unstage n2"},
      {"lost", "  ouro cluster lost n3"},
      {"plan",
       "  ouro cluster plan\n"
       "  ouro cluster plan --json"},
      {"commit",
       "  ouro cluster commit --plan HASH --follow   HASH is printed by ouro cluster plan"},
      {"double",
       "  ouro cluster double --dry-run\n"
       "  ouro cluster double --to 512 --yes"},
      {"feature-level", "  ouro cluster feature-level 2   after all nodes have been upgraded"}};
  const auto found = examples.find(word);
  return found != examples.end() ? found->second : "  ouro cluster " + word;
}

}  // namespace ouro::cli
