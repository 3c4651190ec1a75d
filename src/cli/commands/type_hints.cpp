#include "cli/commands/type_hints.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace ouro::cli {

std::string bucket_type_of(const client::Answer& answer) {
  const std::string_view type = answer.field("Ouro-Type");
  return std::string(type.empty() ? "value" : type);
}

std::string set_type_command(const std::string& bucket, std::string_view type) {
  return shell_command(
      with_operands({"ouro", "bucket", "set"}, {bucket, fmt::format("type={}", type)}));
}

std::string type_hint(std::string_view type, const std::string& bucket, const std::string& key) {
  const auto command = [&bucket, &key](std::vector<std::string> words, const char* operand) {
    return shell_command(with_operands(std::move(words), {bucket, key, operand}));
  };
  if (type == "document")
    return "the bucket holds documents; change fields with: " + command({"ouro", "patch"}, "JSON");
  if (type == "counter")
    return "the bucket holds counters; change one with: " + command({"ouro", "add"}, "NUMBER");
  if (type == "set")
    return "the bucket holds sets; change one with ouro members remove, or with: " +
           command({"ouro", "members", "add"}, "MEMBER");
  return "";
}

}  // namespace ouro::cli
