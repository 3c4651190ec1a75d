// The changes that UpdateItem makes to an item.
#pragma once

#include "dynamodb/condition.hpp"

#include <cstdint>
#include <vector>

namespace ouro::dynamodb {

/// An operand, or a function of the two results before it.
struct Term {
  enum class Kind : std::uint8_t { operand, plus, minus, if_not_exists, list_append };

  Kind kind = Kind::operand;
  Operand operand{};
};

struct Action {
  /// `subtract` is DELETE. `append` is the legacy ADD of a list.
  enum class Kind : std::uint8_t { set, remove, add, subtract, append };

  Kind kind = Kind::set;
  Path path{};
  std::vector<Term> terms{};  ///< Its argument in postfix order. Empty for `remove`.

  bool takes_away() const { return kind == Kind::remove || kind == Kind::subtract; }
};

/// The default changes no attribute, and creates a missing item.
struct Update {
  std::vector<Action> actions{};  ///< Their paths do not collide.
  std::vector<Value> values{};
  bool creates = true;  ///< False: a missing item stays missing.
};

/// As in DynamoDB, it creates a missing item unless it has actions, and all of them take away.
Update make_update(std::vector<Action> actions, std::vector<Value> values);

/// Rejects an update of a key attribute.
Status check_update(const Update& update, const KeySchema& schema);

/// Every operand and list index refers to the item as it was. Checks the size and the nesting of
/// the result. For a missing item, pass its key.
/// `written` receives what the ReturnValues UPDATED_NEW selects.
Result<Item> apply_update(const Update& update, Item item, Item* written = nullptr);

/// What UPDATED_OLD selects.
Projection updated_paths(const Update& update);

}  // namespace ouro::dynamodb
