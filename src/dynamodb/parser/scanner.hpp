// What the grammars of all expressions share: tokens, paths, constants and errors.
#pragma once

#include "dynamodb/condition.hpp"
#include "dynamodb/parser/placeholders.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::dynamodb {

constexpr std::size_t expression_size_max = 4096;
/// Of parentheses and calls. It bounds the parsers' recursion.
constexpr std::size_t expression_nesting_max = 300;

constexpr bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
constexpr bool is_word_character(char c) {
  return is_letter(c) || (c >= '0' && c <= '9') || c == '_';
}

/// Reads one expression, and borrows its arguments. After a syntax error it is at the end of the
/// text, so a parser never has to test for errors. As in DynamoDB, a syntax error takes precedence
/// over any earlier problem of meaning.
class Scanner {
 public:
  /// `parameter` names the expression in messages.
  Scanner(std::string_view parameter, std::string_view text, Placeholders& placeholders);

  /// The current token; empty at the end.
  std::string_view token() const { return token_; }
  /// Whether the token is `expected`. A keyword is given in upper case, and matches any case.
  bool at(std::string_view expected) const;
  /// The same, and consumes it.
  bool accept(std::string_view expected);
  void expect(std::string_view expected);
  /// accept("(") and expect(")"), with the limit on nesting.
  bool open();
  void close();
  /// If a call begins here, consumes its name and parenthesis and returns the name. Else empty.
  std::string_view open_call();

  Path path();
  /// A path or a constant.
  Operand operand();
  /// Null unless the operand is a constant. Valid until the next operand is read.
  const Value* constant(const Operand& operand) const;
  std::vector<Value> take_values() { return std::move(values_); }

  /// At the current token.
  void syntax_error();
  /// Notes a problem of meaning, unless there is an earlier one. The others are common reasons.
  void reject(std::string reason);
  void reject_type(std::string_view function, Type type);
  void reject_count(std::string_view function, std::size_t count);
  void reject_non_path(std::string_view function);
  void reject_parentheses();
  /// For a function that is unknown, or belongs to another `kind` of expression.
  void reject_function(std::string_view function, std::string_view kind);

  /// Expects the end, and returns the error, if any.
  Status finish();

 private:
  std::string_view token_after(std::string_view token) const;
  void advance();
  void stop(std::string reason);
  bool at_identifier() const;
  std::string attribute_name();

  std::string_view parameter_;
  std::string_view text_;
  Placeholders& placeholders_;
  std::string_view previous_;
  std::string_view token_;
  std::vector<Value> values_;
  std::vector<std::string_view> value_names_;  // the placeholder of each value
  std::size_t depth_ = 0;
  std::size_t names_size_ = 0;
  std::string problem_;
  bool stopped_ = false;
};

}  // namespace ouro::dynamodb
