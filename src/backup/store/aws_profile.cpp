#include "backup/store/aws_profile.hpp"

#include "backup/store/trimming.hpp"

#include <algorithm>
#include <cctype>

namespace ouro::backup {
namespace {

constexpr std::string_view ini_blanks = " \t\r";

bool is_section_header(std::string_view line, std::string_view kind, std::string_view name) {
  const std::string_view title = without_outer(line.substr(0, line.find(']')), "[ \t");
  if (kind.empty() || (kind == "profile" && title == "default")) return title == name;
  const std::size_t blank = std::min(title.find_first_of(ini_blanks), title.size());
  return title.substr(0, blank) == kind && without_outer(title.substr(blank), " \t\"'") == name;
}

/// A comment starts with "#" or ";" after a blank.
std::string_view without_ini_comment(std::string_view value) {
  for (std::size_t at = 1; at < value.size(); ++at)
    if ((value[at] == '#' || value[at] == ';') && ini_blanks.contains(value[at - 1]))
      return value.substr(0, at);
  return value;
}

}  // namespace

AwsSection read_aws_section(std::string_view file, std::string_view kind, std::string_view name) {
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  if (file.starts_with(byte_order_mark)) file.remove_prefix(byte_order_mark.size());
  AwsSection section;
  bool selected = false;
  std::string parent;  // with its dot
  std::size_t parent_indent = 0;
  while (!file.empty()) {
    const std::size_t end = std::min(file.find_first_of("\r\n"), file.size());
    const std::size_t indent = file.find_first_not_of(" \t");
    const std::string_view line = without_outer(file.substr(0, end), ini_blanks);
    file.remove_prefix(std::min(end + 1, file.size()));
    if (line.starts_with('[')) {
      selected = is_section_header(line, kind, name);
      parent.clear();
      continue;
    }
    const std::size_t equals = line.find('=');
    if (!selected || equals == line.npos || line.starts_with('#') || line.starts_with(';'))
      continue;
    std::string key(without_outer(line.substr(0, equals), ini_blanks));
    for (char& c : key) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    std::string_view value = line.substr(equals + 1);
    // The arguments of a command can contain "#" and ";".
    if (key != "credential_process") value = without_ini_comment(value);
    value = without_outer(value, ini_blanks);
    if (indent <= parent_indent) parent.clear();
    if (!value.empty()) {
      section[parent + key] = value;
    } else if (parent.empty()) {
      parent = key + ".";
      parent_indent = indent;
    }
  }
  return section;
}

std::string setting_of(const AwsSection& section, std::string_view name) {
  const auto found = section.find(name);
  return found != section.end() ? found->second : std::string();
}

}  // namespace ouro::backup
