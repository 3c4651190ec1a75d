#include "api/data/set_json.hpp"

#include "api/http/json_reader.hpp"
#include "api/http/json_text.hpp"

#include <utility>

namespace ouro::api {
namespace {

Problem bad_set_patch() {
  return {400, "bad_body",
          R"(the patch of a set must be an object with the lists of strings "add" and "remove", )"
          R"(such as {"add":["a"],"remove":["b"]})"};
}

Problem too_many_set_members() {
  return {413, "value_too_large",
          "a patch may name at most " + std::to_string(kv::set_update_members_max) +
              " members: split it"};
}

}  // namespace

std::optional<Problem> read_set_patch(std::string_view body, kv::SetUpdate& update) {
  const JsonReader::ItemHandler on_member =
      [&update](const std::string& list, nlohmann::json item) -> std::optional<Problem> {
    if ((list != "add" && list != "remove") || !item.is_string()) return bad_set_patch();
    if (update.add.size() + update.remove.size() == kv::set_update_members_max)
      return too_many_set_members();
    (list == "add" ? update.add : update.remove).push_back(std::move(item.get_ref<std::string&>()));
    return std::nullopt;
  };
  JsonReader reader(body, on_member);
  for (const char* const name : {"add", "remove"})
    if (const nlohmann::json* const list = reader.find(name); list != nullptr && !list->is_array())
      reader.fail(bad_set_patch());
  return reader.problem();
}

std::string set_page_json(const kv::Members& page) {
  std::string text = R"({"members":[)";
  for (const std::string& member : page.members) {
    if (&member != &page.members.front()) text += ',';
    put_json_text(text, member);
  }
  text += page.more ? R"(],"more":true,"cursor":)" : R"(],"more":false,"cursor":)";
  put_json_text(text, page.cursor);
  text += '}';
  return text;
}

std::string set_member_json(std::string_view member) {
  std::string text = R"({"member":)";
  put_json_text(text, member);
  text += '}';
  return text;
}

}  // namespace ouro::api
