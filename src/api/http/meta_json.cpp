#include "api/http/meta_json.hpp"

#include "api/http/value_meta.hpp"

#include <cstddef>
#include <map>

namespace ouro::api {

// An ordered object finds a member by linear search, so the names have their own index.
Json meta_json(std::string_view meta) {
  Json::object_t members;
  std::map<std::string_view, std::ptrdiff_t> index;
  for (const MetaItem& item : read_meta(meta)) {
    if (!item.is_users()) continue;
    const auto [known, is_new] = index.try_emplace(item.name, std::ssize(members));
    if (is_new) members.emplace_back(item.name, nullptr);
    (members.begin() + known->second)->second = meta_text(item.value);
  }
  Json object = Json::object();
  object.swap(members);
  return object;
}

}  // namespace ouro::api
