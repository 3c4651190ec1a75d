#include "kv/model/index/aggregation.hpp"

#include "base/text.hpp"
#include "json/json_string.hpp"
#include "kv/model/index/term.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <variant>

namespace ouro::kv {
namespace {

/// False unless `text`, which is valid JSON, is a scalar that ScalarValue can hold.
bool read_scalar_value(std::string_view text, ScalarValue& value) {
  std::string buffer;
  if (text.front() == '"')
    value.emplace<std::string>(json_characters(text, buffer));
  else if (text == "true" || text == "false")
    value.emplace<bool>(text == "true");
  else if (std::optional<Decimal> number = Decimal::parse(text))
    value.emplace<Decimal>(*std::move(number));
  else
    return text == "null";
  return true;
}

Status read_aggregated_value(std::string_view text, ScalarValue& value) {
  if (text.size() <= aggregated_value_bytes_max && read_scalar_value(text, value)) return {};
  return Error{ErrorCode::invalid_argument,
               "a value for sum, min, max or group_by has more than " +
                   std::to_string(aggregated_value_bytes_max) + " bytes, or more than " +
                   std::to_string(Decimal::exponent_digits_max) +
                   " digits in its exponent: exclude it with a condition"};
}

void append_scalar_value(std::string& out, const ScalarValue& value) {
  if (const auto* const text = std::get_if<std::string>(&value))
    append_json_string(out, *text);
  else if (const auto* const number = std::get_if<Decimal>(&value))
    out += number->text();
  else if (const auto* const flag = std::get_if<bool>(&value))
    out += *flag ? "true" : "false";
  else
    out += "null";
}

enum class AggregateKind : std::uint8_t { sum, min, max };

Status add_scalars(GroupTotals& totals, AggregateKind kind, const JsonScalars& scalars) {
  for (const std::string_view scalar : scalars) {
    if (kind == AggregateKind::sum && !is_number_scalar(scalar)) continue;
    ScalarValue value;
    if (Status read = read_aggregated_value(scalar, value); !read) return read;
    GroupTotals one;
    if (kind == AggregateKind::sum)
      one.sum = std::get<Decimal>(value);
    else
      (kind == AggregateKind::min ? one.min : one.max) = value;
    if (Status added = totals.add(one); !added) return added;
  }
  return {};
}

/// Adds `part` once to the group of each distinct scalar.
Status add_to_groups(QueryTotals& totals, const JsonScalars& scalars, const GroupTotals& part) {
  std::set<ScalarValue> seen;
  for (const std::string_view scalar : scalars) {
    ScalarValue group;
    Status done = read_aggregated_value(scalar, group);
    if (done && seen.insert(group).second) done = totals.add_to_group(group, part);
    if (!done) return done;
  }
  return {};
}

/// How many names lead to the innermost objects that hold the values of both paths.
std::size_t common_object_depth(const JsonPath& a, const JsonPath& b) {
  if (a.empty() || b.empty()) return 0;
  std::size_t depth = std::min({shared_names(a, b), a.size() - 1, b.size() - 1});
  while (depth > 0 && (subscript_of(a[depth]) || subscript_of(b[depth]))) --depth;
  return depth;
}

struct AggregatedPath {
  AggregateKind kind;
  const JsonPath& path;
};

Status add_path(QueryTotals& totals, const JsonTree& document, AggregatedPath wanted,
                const JsonPath& group_by) {
  if (wanted.path.empty()) return {};
  const std::span<const std::string> path = wanted.path, group = group_by;
  const std::size_t depth = common_object_depth(wanted.path, group_by);
  const PathValues holders = values_at(document, JsonTree::root, path.first(depth));
  for (const JsonTree::Node object : holders.objects) {
    const PathValues values = values_at(document, object, path.subspan(depth));
    if (values.scalars.empty()) continue;
    GroupTotals part;
    Status done = add_scalars(part, wanted.kind, values.scalars);
    if (done) done = totals.overall.add(part);
    if (done && !group.empty())
      done = add_to_groups(totals, scalars_at(document, group.subspan(depth), object), part);
    if (!done) return done;
  }
  return {};
}

void append_totals(std::string& out, const Aggregation& wanted, const GroupTotals& totals) {
  out.append(R"("count":)").append(std::to_string(totals.count));
  if (!wanted.sum.empty()) out.append(R"(,"sum":)").append(totals.sum.text());
  if (!wanted.min.empty()) append_scalar_value(out.append(R"(,"min":)"), totals.min);
  if (!wanted.max.empty()) append_scalar_value(out.append(R"(,"max":)"), totals.max);
}

/// False if the object is malformed.
bool read_totals(const JsonTree& tree, JsonTree::Node object, GroupTotals& totals,
                 ScalarValue& group) {
  if (!tree.is_object(object)) return false;
  const auto text_or = [&](std::string_view name, std::string_view absent) {
    const std::optional<JsonTree::Node> member = tree.member(object, name);
    return member ? tree.text(*member) : absent;
  };
  const auto count = parse_integer<std::uint64_t>(text_or("count", "null"));
  std::optional<Decimal> sum = Decimal::parse(text_or("sum", "0"));
  if (!count || !sum) return false;
  totals.count = *count;
  totals.sum = *std::move(sum);
  return read_scalar_value(text_or("min", "null"), totals.min) &&
         read_scalar_value(text_or("max", "null"), totals.max) &&
         read_scalar_value(text_or("value", "null"), group);
}

Error malformed_totals() { return {ErrorCode::corruption, "the totals of a query are malformed"}; }

}  // namespace

Result<QueryTotals> Aggregation::of(const JsonTree& document) const {
  QueryTotals totals;
  Status done;
  if (!group_by.empty()) done = add_to_groups(totals, scalars_at(document, group_by), {1});
  if (done) done = add_path(totals, document, {AggregateKind::sum, sum}, group_by);
  if (done) done = add_path(totals, document, {AggregateKind::min, min}, group_by);
  if (done) done = add_path(totals, document, {AggregateKind::max, max}, group_by);
  if (!done) return done.error();
  totals.overall.count = 1;
  return totals;
}

std::string Aggregation::json(const QueryTotals& totals) const {
  std::string out = "{";
  append_totals(out, *this, totals.overall);
  if (group_by.empty()) return out.append("}");
  out += R"(,"groups":[)";
  for (const auto& [value, group] : totals.groups) {
    if (out.back() != '[') out += ',';
    append_scalar_value(out.append(R"({"value":)"), value);
    append_totals(out.append(","), *this, group);
    out += '}';
  }
  return out.append("]}");
}

std::string Aggregation::encode(const QueryTotals& totals) const {
  return only_counts() ? std::to_string(totals.overall.count) : json(totals);
}

Status add_encoded_totals(QueryTotals& totals, std::string_view text) {
  if (const auto count = parse_integer<std::uint64_t>(text)) {
    totals.overall.count += *count;
    return {};
  }
  JsonTree tree;
  if (!tree.parse_object(text)) return malformed_totals();
  const auto add = [&](JsonTree::Node object) -> Status {
    GroupTotals part;
    ScalarValue group;
    if (!read_totals(tree, object, part, group)) return malformed_totals();
    return object == JsonTree::root ? totals.overall.add(part) : totals.add_to_group(group, part);
  };
  Status done = add(JsonTree::root);
  if (const std::optional<JsonTree::Node> groups = tree.member(JsonTree::root, "groups"))
    tree.for_each_child(*groups, [&](JsonTree::Node each) {
      if (done) done = add(each);
    });
  return done;
}

}  // namespace ouro::kv
