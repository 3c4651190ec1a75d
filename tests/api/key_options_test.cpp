#include "api/keys/key_options.hpp"

#include "tests/engine/golden_root.hpp"
#include "tests/support/catch.hpp"

#include <array>
#include <fstream>
#include <string>

namespace ouro::api::key_options_test {
namespace {

constexpr std::size_t verb_count = 5;

std::string code_cell(std::string_view text) {
  return text.empty() ? " |" : " `" + std::string(text) + "` |";
}

/// A dash: the kind of bucket has none of the operations to which the option belongs.
std::string support_cell(const KeyOption& option, std::size_t kind) {
  constexpr std::array words{"yes",
                             "warning",
                             "`wrong_type`",
                             "`bad_parameter`",
                             "`bad_context`",
                             "`unsupported_field`",
                             "`cas_needs_strong`"};
  bool applies = option.form == KeyOption::Form::operation;
  for (std::size_t verb = 0; verb < verb_count; ++verb)
    applies = applies || ((option.verbs >> verb & 1U) != 0 &&
                          key_options[verb].support[kind] == KeyOption::Support::yes);
  return applies ? words.at(static_cast<std::size_t>(option.support[kind])) : "-";
}

std::string manual_row(const KeyOption& option) {
  const std::string mark = option.form == KeyOption::Form::parameter ? "?" : "";
  std::string row = "|" + code_cell(mark + std::string(option.name)) + code_cell(option.member);
  if (option.form != KeyOption::Form::operation) {
    std::string verbs;
    for (std::size_t verb = 0; verb < verb_count; ++verb)
      if ((option.verbs >> verb & 1U) != 0)
        verbs.append(verbs.empty() ? " " : ", ").append(key_options[verb].member);
    if (verbs.ends_with("put, delete, patch, add"))
      verbs = verbs.starts_with(" get") ? " all" : " writes";
    row += verbs + " |";
  }
  for (std::size_t kind = 0; kind < option.support.size(); ++kind)
    row += " " + support_cell(option, kind) + " |";
  return row + "\n";
}

TEST_CASE("the manual's tables of operations and options are those of the code") {
  std::ifstream page(std::string(engine::golden_root) + "/../../docs/reference/operations.md");
  std::string documented, expected;
  for (std::string line; std::getline(page, line);)
    if (line.starts_with("| `") || line.starts_with("| | `")) documented += line + "\n";
  for (const KeyOption& option : key_options) expected += manual_row(option);
  CHECK(documented == expected);
}

}  // namespace
}  // namespace ouro::api::key_options_test
