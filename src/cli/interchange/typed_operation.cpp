#include "cli/interchange/typed_operation.hpp"

#include "api/http/json_text.hpp"
#include "api/http/text.hpp"
#include "base/text.hpp"
#include "kv/request.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <utility>

namespace ouro::cli {
namespace {

/// Escapes can make a member six times as long; the body then still has less than 1 MiB.
constexpr std::size_t request_member_bytes_max = std::size_t{128} << 10U;

bool is_decimal_integer(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

}  // namespace

bool MemberGroup::has_room_for(std::string_view member) const {
  return empty() ||
         (size() < request_members_max && bytes_ + member.size() <= request_member_bytes_max);
}

void MemberGroup::add(std::string member) {
  bytes_ += member.size();
  members_.insert(std::move(member));
}

std::string MemberGroup::body(std::string_view change) const {
  std::string text = fmt::format(R"({{"{}":[)", change);
  for (const std::string& member : members_) {
    if (text.back() != '[') text += ',';
    api::put_json_text(text, member);
  }
  return text + "]}";
}

std::optional<std::string> member_violation(std::string_view key, std::string_view member) {
  if (!api::is_utf8(member)) return fmt::format("member {} is not UTF-8", quoted_excerpt(member));
  if (key.size() + member.size() <= kv::key_size_max) return std::nullopt;
  return fmt::format("the key and member {} have {} bytes together; the limit is {}",
                     quoted_excerpt(member), key.size() + member.size(), kv::key_size_max);
}

Result<std::vector<std::string>> array_members(std::string_view key, std::string_view array) {
  using Event = nlohmann::json::parse_event_t;
  std::vector<std::string> members;
  std::optional<std::string> violation;
  // Takes each element as it is parsed, so that no tree is built.
  const auto take = [&](int depth, Event event, const nlohmann::json& element) {
    if (depth == 0 || violation) return depth == 0;
    if (event == Event::value && (element.is_string() || element.is_number_integer())) {
      members.push_back(element.is_string() ? element.get<std::string>() : element.dump());
      violation = member_violation(key, members.back());
    } else {
      violation = fmt::format("element {} of the array must be a string or a 64-bit integer",
                              members.size() + 1);
    }
    return false;
  };
  if (!nlohmann::json::parse(array, take, false).is_array() && !violation)
    violation = "the value is not a JSON array";
  if (violation) return Error{ErrorCode::invalid_argument, *std::move(violation)};
  return members;
}

std::optional<std::string> type_violation(const ImportRecord& record, std::string_view type) {
  const std::string_view value = record.values.front().bytes;
  if (type != "document" && !record.values.front().meta.empty())
    return fmt::format("a {} cannot have metadata", type);
  if (type == "set") return member_violation(record.key, value);
  if (type == "counter" && !is_decimal_integer(api::trimmed(value)))
    return "a counter's value must be a decimal integer, not " + quoted_excerpt(value);
  const std::size_t start = value.find_first_not_of(" \t\r\n");
  if (type == "document" && (start == std::string_view::npos || value[start] != '{'))
    return "a document's value must be a JSON object, not " + quoted_excerpt(value);
  return std::nullopt;
}

bool convert_to_plain_value(ImportRecord& record) {
  if (record.type != "document" && record.type != "counter") return false;
  for (StoredValue& value : record.values)
    value.content_type = record.type == "document" ? "application/json" : "text/plain";
  record.type.clear();
  return true;
}

std::optional<std::int64_t> counter_amount(const StoredValue& value) {
  return parse_integer<std::int64_t>(api::trimmed(value.bytes));
}

}  // namespace ouro::cli
