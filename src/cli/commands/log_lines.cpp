#include "cli/commands/log_lines.hpp"

#include "cli/terminal_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace ouro::cli {

std::string LogLines::next(const Json& document) {
  std::vector<std::string> lines;
  std::string troubles;
  for (const Json& node : document.at("nodes")) {
    const std::string name = node.at("node"), trouble = node.value("error", "");
    if (!trouble.empty() && troubles_[name] != trouble)
      troubles += fmt::format("? {}: {}\n", name, escaped(trouble));
    troubles_[name] = trouble;
    if (!trouble.empty()) continue;
    Place& shown = shown_[name];
    for (const Json& line : node.at("lines")) {
      Place place(line.at("at").get<std::string>(), line.at("number").get<std::uint64_t>());
      if (place <= shown) continue;
      shown = std::move(place);
      lines.push_back(fmt::format("{} {} {} {}\n", shown.first, name,
                                  line.at("level").get<std::string>(),
                                  escaped(line.at("text").get<std::string>())));
    }
  }
  std::ranges::stable_sort(lines, {}, [](const std::string& line) {
    return line.substr(0, line.find(' '));  // all in UTC and of one length
  });
  std::string text;
  for (const std::string& line : lines) text += line;
  return text + troubles;
}

}  // namespace ouro::cli
