#include "tests/api/bodies/hostile_bodies.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace ouro::api {
namespace {

using Schema = nlohmann::json;

/// The text before and after the contents of an object or array. The first ends with its bracket.
using Brackets = std::pair<std::string, std::string>;

void collect_containers(const Schema& contract, const Schema& schema, const Brackets& around,
                        std::set<Brackets>& found) {
  if (schema.contains("$ref")) {
    const Schema::json_pointer target(schema["$ref"].get<std::string>().substr(1));
    return collect_containers(contract, contract.at(target), around, found);
  }
  for (const char* const combination : {"allOf", "anyOf", "oneOf"})
    for (const Schema& part : schema.value(combination, Schema::array()))
      collect_containers(contract, part, around, found);
  if (schema.contains("items")) {
    const Brackets inside{around.first + "[", "]" + around.second};
    found.insert(inside);
    collect_containers(contract, schema["items"], inside, found);
  }
  if (!schema.contains("properties") && schema.value("type", Schema()) != "object") return;
  const Brackets inside{around.first + "{", "}" + around.second};
  found.insert(inside);
  const Schema properties = schema.value("properties", Schema::object());
  for (auto member = properties.begin(); member != properties.end(); ++member)
    collect_containers(contract, *member,
                       {inside.first + '"' + member.key() + "\":", inside.second}, found);
}

std::string list_of(const std::string& item, std::size_t size) {
  std::string text = repeated(item + ",", size);
  if (!text.empty()) text.pop_back();
  return text;
}

std::string distinct_members(std::size_t size) {
  static std::string members;
  while (members.size() <= size) members += '"' + std::to_string(members.size()) + R"(":"",)";
  const std::size_t end = members.rfind(',', size);
  return members.substr(0, end == members.npos ? 0 : end);
}

std::string nested_arrays(std::size_t size) {
  return std::string(size / 2, '[') + std::string(size / 2, ']');
}

using Filling = std::function<std::string(std::size_t)>;

std::map<std::string, Filling> fillings_of(const Brackets& container) {
  const auto copies = [](const char* item) {
    return [item](std::size_t size) { return list_of(item, size); };
  };
  if (container.first.back() == '[')
    return {{"numbers", copies("0")},
            {"strings", copies(R"("")")},
            {"objects", copies("{}")},
            {"nesting", nested_arrays}};
  return {{"distinct members", distinct_members},
          {"one member repeated", copies(R"("x":"")")},
          {"a wide member",
           [](std::size_t size) { return R"("x":[)" + list_of("{}", size - 6) + "]"; }},
          {"nesting", [](std::size_t size) { return R"("x":)" + nested_arrays(size - 4); }}};
}

Filling within(const Brackets& around, const Filling& filling) {
  return [around, filling](std::size_t size) {
    return around.first + filling(size - around.first.size() - around.second.size()) +
           around.second;
  };
}

/// Many items of the outermost array share the size, so that each may be within its own limits.
Filling spread(const Brackets& container, const Filling& filling) {
  const std::size_t begin = container.first.find('[') + 1, end = container.second.rfind(']');
  const Filling item =
      within({container.first.substr(begin), container.second.substr(0, end)}, filling);
  return within({container.first.substr(0, begin), container.second.substr(end)},
                [item](std::size_t size) {
                  return list_of(item(std::max<std::size_t>(size / 900, 100)), size);
                });
}

}  // namespace

std::string repeated(const std::string& text, std::size_t size) {
  const std::size_t wanted = size / text.size() * text.size();
  std::string copies = text;
  while (copies.size() < wanted) copies += copies;
  copies.resize(wanted);
  return copies;
}

std::vector<HostileBody> hostile_bodies(const Schema& contract, const Schema& schema) {
  std::set<Brackets> containers{{"{", "}"}};
  collect_containers(contract, schema, {}, containers);
  std::vector<HostileBody> bodies;
  for (const Brackets& container : containers) {
    const bool in_item = container.first.find('[') < container.first.size() - 1;
    for (const auto& [name, filling] : fillings_of(container)) {
      bodies.push_back({name + " in " + container.first, within(container, filling)});
      if (in_item)
        bodies.push_back({name + " in each " + container.first, spread(container, filling)});
    }
  }
  const auto run_of = [](char c) { return [c](std::size_t size) { return std::string(size, c); }; };
  bodies.push_back({"a long name", within({"{\"", "\":0}"}, run_of('x')), true});
  bodies.push_back({"a long number", within({"{\"x\":", "}"}, run_of('1')), true});
  bodies.push_back({"an unterminated string", within({"{\"", ""}, run_of('x')), true});
  bodies.push_back({"line breaks before an error", within({"{", "?"}, run_of('\n')), true});
  return bodies;
}

}  // namespace ouro::api
