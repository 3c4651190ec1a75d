#include "api/http/value_meta.hpp"

#include "base/coding.hpp"

namespace ouro::api {

void add_meta(std::string& meta, std::string_view name, std::string_view value) {
  put_sized(meta, name);
  put_sized(meta, value);
}

std::vector<MetaItem> read_meta(std::string_view meta) {
  std::vector<MetaItem> items;
  Reader reader(meta);
  while (!reader.rest().empty()) {
    const std::string_view name = reader.sized();
    const std::string_view value = reader.sized();
    if (!reader.ok()) break;
    items.push_back({name, value});
  }
  return items;
}

std::string_view find_meta(std::string_view meta, std::string_view name) {
  for (const MetaItem& item : read_meta(meta))
    if (item.name == name) return item.value;
  return {};
}

}  // namespace ouro::api
