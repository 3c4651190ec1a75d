#include "api/dynamodb/parameters.hpp"

#include "base/hash.hpp"
#include "base/text.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace ouro::api::ddb {
namespace {

constexpr std::size_t violations_max = 10;
/// Bytes of the request that one message quotes.
constexpr std::size_t quoted_size_max = 1024;
constexpr std::size_t resource_name_size_min = 3;
constexpr std::size_t resource_name_size_max = 255;

/// A parsed value takes up to twelve times the memory of its text.
constexpr std::size_t request_values_max = 2'000'000;

/// Counts the commas and opening brackets outside strings, before anything is allocated.
bool has_too_many_values(std::string_view json) {
  if (json.size() <= 2 * request_values_max) return false;
  std::size_t values = 0;
  bool quoted = false;
  for (std::size_t at = 0; at < json.size() && values <= request_values_max; ++at) {
    const char c = json[at];
    if (c == '\\') ++at;
    if (c == '"') quoted = !quoted;
    if (!quoted && (c == ',' || c == '[' || c == '{')) ++values;
  }
  return values > request_values_max;
}

bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '.' || c == '-';
}

/// DynamoDB's messages spell a member's name with a small initial.
void append_step(std::string& path, std::string_view name) {
  if (!path.empty()) path += '.';
  const std::size_t first = path.size();
  path += name.substr(0, quoted_size_max);
  if (path[first] >= 'A' && path[first] <= 'Z') path[first] += 'a' - 'A';
}

/// The end of an ARN, after its region.
std::string account_and_table(std::string_view bucket, std::string_view table) {
  constexpr std::uint64_t accounts = 1'000'000'000'000;
  return fmt::format(":{:012}:table/{}", hash64(bucket) % accounts, table);
}

}  // namespace

std::string table_arn(std::string_view bucket, std::string_view table) {
  return "arn:aws:dynamodb:us-east-1" + account_and_table(bucket, table);
}

std::string_view without_arn(std::string_view table) {
  constexpr std::string_view resource = ":table/";
  if (!table.starts_with("arn:")) return table;
  const std::size_t at = table.find(resource);
  return at == std::string_view::npos ? table : table.substr(at + resource.size());
}

bool is_resource_name(std::string_view name) {
  return name.size() >= resource_name_size_min && name.size() <= resource_name_size_max &&
         std::ranges::all_of(name, is_name_character);
}

std::optional<ApiError> RequestBody::parse(std::string_view text) {
  if (has_too_many_values(text))
    return invalid("The request has more than " + std::to_string(request_values_max) +
                   " JSON values; split it");
  if (const auto parsed = dynamodb::parse_request(text, tree_); !parsed)
    return error_of(parsed.error());
  return std::nullopt;
}

Parameter::Parameter(RequestBody& body, JsonTree::Node node)
    : body_(&body), node_(node), present_(body.tree_.text(node).front() != 'n') {}

const JsonTree& Parameter::tree() const { return body_->tree_; }

Parameter Parameter::operator[](std::string_view name) const {
  const bool is_object = is('{', "an object");
  if (is_object)
    if (const auto member = tree().member(node_, name)) return {*body_, *member};
  Parameter absent = *this;
  absent.missing_ = name;
  absent.present_ = false;
  absent.orphan_ = !is_object;
  return absent;
}

Parameter Parameter::required() const {
  if (!present_ && !orphan_) violates("Member must not be null");
  return *this;
}

void Parameter::allow(Names names, Names more) const {
  if (!is('{', "an object")) return;
  std::string buffer;
  tree().for_each_child(node_, [&](JsonTree::Node member) {
    if (body_->fatal_ || !Parameter(*body_, member)) return;
    const std::string_view given = json_characters(tree().quoted_name(member), buffer);
    if (std::ranges::find(names, given) == names.end() &&
        std::ranges::find(more, given) == more.end())
      body_->fatal_ = invalid("The parameter " + std::string(given.substr(0, quoted_size_max)) +
                              " is not supported in this request");
  });
}

std::string Parameter::text(std::size_t least, std::size_t most) const {
  if (!is('"', "a string")) return {};
  std::string buffer;
  const std::string_view value = json_characters(tree().text(node_), buffer);
  if (least > 0 || value.size() > most) {
    const auto characters = std::ranges::count_if(value, [](char c) { return (c & 0xc0) != 0x80; });
    check_length(static_cast<std::size_t>(characters), least, most);
  }
  return std::string(value);
}

void Parameter::check_name(std::string_view name) const {
  if (!present_) return;
  if (!std::ranges::all_of(name, is_name_character))
    violates("Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+");
  check_length(name.size(), resource_name_size_min, resource_name_size_max);
}

std::string Parameter::resource_name() const {
  std::string value = text();
  check_name(value);
  return value;
}

std::string Parameter::table_name() const {
  std::string value = text(1);
  if (value.empty()) return value;
  check_account(value);
  value.erase(0, value.size() - without_arn(value).size());
  check_name(value);
  return value;
}

void Parameter::check_account(std::string_view table) const {
  const std::string_view named = without_arn(table);
  if (named.size() == table.size() || body_->fatal_ || !is_resource_name(named) ||
      table.ends_with(account_and_table(body_->bucket_, named)))
    return;
  body_->fatal_ =
      ApiError("AccessDeniedException",
               "The ARN belongs to another account. That table's ARN in this bucket is " +
                   table_arn(body_->bucket_, named));
}

std::string_view Parameter::choice(Names choices) const {
  if (!present_) return {};
  const std::string value = text();
  if (const auto* const at = std::ranges::find(choices, value); at != choices.end()) return *at;
  std::string list;
  for (const std::string_view each : choices) list.append(list.empty() ? "" : ", ").append(each);
  violates("Member must satisfy enum value set: [" + list + "]");
  return {};
}

std::optional<bool> Parameter::boolean() const {
  if (!present_) return std::nullopt;
  const std::string_view value = tree().text(node_);
  if (value == "true" || value == "false") return value == "true";
  note_type("true or false");
  return std::nullopt;
}

std::optional<std::int64_t> Parameter::integer(std::int64_t least, std::int64_t most) const {
  if (!present_) return std::nullopt;
  const auto value = parse_integer<std::int64_t>(tree().text(node_));
  if (!value)
    note_type("an integer");
  else if (*value < least)
    violates("Member must have value greater than or equal to " + std::to_string(least));
  else if (*value > most)
    violates("Member must have value less than or equal to " + std::to_string(most));
  else
    return value;
  return std::nullopt;
}

std::vector<Parameter> Parameter::elements(std::size_t least, std::size_t most) const {
  return is('[', "an array") ? children(least, most) : std::vector<Parameter>();
}

std::vector<Parameter> Parameter::members(std::size_t least, std::size_t most) const {
  return is('{', "an object") ? children(least, most) : std::vector<Parameter>();
}

std::vector<Parameter> Parameter::children(std::size_t least, std::size_t most) const {
  std::vector<Parameter> all;
  if (!check_length(size(), least, most)) return all;
  tree().for_each_child(node_, [&](JsonTree::Node child) {
    if (const Parameter each = Parameter(*body_, child).required()) all.push_back(each);
  });
  return all;
}

std::size_t Parameter::size() const { return json().size(); }

std::string Parameter::name() const { return tree().name(node_); }

void Parameter::violates(std::string_view constraint) const {
  if (body_->violations_.size() == violations_max) return;
  std::string value = "null";
  if (present_) {
    std::string buffer;
    std::string_view given = tree().text(node_);
    if (tree().is_string(node_)) given = json_characters(given, buffer);
    value = '\'' + std::string(given.substr(0, quoted_size_max));
    if (given.size() > quoted_size_max) value.append("...").append(1, given.back());
    value += '\'';
  }
  body_->violations_.push_back("Value " + value + " at '" + path() +
                               "' failed to satisfy constraint: " + std::string(constraint));
}

std::optional<ApiError> Parameter::error() const {
  const std::vector<std::string>& all = body_->violations_;
  if (body_->fatal_ || all.empty()) return body_->fatal_;
  std::string message = std::to_string(all.size());
  message += all.size() == 1 ? " validation error detected: " : " validation errors detected: ";
  for (const std::string& each : all) message.append(each).append(&each == &all.back() ? "" : "; ");
  return invalid(std::move(message));
}

bool Parameter::is(char first, std::string_view type) const {
  if (!present_) return false;
  if (tree().text(node_).front() == first) return true;
  note_type(type);
  return false;
}

void Parameter::note_type(std::string_view type) const {
  if (!body_->fatal_)
    body_->fatal_ = malformed("The value at '" + path() + "' must be " + std::string(type));
}

bool Parameter::check_length(std::size_t length, std::size_t least, std::size_t most) const {
  if (length < least)
    violates("Member must have length greater than or equal to " + std::to_string(least));
  if (length > most)
    violates("Member must have length less than or equal to " + std::to_string(most));
  return length >= least && length <= most;
}

/// Searches from the root, so that a valid request does not pay for paths.
std::string Parameter::path() const {
  std::string steps;
  for (JsonTree::Node at = JsonTree::root; at != node_;) {
    const JsonTree::Node parent = at;
    std::size_t position = 0;
    tree().for_each_child(parent, [&](JsonTree::Node child) {
      if (child > node_) return;
      at = child;
      ++position;
    });
    append_step(steps,
                tree().is_array(parent) ? std::to_string(position) + ".member" : tree().name(at));
  }
  if (!missing_.empty()) append_step(steps, missing_);
  return steps;
}

}  // namespace ouro::api::ddb
