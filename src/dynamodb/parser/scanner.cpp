#include "dynamodb/parser/scanner.hpp"

#include "base/text.hpp"
#include "dynamodb/parser/reserved_words.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace ouro::dynamodb {
namespace {

char upper_case(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }

bool spells(std::string_view token, std::string_view keyword) {
  return std::ranges::equal(token, keyword, {}, upper_case);
}

bool is_placeholder(std::string_view token, char sigil) {
  return token.size() > 1 && token.front() == sigil;
}

}  // namespace

Scanner::Scanner(std::string_view parameter, std::string_view text, Placeholders& placeholders)
    : parameter_(parameter),
      text_(text),
      placeholders_(placeholders),
      previous_(token_after(text.substr(0, 0))),
      token_(previous_) {
  if (text.empty()) stop("The expression can not be empty;");
  if (text.size() > expression_size_max)
    stop(fmt::format("Expression size has exceeded the maximum allowed size; expression size: {}",
                     text.size()));
}

std::string_view Scanner::token_after(std::string_view token) const {
  std::string_view rest(token.end(), text_.end());
  rest.remove_prefix(std::min(rest.find_first_not_of(" \t\r\n"), rest.size()));
  if (rest.empty()) return rest;
  if (rest.starts_with("<>") || rest.starts_with("<=") || rest.starts_with(">="))
    return rest.substr(0, 2);
  const bool is_word =
      is_word_character(rest.front()) || rest.front() == '#' || rest.front() == ':';
  // Any other token is one character, which may have several bytes.
  return {rest.begin(), std::find_if_not(rest.begin() + 1, rest.end(), [is_word](char c) {
            return is_word ? is_word_character(c) : (static_cast<unsigned char>(c) & 0xc0) == 0x80;
          })};
}

void Scanner::advance() { previous_ = std::exchange(token_, token_after(token_)); }

bool Scanner::at(std::string_view expected) const { return spells(token_, expected); }

bool Scanner::accept(std::string_view expected) {
  if (!at(expected)) return false;
  advance();
  return true;
}

void Scanner::expect(std::string_view expected) {
  if (!accept(expected)) syntax_error();
}

bool Scanner::open() {
  if (!accept("(")) return false;
  if (++depth_ > expression_nesting_max)
    stop(fmt::format("The expression has more than {} levels of parentheses;",
                     expression_nesting_max));
  return true;
}

void Scanner::close() {
  expect(")");
  --depth_;
}

bool Scanner::at_identifier() const {
  static constexpr std::array<std::string_view, 8> keywords = {"ADD", "AND", "BETWEEN", "DELETE",
                                                               "IN",  "NOT", "OR",      "SET"};
  return !token_.empty() && is_letter(token_.front()) &&
         std::ranges::none_of(keywords,
                              [this](std::string_view each) { return spells(token_, each); });
}

std::string_view Scanner::open_call() {
  if (!at_identifier() || token_after(token_) != "(") return {};
  const std::string_view function = token_;
  advance();
  open();
  return function;
}

std::string Scanner::attribute_name() {
  std::string attribute(token_);
  if (at_identifier()) {
    std::string word = attribute;
    std::ranges::transform(word, word.begin(), upper_case);
    if (is_reserved_word(word))
      reject("Attribute name is a reserved keyword; reserved keyword: " + attribute);
  } else if (!is_placeholder(token_, '#')) {
    syntax_error();
  } else if (const std::string* const defined = placeholders_.use_name(token_)) {
    attribute = *defined;
  } else {
    reject(
        "An expression attribute name used in the document path is not defined; attribute name: " +
        attribute);
  }
  names_size_ += attribute.size();
  if (names_size_ > item_size_max)
    stop("The attribute names in the expression have exceeded the maximum allowed size;");
  advance();
  return attribute;
}

Path Scanner::path() {
  Path steps;
  do {
    steps.emplace_back(attribute_name());
    while (accept("[")) {
      if (token_.empty() || token_.find_first_not_of("0123456789") != std::string_view::npos)
        syntax_error();
      const std::optional<std::int32_t> index = parse_integer<std::int32_t>(token_);
      if (!index)
        reject(fmt::format("List index is not within the allowable range; index: [{}]", token_));
      steps.emplace_back(static_cast<std::uint32_t>(index.value_or(0)));
      advance();
      expect("]");
    }
  } while (accept("."));
  if (steps.size() > value_nesting_max)
    reject(fmt::format("The document path has too many nesting levels; nesting levels: {}",
                       steps.size()));
  return steps;
}

Operand Scanner::operand() {
  if (!is_placeholder(token_, ':')) return {.path = path()};
  const auto index =
      static_cast<std::uint32_t>(std::ranges::find(value_names_, token_) - value_names_.begin());
  if (index == values_.size()) {
    const Value* const defined = placeholders_.use_value(token_);
    if (defined == nullptr)
      reject(fmt::format(
          "An expression attribute value used in expression is not defined; attribute value: {}",
          token_));
    value_names_.push_back(token_);
    values_.push_back(defined != nullptr ? *defined : Value());
  }
  advance();
  return {.value = index};
}

const Value* Scanner::constant(const Operand& operand) const {
  // A parser continues with an empty operand in place of one that it has rejected.
  return problem_.empty() && operand.path.empty() && !operand.size ? &values_.at(operand.value)
                                                                   : nullptr;
}

void Scanner::stop(std::string reason) {
  if (!std::exchange(stopped_, true)) problem_ = std::move(reason);
  token_ = text_.substr(text_.size());
}

void Scanner::syntax_error() {
  if (stopped_) return;
  stop(fmt::format(R"(Syntax error; token: "{}", near: "{}")", token_.empty() ? "<EOF>" : token_,
                   std::string_view(previous_.begin(), token_after(token_).end())));
}

void Scanner::reject(std::string reason) {
  if (problem_.empty()) problem_ = std::move(reason);
}

void Scanner::reject_type(std::string_view function, Type type) {
  reject(fmt::format(
      "Incorrect operand type for operator or function; operator or function: {}, operand type: {}",
      function, name(type)));
}

void Scanner::reject_count(std::string_view function, std::size_t count) {
  reject(fmt::format(
      "Incorrect number of operands for operator or function; operator or function: {}, number of "
      "operands: {}",
      function, count));
}

void Scanner::reject_non_path(std::string_view function) {
  reject(fmt::format("Operator or function requires a document path; operator or function: {}",
                     function));
}

void Scanner::reject_parentheses() { reject("The expression has redundant parentheses;"); }

void Scanner::reject_function(std::string_view function, std::string_view kind) {
  static constexpr std::array<std::string_view, 8> functions = {
      "attribute_exists", "attribute_not_exists",
      "attribute_type",   "begins_with",
      "contains",         "size",
      "if_not_exists",    "list_append"};
  if (std::ranges::find(functions, function) == functions.end())
    reject(fmt::format("Invalid function name; function: {}", function));
  else
    reject(
        fmt::format("The function is not allowed in {} expression; function: {}", kind, function));
}

Status Scanner::finish() {
  if (!token_.empty()) syntax_error();
  if (problem_.empty()) return {};
  return validation_error(fmt::format("Invalid {}: {}", parameter_, problem_));
}

}  // namespace ouro::dynamodb
