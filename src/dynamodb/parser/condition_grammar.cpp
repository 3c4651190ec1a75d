// disjunction = conjunction {OR conjunction}
// conjunction = negation {AND negation}
// negation    = {NOT} ("(" disjunction ")" | function "(" operands ")" | comparison)
// comparison  = operand (comparator operand | BETWEEN operand AND operand | IN "(" operands ")")
// operand     = path | constant | "size" "(" operand ")" | "(" operand ")"
#include "dynamodb/parser/grammar.hpp"
#include "dynamodb/wire.hpp"

#include <fmt/core.h>

#include <optional>
#include <span>
#include <utility>

namespace ouro::dynamodb {
namespace {

class ConditionParser {
 public:
  explicit ConditionParser(Scanner& in) : in_(in) {}

  Condition parse() {
    require_condition(disjunction());
    return {std::move(predicates_), in_.take_values()};
  }

 private:
  using Op = Predicate::Op;

  /// A parenthesis or a call can begin an operand or a condition, which only its end shows. The
  /// predicates of a condition are already in the output.
  struct Phrase {
    std::optional<Operand> operand{};
    std::string_view function{};  // if it is a call
    bool parenthesized = false;
  };

  static std::optional<Op> op_named(std::string_view text, Op first, Op last) {
    for (auto op = static_cast<unsigned>(first); op <= static_cast<unsigned>(last); ++op)
      if (name(static_cast<Op>(op)) == text) return static_cast<Op>(op);
    return std::nullopt;
  }

  Phrase disjunction() { return chain(Op::disjunction, &ConditionParser::conjunction); }
  Phrase conjunction() { return chain(Op::conjunction, &ConditionParser::negation); }

  Phrase chain(Op op, Phrase (ConditionParser::*part)()) {
    Phrase phrase = (this->*part)();
    while (in_.at(name(op))) {
      require_condition(phrase);
      in_.expect(name(op));
      require_condition((this->*part)());
      predicates_.push_back({op});
      phrase = {};
    }
    return phrase;
  }

  Phrase negation() {
    std::size_t count = 0;
    while (in_.accept("NOT")) ++count;
    Phrase phrase = comparison();
    if (count == 0) return phrase;
    require_condition(phrase);
    predicates_.insert(predicates_.end(), count, {Op::negation});
    return {};
  }

  Phrase comparison() {
    Phrase first = primary();
    std::optional<Op> op = op_named(in_.token(), Op::equal, Op::greater_equal);
    if (in_.at("BETWEEN")) op = Op::between;
    if (in_.at("IN")) op = Op::in;
    if (!op) return first;
    Predicate predicate{*op};
    predicate.operands.push_back(require_operand(std::move(first)));
    in_.expect(name(*op));
    if (*op != Op::in)
      predicate.operands.push_back(require_operand(primary()));
    else if (in_.open())
      read_arguments(predicate.operands);
    else
      in_.syntax_error();
    if (*op == Op::between) {
      in_.expect("AND");
      predicate.operands.push_back(require_operand(primary()));
    }
    add(std::move(predicate));
    return {};
  }

  Phrase primary() {
    if (in_.open()) {
      Phrase inner = disjunction();
      in_.close();
      if (std::exchange(inner.parenthesized, true)) in_.reject_parentheses();
      return inner;
    }
    const std::string_view function = in_.open_call();
    if (function.empty()) return {in_.operand()};
    const std::optional<Op> op = op_named(function, Op::exists, Op::contains);
    if (!op && function != "size") in_.reject_function(function, "a condition");
    std::vector<Operand> arguments;
    read_arguments(arguments);
    if (!op) return {size_operand(std::move(arguments)), function};
    add({*op, std::move(arguments)});
    return {std::nullopt, function};
  }

  void read_arguments(std::vector<Operand>& operands) {
    do {
      operands.push_back(require_operand(primary()));
    } while (in_.accept(","));
    in_.close();
  }

  Operand size_operand(std::vector<Operand> arguments) {
    if (arguments.size() != 1) in_.reject_count("size", arguments.size());
    Operand operand = std::move(arguments.front());
    const std::optional<Type> type = known_type(operand);
    if (type == Type::number || type == Type::boolean || type == Type::null)
      in_.reject_type("size", *type);
    operand.size = true;
    return operand;
  }

  void reject_misplaced(const Phrase& phrase) {
    if (phrase.function.empty()) return in_.syntax_error();
    in_.reject(fmt::format(
        "The function is not allowed to be used this way in an expression; function: {}",
        phrase.function));
  }

  void require_condition(const Phrase& phrase) {
    if (phrase.operand) reject_misplaced(phrase);
  }

  Operand require_operand(Phrase phrase) {
    if (phrase.operand) return std::move(*phrase.operand);
    reject_misplaced(phrase);
    return {};
  }

  std::optional<Type> known_type(const Operand& operand) const {
    if (operand.size) return Type::number;
    if (const Value* const value = in_.constant(operand)) return value->type;
    return std::nullopt;
  }

  void add(Predicate predicate) {
    const std::size_t count = predicate.operands.size();
    if (takes_operands(predicate.op, count))
      check_operands(predicate.op, predicate.operands);
    else if (predicate.op == Op::in)
      in_.reject(fmt::format(
          "The IN operator is provided with too many operands; number of operands: {}", count - 1));
    else
      in_.reject_count(name(predicate.op), count);
    predicates_.push_back(std::move(predicate));
  }

  void check_operands(Op op, const std::vector<Operand>& operands) {
    const Operand& first = operands.front();
    const bool is_path = !first.path.empty() && !first.size;
    const bool tests_constant = op == Op::has_type && first.path.empty() && !first.size;
    if (op >= Op::exists && op <= Op::has_type && !is_path && !tests_constant)
      in_.reject_non_path(name(op));
    for (const Operand& operand : std::span(operands).subspan(tests_constant ? 1 : 0)) {
      const std::optional<Type> type = known_type(operand);
      if (type && !takes_constant(op, *type)) in_.reject_type(name(op), *type);
      if (is_path && &operand != &first && !operand.size && operand.path == first.path)
        in_.reject(fmt::format(
            "The first operand must be distinct from the remaining operands for this operator or "
            "function; operator: {}, first operand: {}",
            name(op), describe(first.path)));
    }
    const Value* const last = in_.constant(operands.back());
    if (last == nullptr) return;
    if (op == Op::has_type && !type_named(last->bytes))
      in_.reject(
          fmt::format("Invalid attribute type name found; type: {}, valid types: "
                      "{{B,NULL,SS,BOOL,L,BS,N,NS,S,M}}",
                      excerpt(last->bytes)));
    if (op != Op::between) return;
    if (const Value* const lower = in_.constant(operands[1])) check_bounds(*lower, *last);
  }

  void check_bounds(const Value& lower, const Value& upper) {
    if (std::is_lteq(compare(lower, upper))) return;
    in_.reject(fmt::format(
        "The BETWEEN operator requires {}; lower bound operand: AttributeValue: {{{}:{}}}, upper "
        "bound operand: AttributeValue: {{{}:{}}}",
        lower.type == upper.type ? "upper bound to be greater than or equal to lower bound"
                                 : "same data type for lower and upper bounds",
        name(lower.type), excerpt(text_of(lower)), name(upper.type), excerpt(text_of(upper))));
  }

  Scanner& in_;
  std::vector<Predicate> predicates_;
};

}  // namespace

Condition read_condition(Scanner& in) { return ConditionParser(in).parse(); }

}  // namespace ouro::dynamodb
