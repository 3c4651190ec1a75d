#include "dynamodb/update.hpp"

#include "base/check.hpp"
#include "dynamodb/number.hpp"

#include <algorithm>
#include <forward_list>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace ouro::dynamodb {
namespace {

/// Of the intermediate results of one update, which nested calls of list_append multiply.
constexpr std::size_t computed_size_max = 8 * item_size_max;

Error wrong_operand() {
  return validation_error("An operand in the update expression has an incorrect data type");
}

Error updated_item_too_large() {
  return validation_error("Item size to update has exceeded the maximum allowed size");
}

Result<Value> combine(Term::Kind function, const Value& a, const Value& b) {
  const Type type = function == Term::Kind::list_append ? Type::list : Type::number;
  if (a.type != type || b.type != type) return wrong_operand();
  if (type == Type::list) {
    Value list = a;
    list.elements.insert(list.elements.end(), b.elements.begin(), b.elements.end());
    return list;
  }
  Result<std::string> number = function == Term::Kind::plus ? add_numbers(a.bytes, b.bytes)
                                                            : subtract_numbers(a.bytes, b.bytes);
  if (!number) return number.error();
  return Value(Type::number, std::move(*number));
}

/// What ADD or DELETE makes of an existing value. A set may come out empty.
Result<Value> merge(Action::Kind kind, const Value& old, const Value& argument) {
  if (kind == Action::Kind::append) return combine(Term::Kind::list_append, old, argument);
  if (kind == Action::Kind::add && !is_set(old.type))
    return combine(Term::Kind::plus, old, argument);
  if (!is_set(old.type) || old.type != argument.type) return wrong_operand();
  Value set(old.type, "");
  const auto out = std::back_inserter(set.elements);
  if (kind == Action::Kind::add)
    std::ranges::set_union(old.elements, argument.elements, out, precedes);
  else
    std::ranges::set_difference(old.elements, argument.elements, out, precedes);
  return set;
}

/// Paths with the same parent are equivalent. A parent follows everything that it contains.
struct InnerParentsFirst {
  bool operator()(const Path& a, const Path& b) const {
    return std::lexicographical_compare(b.begin(), b.end() - 1, a.begin(), a.end() - 1);
  }
};
/// The changes of each map or list are made together, so that its entries move only once.
template <class Changes>
using ByParent = std::map<Path, Changes, InnerParentsFirst>;

/// Both are sorted, and have no name in common.
void merge_attributes(Item& item, Item added) {
  const auto middle = item.insert(item.end(), std::make_move_iterator(added.begin()),
                                  std::make_move_iterator(added.end()));
  std::ranges::inplace_merge(item, middle, {}, &Attribute::name);
}

void remove_elements(std::vector<Value>& list, const std::set<PathStep>& indexes) {
  std::uint32_t kept = std::get<std::uint32_t>(*indexes.begin());
  for (std::uint32_t at = kept + 1; at < list.size(); ++at)
    if (!indexes.contains(at)) list[kept++] = std::move(list[at]);
  list.resize(kept);
}

void remove_attributes(Item& item, const std::set<PathStep>& names) {
  std::erase_if(item, [&names](const Attribute& each) { return names.contains(each.name); });
}

/// Plans all changes from the unchanged item, and then makes them.
class UpdateRun {
 public:
  UpdateRun(const std::vector<Value>& values, Item& item) : values_(values), item_(item) {}

  Status plan(const Action& action) {
    const Result<const Value*> argument = evaluate(action.terms);
    if (!argument) return argument.error();
    if (!has_parent(action.path))
      return validation_error(
          "The document path provided in the update expression is invalid for update");
    const Value* const old = resolve(item_, action.path);
    if (old == nullptr && action.takes_away()) return {};
    if (old == nullptr || action.kind == Action::Kind::set)
      return plan_write(action.path, **argument);
    if (action.kind != Action::Kind::remove) {
      Result<Value> merged = merge(action.kind, *old, **argument);
      if (!merged) return merged.error();
      if (!action.takes_away() || !merged->elements.empty())
        return plan_write(action.path, std::move(*merged));
    }
    removals_[action.path].insert(action.path.back());
    return {};
  }

  /// Returns the paths as given. Indexes beyond the end of a list append, in their order.
  Projection write() {
    std::ranges::sort(writes_, {}, &Write::path);
    Projection written;
    ByParent<Item> added;
    for (auto& [path, value] : writes_) {
      if (const auto* const index = std::get_if<std::uint32_t>(&path.back())) {
        std::vector<Value>& list = resolve_parent(item_, path)->elements;
        (*index < list.size() ? list[*index] : list.emplace_back()) = std::move(value);
      } else if (Value* const old = find(map_around(path), std::get<std::string>(path.back()))) {
        *old = std::move(value);
      } else {
        added[path].push_back({std::get<std::string>(path.back()), std::move(value)});
      }
      written.paths.push_back(std::move(path));
    }
    for (auto& [path, attributes] : added)
      merge_attributes(map_around(path), std::move(attributes));
    return written;
  }

  /// From the inside out, so that no removal shifts the index of another.
  void remove() {
    for (const auto& [path, steps] : removals_) {
      if (std::holds_alternative<std::uint32_t>(path.back()))
        remove_elements(resolve_parent(item_, path)->elements, steps);
      else
        remove_attributes(map_around(path), steps);
    }
  }

 private:
  struct Write {
    Path path;
    Value value;
  };

  /// Null for no terms.
  Result<const Value*> evaluate(const std::vector<Term>& terms) {
    if (terms.empty()) return nullptr;
    std::vector<const Value*> stack;  // null: it depends on an absent attribute
    for (const auto& [kind, operand] : terms) {
      if (kind == Term::Kind::operand) {
        stack.push_back(operand.path.empty() ? &values_[operand.value]
                                             : resolve(item_, operand.path));
        continue;
      }
      const Value* const right = stack.back();
      stack.pop_back();
      const Result<const Value*> result = call(kind, stack.back(), right);
      if (!result) return result.error();
      stack.back() = *result;
    }
    check(stack.size() == 1);
    if (stack.back() != nullptr) return stack.back();
    return validation_error(
        "The provided expression refers to an attribute that does not exist in the item");
  }

  Result<const Value*> call(Term::Kind function, const Value* left, const Value* right) {
    if (function == Term::Kind::if_not_exists) return left != nullptr ? left : right;
    if (left == nullptr || right == nullptr) return nullptr;
    computed_size_ += size_of(*left) + size_of(*right);
    if (computed_size_ > computed_size_max) return updated_item_too_large();
    Result<Value> result = combine(function, *left, *right);
    if (!result) return result.error();
    return &computed_.emplace_front(std::move(*result));
  }

  Status plan_write(const Path& path, Value value) {
    if (path.size() - 1 + levels_of(value) > value_nesting_max) return nested_too_deeply();
    written_size_ += size_of(value);
    if (written_size_ > item_size_max) return updated_item_too_large();
    writes_.push_back({path, std::move(value)});
    return {};
  }

  bool has_parent(const Path& path) {
    if (path.size() == 1) return true;
    const Value* const parent = resolve_parent(item_, path);
    return parent != nullptr &&
           parent->type ==
               (std::holds_alternative<std::string>(path.back()) ? Type::map : Type::list);
  }

  Item& map_around(const Path& path) {
    return path.size() == 1 ? item_ : resolve_parent(item_, path)->attributes;
  }

  const std::vector<Value>& values_;
  Item& item_;
  std::forward_list<Value> computed_;
  std::vector<Write> writes_;
  ByParent<std::set<PathStep>> removals_;
  std::size_t computed_size_ = 0;
  std::size_t written_size_ = 0;
};

}  // namespace

Update make_update(std::vector<Action> actions, std::vector<Value> values) {
  const bool creates = actions.empty() || !std::ranges::all_of(actions, &Action::takes_away);
  return {std::move(actions), std::move(values), creates};
}

Status check_update(const Update& update, const KeySchema& schema) {
  for (const Action& action : update.actions)
    if (is_key(schema, root_of(action.path)))
      return invalid_parameter("Cannot update attribute " + root_of(action.path) +
                               ". This attribute is part of the key");
  return {};
}

Result<Item> apply_update(const Update& update, Item item, Item* written) {
  UpdateRun run(update.values, item);
  for (const Action& action : update.actions)
    if (const Status planned = run.plan(action); !planned) return planned.error();
  const Projection paths = run.write();
  if (written != nullptr) *written = project(paths, item);
  run.remove();
  if (size_of(item) > item_size_max) return updated_item_too_large();
  return item;
}

Projection updated_paths(const Update& update) {
  Projection projection;
  for (const Action& action : update.actions) projection.paths.push_back(action.path);
  std::ranges::sort(projection.paths);
  return projection;
}

}  // namespace ouro::dynamodb
