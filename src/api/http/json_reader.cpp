#include "api/http/json_reader.hpp"

#include "base/text.hpp"

#include <utility>

namespace ouro::api {

JsonReader::JsonReader(std::string_view body, const JsonLimits& limits) {
  JsonTree tree;
  problem_ = parse_json_body(tree, body, limits);
  if (!problem_) object_ = copy_of(tree, JsonTree::root, false);
  if (problem_) object_ = nullptr;
}

JsonReader::JsonReader(std::string_view body, const ItemHandler& on_item) {
  JsonTree tree;
  const auto hand_over = [&](JsonTree::Node list, JsonTree::Node node) {
    nlohmann::json item = copy_of(tree, node, false);
    if (!problem_) problem_ = on_item(tree.name(list).substr(0, 80), std::move(item));
    return !problem_;
  };
  if (auto malformed = parse_json_body(tree, body, {}, hand_over)) fail(*std::move(malformed));
  if (problem_) return;
  object_ = nlohmann::json::object();
  tree.for_each_child(JsonTree::root, [&](JsonTree::Node member) {
    // The items of the first one are already handed over, so the second cannot replace it.
    if (!object_.emplace(tree.name(member), copy_of(tree, member, false)).second)
      fail("field " + quoted_start(tree.name(member)) + " is given twice");
  });
}

JsonReader::JsonReader(const JsonTree& tree, JsonTree::Node object,
                       const std::function<bool(std::string_view, JsonTree::Node)>& takes)
    : object_(nlohmann::json::object()) {
  tree.for_each_child(object, [&](JsonTree::Node member) {
    std::string name = tree.name(member);
    if (!takes || !takes(name, member)) object_[std::move(name)] = copy_of(tree, member, true);
  });
}

// NOLINTBEGIN(misc-no-recursion): the depth is limited to json_nesting_max.
nlohmann::json JsonReader::copy_of(const JsonTree& tree, JsonTree::Node node, bool exact_numbers) {
  const std::string_view text = tree.text(node);
  if (tree.is_string(node)) return parse_json_string(text).value_or("");
  if (!tree.is_scalar(node)) {
    nlohmann::json copy = tree.is_object(node) ? nlohmann::json::object() : nlohmann::json::array();
    tree.for_each_child(node, [&](JsonTree::Node child) {
      (copy.is_object() ? copy[tree.name(child)] : copy.emplace_back()) =
          copy_of(tree, child, exact_numbers);
    });
    return copy;
  }
  if (const auto whole = parse_integer<std::uint64_t>(text)) return *whole;
  nlohmann::json scalar = nlohmann::json::parse(text, nullptr, false);
  if (scalar.is_discarded()) fail("the body has a number that is out of range");
  if (!exact_numbers || !scalar.is_number_float()) return scalar;
  return nlohmann::json::binary(std::vector<std::uint8_t>(text.begin(), text.end()));
}
// NOLINTEND(misc-no-recursion)

JsonReader::JsonReader(nlohmann::json object) : object_(std::move(object)) {
  if (!object_.is_object()) fail("the body must be a JSON object");
}

bool JsonReader::has(const char* name) {
  known_.insert(name);
  return object_.is_object() && object_.contains(name) &&
         !(skips_nulls_ && object_[name].is_null());
}

void JsonReader::inherit(const nlohmann::json& others) {
  if (object_.is_object()) object_.insert(others.begin(), others.end());
}

const nlohmann::json* JsonReader::find(const char* name) {
  return has(name) ? &object_[name] : nullptr;
}

bool JsonReader::is_text(const char* name, std::string_view text) {
  return has(name) && object_[name].is_string() && object_[name] == text;
}

std::string JsonReader::text(const char* name) {
  if (has(name) && object_[name].is_string()) return object_[name].get<std::string>();
  fail(std::string("\"") + name + "\" is missing or is not a string");
  return {};
}

bool JsonReader::flag(const char* name) {
  if (!has(name)) return false;
  if (object_[name].is_boolean()) return object_[name].get<bool>();
  fail(std::string("\"") + name + "\" must be true or false");
  return false;
}

std::uint64_t JsonReader::number(const char* name) {
  if (has(name) && object_[name].is_number_unsigned()) return object_[name].get<std::uint64_t>();
  fail(std::string("\"") + name + "\" must be a whole number");
  return 0;
}

std::vector<std::string> JsonReader::texts(const char* name) {
  std::vector<std::string> list;
  const bool is_list = has(name) && object_[name].is_array() && !object_[name].empty();
  if (!is_list) fail(std::string("\"") + name + "\" must be a list of strings");
  if (is_list)
    for (const nlohmann::json& entry : object_[name])
      entry.is_string() ? list.push_back(entry.get<std::string>())
                        : fail(std::string("\"") + name + "\" must be a list of strings");
  return list;
}

nlohmann::json JsonReader::object(const char* name) {
  if (has(name) && object_[name].is_object()) return std::move(object_[name]);
  fail(std::string("\"") + name + "\" must be an object");
  return nlohmann::json::object();
}

std::vector<nlohmann::json> JsonReader::objects(const char* name) {
  if (!has(name)) return {};
  if (object_[name].is_array()) return std::move(object_[name].get_ref<nlohmann::json::array_t&>());
  fail(std::string("\"") + name + "\" must be a list of objects");
  return {};
}

void JsonReader::fail(std::string detail) { fail(Problem(400, "bad_body", std::move(detail))); }

void JsonReader::fail(Problem problem) {
  if (!problem_) problem_ = std::move(problem);
}

/// ": there are a, b, c", by now all that was asked for.
std::string JsonReader::members() const {
  std::string text;
  for (const std::string& name : known_) text += (text.empty() ? "; valid fields: " : ", ") + name;
  return text;
}

std::optional<Problem> JsonReader::problem() {
  if (object_.is_object())
    for (const auto& [name, value] : object_.items())
      if (!known_.contains(name) && !ignored_.contains(name))
        fail("unknown field \"" + name.substr(0, 80) + "\"" + members());
  return problem_;
}

}  // namespace ouro::api
