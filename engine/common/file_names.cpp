#include "engine/common/file_names.hpp"

#include "base/text.hpp"

#include <algorithm>

namespace ouro::engine {
namespace {

constexpr std::string_view log_suffix = ".wal";
constexpr std::string_view table_suffix = ".sst";
constexpr std::string_view value_suffix = ".val";
constexpr std::string_view manifest_prefix = "manifest-";
constexpr std::string_view temporary_suffix = ".tmp";
constexpr std::size_t number_width = 16;

// Only the one spelling that we write, or two names could mean one file.
std::optional<std::uint64_t> number_of(std::string_view digits) {
  if (digits.size() != number_width || !is_lower_hex(digits)) return std::nullopt;
  return parse_integer<std::uint64_t>(digits, 16);
}

std::optional<FileName> numbered(FileKind kind, std::string_view digits) {
  const auto number = number_of(digits);
  if (!number) return std::nullopt;
  return FileName{kind, *number};
}

// The files that are written under a temporary name first. The marker of a repair is itself a
// temporary file, so it is here twice.
bool is_staged(std::string_view name) {
  constexpr std::string_view fixed[] = {"CURRENT", "REBUILD", "reencrypt", "repair", "repair.tmp"};
  if (std::ranges::count(fixed, name) > 0) return true;
  if (name.ends_with(temporary_suffix)) return false;
  const std::optional<FileName> file = parse_file_name(name);
  return file && (file->kind == FileKind::log || file->kind == FileKind::manifest);
}

}  // namespace

std::string log_path(const std::string& directory, std::uint64_t number) {
  return directory + "/" + to_hex(number) + std::string(log_suffix);
}

std::string table_path(const std::string& directory, std::uint64_t number) {
  return directory + "/" + to_hex(number) + std::string(table_suffix);
}

std::string value_path(const std::string& directory, std::uint64_t number) {
  return directory + "/" + to_hex(number) + std::string(value_suffix);
}

std::string manifest_path(const std::string& directory, std::uint64_t number) {
  return directory + "/" + std::string(manifest_prefix) + to_hex(number);
}

std::string current_path(const std::string& directory) { return directory + "/CURRENT"; }
std::string lock_path(const std::string& directory) { return directory + "/LOCK"; }

std::optional<FileName> parse_file_name(std::string_view name) {
  if (name == "CURRENT") return FileName{FileKind::current};
  if (name == "LOCK") return FileName{FileKind::lock};
  if (name.ends_with(temporary_suffix) &&
      is_staged(name.substr(0, name.size() - temporary_suffix.size())))
    return FileName{FileKind::temporary};
  if (name.ends_with(log_suffix))
    return numbered(FileKind::log, name.substr(0, name.size() - log_suffix.size()));
  if (name.ends_with(table_suffix))
    return numbered(FileKind::table, name.substr(0, name.size() - table_suffix.size()));
  if (name.ends_with(value_suffix))
    return numbered(FileKind::values, name.substr(0, name.size() - value_suffix.size()));
  if (name.starts_with(manifest_prefix))
    return numbered(FileKind::manifest, name.substr(manifest_prefix.size()));
  return std::nullopt;
}

}  // namespace ouro::engine
