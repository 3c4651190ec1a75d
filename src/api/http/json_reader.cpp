#include "api/http/json_reader.hpp"

#include <utility>

namespace ouro::api {

JsonReader::JsonReader(std::string_view body) {
  try {
    object_ = nlohmann::json::parse(body);
  } catch (const nlohmann::json::parse_error& error) {
    fail("the body must be a JSON object, but has a syntax error at byte " +
         std::to_string(error.byte));
  } catch (const nlohmann::json::out_of_range&) {
    fail("the body has a number that is out of range");
  }
  if (!object_.is_object()) fail("the body must be a JSON object");
}

JsonReader::JsonReader(nlohmann::json object) : object_(std::move(object)) {
  if (!object_.is_object()) fail("the body must be a JSON object");
}

bool JsonReader::has(const char* name) {
  known_.insert(name);
  return object_.is_object() && object_.contains(name);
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
  if (has(name) && object_[name].is_object()) return object_[name];
  fail(std::string("\"") + name + "\" must be an object");
  return nlohmann::json::object();
}

std::vector<nlohmann::json> JsonReader::objects(const char* name) {
  if (!has(name)) return {};
  if (object_[name].is_array()) return {object_[name].begin(), object_[name].end()};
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
