#include "kv/scan/set_terms.hpp"

#include "kv/model/types/member_key.hpp"
#include "kv/scan/set_rows.hpp"

#include <utility>

namespace ouro::kv {

KeyFilter stored_filter(const List& request) {
  const auto stored = [&request](const std::string& bound) {
    if (request.set) return member_key(*request.set, bound);
    std::string escaped;
    append_escaped(escaped, bound);
    return escaped;
  };
  return {stored(request.prefix), stored(request.start),
          request.end.empty() ? std::string() : stored(request.end)};
}

std::string stored_position(const List& request, const ListCursor& cursor) {
  if (request.set) return member_key(*request.set, cursor.position);
  const SetRows layout =
      cursor.by_key ? SetRows() : SetRows::in_data(request.bucket, cursor.generation);
  const std::string_view set = layout.set_of(cursor.position);
  return set.empty() ? cursor.position : std::string(set);
}

std::string issued_position(const List& request, std::string position) {
  if (request.set) position.erase(0, member_key(*request.set, {}).size());
  return position;
}

void name_items(const List& request, std::vector<Listed>& items) {
  std::vector<Listed> named;
  named.reserve(items.size());
  for (Listed& item : items) {
    std::optional<SetMember> parts = split_member_key(item.key);
    if (!parts) continue;
    item.key = std::move(request.set ? parts->member : parts->set);
    named.push_back(std::move(item));
  }
  items = std::move(named);
}

}  // namespace ouro::kv
