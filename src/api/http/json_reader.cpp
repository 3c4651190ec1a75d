#include "api/http/json_reader.hpp"

#include "base/check.hpp"

#include <utility>

namespace ouro::api {
namespace {

/// Builds a document from the parser's events.
class DocumentBuilder final : public JsonEvents {
 public:
  DocumentBuilder(nlohmann::json& document, const JsonReader::ItemHandler& on_item,
                  bool exact_numbers)
      : on_item_(on_item), exact_numbers_(exact_numbers), slot_(&document) {}

  std::optional<Problem> take_problem() { return std::move(problem_); }

  bool null() override { return add(nullptr); }
  bool boolean(bool value) override { return add(value); }
  bool number_integer(number_integer_t value) override { return add(value); }
  bool number_unsigned(number_unsigned_t value) override { return add(value); }
  bool number_float(number_float_t value, const string_t& text) override {
    if (!exact_numbers_) return add(value);
    return add(nlohmann::json::binary(std::vector<std::uint8_t>(text.begin(), text.end())));
  }
  bool string(string_t& text) override { return add(std::move(text)); }
  bool binary(binary_t& /*bytes*/) override { return false; }

  bool key(string_t& name) override {
    if (on_item_ && open_.size() == 1) {
      list_ = name.substr(0, 80);
      // The items of the first one are already handed over, so the second cannot replace it.
      if (open_.back()->contains(name))
        problem_ = Problem(400, "bad_body", "field \"" + list_ + "\" is given twice");
    }
    slot_ = &(*open_.back())[std::move(name)];
    return !problem_;
  }
  bool start_object(std::size_t /*size*/) override { return open(nlohmann::json::object()); }
  bool start_array(std::size_t /*size*/) override { return open(nlohmann::json::array()); }
  bool end_object() override { return close(); }
  bool end_array() override { return close(); }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const nlohmann::json::exception& /*error*/) override {
    return false;
  }

 private:
  nlohmann::json& place(nlohmann::json value) {
    if (!open_.empty() && open_.back()->is_array()) slot_ = &open_.back()->emplace_back();
    return *slot_ = std::move(value);
  }
  bool add(nlohmann::json value) {
    place(std::move(value));
    return hand_over();
  }
  bool open(nlohmann::json container) {
    open_.push_back(&place(std::move(container)));
    return true;
  }
  bool close() {
    open_.pop_back();
    return hand_over();
  }

  /// Called after each complete value.
  bool hand_over() {
    if (!on_item_ || open_.size() != 2 || !open_[0]->is_object() || !open_[1]->is_array())
      return true;
    problem_ = on_item_(list_, std::move(open_[1]->back()));
    open_[1]->clear();
    return !problem_;
  }

  const JsonReader::ItemHandler& on_item_;
  const bool exact_numbers_;
  nlohmann::json* slot_;               // for the next value, unless that is an item of an array
  std::vector<nlohmann::json*> open_;  // outermost first
  std::string list_;
  std::optional<Problem> problem_;
};

}  // namespace

JsonReader::JsonReader(std::string_view body, const JsonLimits& limits) {
  check(!limits.per_item);
  parse(body, limits, nullptr);
}

JsonReader::JsonReader(std::string_view body, const ItemHandler& on_item) {
  parse(body, {.per_item = true}, on_item);
}

void JsonReader::parse(std::string_view body, const JsonLimits& limits,
                       const ItemHandler& on_item) {
  DocumentBuilder builder(object_, on_item, limits.exact_numbers);
  problem_ = parse_json(body, limits, builder);
  if (!problem_) problem_ = builder.take_problem();
  if (problem_) object_ = nullptr;
  if (!object_.is_object()) fail("the body must be a JSON object");
}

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
