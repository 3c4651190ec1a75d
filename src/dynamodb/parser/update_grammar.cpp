// update  = section {section}, where each keyword occurs once, and its actions have commas between
// section = SET path "=" sum | REMOVE path | ADD path constant | DELETE path constant
// sum     = operand [("+" | "-") operand]
// operand = path | constant | function "(" operand "," operand ")" | "(" sum ")"
#include "dynamodb/parser/grammar.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

namespace ouro::dynamodb {
namespace {

constexpr std::size_t update_operators_max = 300;
/// In the order of Action::Kind.
constexpr std::array<std::string_view, 4> section_keywords = {"SET", "REMOVE", "ADD", "DELETE"};
/// In the order of Type.
constexpr std::array<std::string_view, 10> long_type_names = {
    "STRING",     "NUMBER",  "BINARY", "STRING_SET", "NUMBER_SET",
    "BINARY_SET", "BOOLEAN", "NULL",   "LIST",       "MAP"};

class UpdateParser {
 public:
  explicit UpdateParser(Scanner& in) : in_(in) {}

  Update parse() {
    do {
      section();
    } while (!in_.token().empty());
    if (operators_ > update_operators_max)
      in_.reject(fmt::format("The expression contains too many operators; operator count: {}",
                             operators_));
    std::vector<Path> paths(actions_.size());
    std::ranges::transform(actions_, paths.begin(), &Action::path);
    if (auto collision = find_collision(paths)) in_.reject(std::move(*collision));
    return make_update(std::move(actions_), in_.take_values());
  }

 private:
  std::vector<Term>& terms() { return actions_.back().terms; }

  void section() {
    const auto* const keyword = std::ranges::find_if(
        section_keywords, [this](std::string_view each) { return in_.at(each); });
    if (keyword == section_keywords.end()) return in_.syntax_error();
    in_.expect(*keyword);
    const auto kind = static_cast<Action::Kind>(keyword - section_keywords.begin());
    if (std::ranges::find(actions_, kind, &Action::kind) != actions_.end())
      in_.reject(fmt::format("The \"{}\" section can only be used once in an update expression;",
                             *keyword));
    do {
      actions_.push_back({kind, in_.path()});
      if (kind == Action::Kind::set) {
        in_.expect("=");
        sum();
      } else if (kind != Action::Kind::remove) {
        constant(kind, *keyword);
      }
    } while (in_.accept(","));
  }

  void constant(Action::Kind kind, std::string_view keyword) {
    if (!in_.token().starts_with(':')) in_.syntax_error();
    terms().push_back({.operand = in_.operand()});
    const Value* const value = in_.constant(terms().back().operand);
    if (value == nullptr || is_set(value->type)) return;
    if (kind == Action::Kind::add && value->type == Type::number) return;
    in_.reject(fmt::format(
        "Incorrect operand type for operator or function; operator: {0}, operand type: {1}, "
        "typeSet: ALLOWED_FOR_{0}_OPERAND",
        keyword, long_type_names.at(static_cast<std::size_t>(value->type))));
  }

  /// This and operand() return whether all that they read is in one pair of parentheses.
  bool sum() {
    const bool parenthesized = operand();
    const std::string_view sign = in_.token();
    if (!in_.accept("+") && !in_.accept("-")) return parenthesized;
    check_last_type(sign, Type::number);
    operand();
    check_last_type(sign, Type::number);
    add_operator(sign == "+" ? Term::Kind::plus : Term::Kind::minus);
    return false;
  }

  bool operand() {
    if (in_.open()) {
      if (sum()) in_.reject_parentheses();
      in_.close();
      return true;
    }
    if (const std::string_view function = in_.open_call(); !function.empty())
      call(function);
    else
      terms().push_back({.operand = in_.operand()});
    return false;
  }

  void call(std::string_view function) {
    const bool appends = function == "list_append";
    if (!appends && function != "if_not_exists") in_.reject_function(function, "an update");
    std::size_t count = 0;
    do {
      operand();
      if (appends)
        check_last_type(function, Type::list);
      else if (count == 0 && terms().back().operand.path.empty())
        in_.reject_non_path(function);
      ++count;
    } while (in_.accept(","));
    in_.close();
    if (count != 2) in_.reject_count(function, count);
    add_operator(appends ? Term::Kind::list_append : Term::Kind::if_not_exists);
  }

  void add_operator(Term::Kind kind) {
    terms().push_back({kind});
    ++operators_;
  }

  void check_last_type(std::string_view function, Type expected) {
    if (terms().back().kind != Term::Kind::operand) return;
    const Value* const value = in_.constant(terms().back().operand);
    if (value != nullptr && value->type != expected) in_.reject_type(function, value->type);
  }

  Scanner& in_;
  std::vector<Action> actions_;
  std::size_t operators_ = 0;
};

}  // namespace

Update read_update(Scanner& in) { return UpdateParser(in).parse(); }

}  // namespace ouro::dynamodb
