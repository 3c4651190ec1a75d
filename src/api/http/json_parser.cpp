#include "api/http/json_parser.hpp"

#include <iterator>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

/// Iterates over JSON text, and yields a space for each tab and line break between tokens. The
/// library quotes the text before a syntax error several times, with 8 bytes per control character.
class BlankingIterator {
 public:
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = char;

  explicit BlankingIterator(const char* at) : at_(at) {}

  char operator*() const {
    return !in_string_ && (*at_ == '\n' || *at_ == '\r' || *at_ == '\t') ? ' ' : *at_;
  }
  BlankingIterator& operator++() {
    if (*at_ == '"' && !escaped_) in_string_ = !in_string_;
    escaped_ = *at_ == '\\' && !escaped_;
    ++at_;
    return *this;
  }
  bool operator==(const BlankingIterator& other) const { return at_ == other.at_; }

 private:
  const char* at_;
  bool in_string_ = false;
  bool escaped_ = false;
};

/// Passes the parser's events on while they are within the limits.
class LimitedEvents {
 public:
  using Document = nlohmann::json;

  LimitedEvents(const JsonLimits& limits, JsonEvents& next) : limits_(limits), next_(next) {}

  std::optional<Problem> take_problem() { return std::move(problem_); }

  bool null() { return count() && next_.null(); }
  bool boolean(bool value) { return count() && next_.boolean(value); }
  bool number_integer(Document::number_integer_t value) {
    return count() && next_.number_integer(value);
  }
  bool number_unsigned(Document::number_unsigned_t value) {
    return count() && next_.number_unsigned(value);
  }
  bool number_float(Document::number_float_t value, const std::string& text) {
    return count() && next_.number_float(value, text);
  }
  bool string(std::string& text) { return count() && next_.string(text); }
  bool binary(Document::binary_t& bytes) { return count() && next_.binary(bytes); }
  bool key(std::string& name) { return next_.key(name); }

  bool start_object(std::size_t size) { return open() && next_.start_object(size); }
  bool end_object() {
    --depth_;
    return next_.end_object();
  }
  bool start_array(std::size_t size) {
    if (!open()) return false;
    if (depth_ == 1) is_object_ = false;
    if (depth_ == list_depth) in_list_ = limits_.per_item && is_object_;
    return next_.start_array(size);
  }
  bool end_array() {
    if (depth_-- == list_depth) in_list_ = false;
    return next_.end_array();
  }

  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const Document::exception& error) {
    constexpr int number_overflow = 406;
    if (error.id == number_overflow) return reject("the body has a number that is out of range");
    return reject("the body must be a JSON object, but has a syntax error at byte " +
                  std::to_string(position));
  }

 private:
  /// Inside an array that is a member of the body.
  static constexpr std::size_t list_depth = 2;

  bool reject(std::string detail) {
    problem_ = Problem(400, "bad_body", std::move(detail));
    return false;
  }

  bool count() {
    if (in_list_ && depth_ == list_depth) item_values_ = 0;
    if (++(in_list_ ? item_values_ : values_) <= limits_.values) return true;
    problem_ = Problem(limits_.status, limits_.code,
                       std::string(in_list_ ? "an item of the body" : "the body") +
                           " has more than " + std::to_string(limits_.values) + " JSON values");
    return false;
  }

  bool open() {
    if (!count()) return false;
    return ++depth_ <= json_depth_max || reject("the body is nested more than " +
                                                std::to_string(json_depth_max) + " levels deep");
  }

  const JsonLimits& limits_;
  JsonEvents& next_;
  std::size_t depth_ = 0;
  std::size_t values_ = 0;
  std::size_t item_values_ = 0;
  bool is_object_ = true;  // the body
  bool in_list_ = false;   // whose items are counted separately
  std::optional<Problem> problem_;
};

}  // namespace

std::optional<Problem> parse_json(std::string_view body, const JsonLimits& limits,
                                  JsonEvents& events) {
  LimitedEvents limited(limits, events);
  nlohmann::json::sax_parse(BlankingIterator(body.data()),
                            BlankingIterator(body.data() + body.size()), &limited);
  return limited.take_problem();
}

}  // namespace ouro::api
