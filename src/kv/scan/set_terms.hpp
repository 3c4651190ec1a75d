// Translates between the names and members in a scan of a set bucket and its stored keys. Pure.
#pragma once

#include "kv/scan/list_cursor.hpp"
#include "kv/scan/lister.hpp"
#include "kv/scan/page.hpp"

#include <string>
#include <vector>

namespace ouro::kv {

/// Selects the stored keys of the sets, or of the members, that `request` asks for.
KeyFilter stored_filter(const List& request);

/// The position of a client's cursor among the stored keys. In a scan of names it is never inside a
/// set: a forged cursor would otherwise let a client that may only list names search for members.
std::string stored_position(const List& request, const ListCursor& cursor);

/// The inverse, for the position of a cursor that is issued.
std::string issued_position(const List& request, std::string position);

/// Replaces each stored key with its set's name or its member.
void name_items(const List& request, std::vector<Listed>& items);

}  // namespace ouro::kv
