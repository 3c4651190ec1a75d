#include "cli/response_parser.hpp"

#include <nlohmann/json.hpp>

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cli {
namespace {

/// An ordered object finds a member by linear search, so the builder indexes the wide ones.
class OrderedBuilder final : public nlohmann::json_sax<nlohmann::ordered_json> {
 public:
  using Value = nlohmann::ordered_json;

  explicit OrderedBuilder(Value& document) : slot_(&document) {}

  bool null() override { return add(nullptr); }
  bool boolean(bool value) override { return add(value); }
  bool number_integer(number_integer_t value) override { return add(value); }
  bool number_unsigned(number_unsigned_t value) override { return add(value); }
  bool number_float(number_float_t value, const string_t& /*text*/) override { return add(value); }
  bool string(string_t& text) override { return add(std::move(text)); }
  bool binary(binary_t& /*bytes*/) override { return false; }

  bool key(string_t& name) override {
    constexpr std::size_t unindexed_max = 32;
    auto& [object, positions] = open_.back();
    auto& members = object->get_ref<Value::object_t&>();
    if (members.size() <= unindexed_max) {
      slot_ = &members[name];
      return true;
    }
    for (auto at = std::ssize(positions); at < std::ssize(members); ++at)
      positions.emplace((members.begin() + at)->first, at);
    const auto [known, is_new] = positions.try_emplace(name, std::ssize(members));
    if (is_new) members.emplace_back(std::move(name), nullptr);
    slot_ = &(members.begin() + known->second)->second;
    return true;
  }
  bool start_object(std::size_t /*size*/) override { return open(Value::object()); }
  bool start_array(std::size_t /*size*/) override { return open(Value::array()); }
  bool end_object() override { return close(); }
  bool end_array() override { return close(); }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const Value::exception& /*error*/) override {
    return false;
  }

 private:
  struct Container {
    Value* value = nullptr;
    std::map<std::string, std::ptrdiff_t> positions;  // of an object's members
  };

  bool add(Value value) {
    if (!open_.empty() && open_.back().value->is_array())
      slot_ = &open_.back().value->emplace_back();
    *slot_ = std::move(value);
    return true;
  }
  bool open(Value container) {
    add(std::move(container));
    open_.push_back({slot_, {}});
    return true;
  }
  bool close() {
    open_.pop_back();
    return true;
  }

  Value* slot_;                  // for the next value, unless that is an item of an array
  std::vector<Container> open_;  // outermost first
};

}  // namespace

nlohmann::ordered_json parse_response(std::string_view body) {
  nlohmann::ordered_json document;
  OrderedBuilder builder(document);
  if (!nlohmann::ordered_json::sax_parse(body, &builder))
    document = nlohmann::ordered_json::value_t::discarded;
  return document;
}

}  // namespace ouro::cli
