#include "dynamodb/encoding.hpp"

#include "base/fields.hpp"
#include "base/text.hpp"
#include "dynamodb/stored.hpp"

#include <algorithm>
#include <utility>

namespace ouro::dynamodb {

void fields(FieldEncoder& io, Value& v) {
  std::string stored;
  append_stored(stored, v);
  io(stored);
}
void fields(FieldDecoder<>& io, Value& v) {
  JsonTree tree;
  std::optional<Value> value;
  if (tree.parse(io.bytes().sized())) value = value_from_stored({tree, JsonTree::root});
  io.require(value.has_value());
  if (value) v = std::move(*value);
}
void fields(auto& io, Operand& v) { io(at_most(v.path, value_nesting_max), v.value, v.size); }
void fields(auto& io, Predicate& v) { io(at_most(v.op, Predicate::Op::disjunction), v.operands); }
void fields(auto& io, Condition& v) { io(v.predicates, at_most(v.values, input_limited)); }
void fields(auto& io, Term& v) { io(at_most(v.kind, Term::Kind::list_append), v.operand); }
void fields(auto& io, Action& v) {
  io(at_most(v.kind, Action::Kind::append), at_most(v.path, value_nesting_max), v.terms);
}
void fields(auto& io, Update& v) { io(v.actions, v.values, v.creates); }

namespace {

bool is_well_formed(const Path& path) {
  return !path.empty() && std::holds_alternative<std::string>(path.front()) &&
         std::ranges::all_of(path, [](const PathStep& step) {
           const auto* const attribute = std::get_if<std::string>(&step);
           return attribute == nullptr || is_utf8(*attribute);
         });
}

bool is_well_formed(const Operand& operand, const std::vector<Value>& values) {
  return operand.path.empty() ? operand.value < values.size() : is_well_formed(operand.path);
}

bool is_well_formed(const Condition& condition) {
  std::ptrdiff_t results = 0;
  for (const Predicate& predicate : condition.predicates) {
    if (!takes_operands(predicate.op, predicate.operands.size())) return false;
    for (const Operand& operand : predicate.operands)
      if (!is_well_formed(operand, condition.values)) return false;
    if (predicate.op != Predicate::Op::negation) results += predicate.operands.empty() ? -1 : 1;
    if (results < 1) return false;
  }
  return results == 1;
}

bool is_well_formed(const Update& update) {
  for (const Action& action : update.actions) {
    std::ptrdiff_t results = 0;
    for (const Term& term : action.terms) {
      const bool is_operand = term.kind == Term::Kind::operand;
      results += is_operand ? 1 : -1;
      if (results < 1 || (is_operand && !is_well_formed(term.operand, update.values))) return false;
    }
    if (results != (action.kind == Action::Kind::remove ? 0 : 1) || !is_well_formed(action.path))
      return false;
  }
  return update.actions.size() < 2 || !find_collision(updated_paths(update).paths);
}

}  // namespace

std::string encode_condition(const Condition& condition) { return encode_fields(condition); }

std::string encode_update(const Update& update, const Item& key) {
  return encode_fields(update, to_stored(key));
}

std::optional<Condition> decode_condition(std::string_view bytes) {
  Condition condition;
  if (!decode_fields(bytes, condition) || !is_well_formed(condition)) return std::nullopt;
  return condition;
}

std::optional<KeyedUpdate> decode_update(std::string_view bytes) {
  KeyedUpdate keyed;
  if (!decode_fields(bytes, keyed.update, keyed.key) || !is_well_formed(keyed.update))
    return std::nullopt;
  return keyed;
}

}  // namespace ouro::dynamodb
