#include "api/keys/txn_json.hpp"

#include "api/http/json_reader.hpp"
#include "api/http/value_meta.hpp"
#include "api/keys/from_json.hpp"
#include "api/strong/conditions.hpp"
#include "api/strong/request_json.hpp"
#include "base/base64.hpp"
#include "base/decimal.hpp"
#include "base/text.hpp"
#include "kv/model/object.hpp"
#include "runtime/header_text.hpp"
#include "strong/model/index/where.hpp"
#include "strong/model/json_edit.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <map>
#include <span>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

using TxnKind = strong::Operation::Kind;
using CompareOn = strong::Compare::Target;

constexpr std::size_t txn_values_max = 51'000;

std::int64_t read_int64(JsonReader& reader, const char* name) {
  constexpr auto largest = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
  const nlohmann::json* const field = reader.find(name);
  if (field != nullptr && field->is_number_integer() &&
      !(field->is_number_unsigned() && field->get<std::uint64_t>() > largest))
    return field->get<std::int64_t>();
  reader.fail(quoted_start(name) + " must be a 64-bit signed integer");
  return 0;
}

/// The field `name`, or the decoded field `encoded`.
std::string read_bytes(JsonReader& reader, const char* name, const char* encoded) {
  if (!reader.has(encoded)) return reader.text(name);
  if (reader.has(name))
    reader.fail("\"" + std::string(name) + "\" and \"" + encoded + "\" exclude each other");
  Result<std::string> bytes = decode_base64(reader.text(encoded), Base64::standard);
  if (bytes) return *std::move(bytes);
  reader.fail("\"" + std::string(encoded) + "\" is not base64: " + bytes.error().message);
  return {};
}

void check_txn_key(JsonReader& reader, std::string_view key) {
  if (key.empty() || key.size() > kv::key_size_max)
    reader.fail("a key must have 1 to " + std::to_string(kv::key_size_max) + " bytes");
}

/// Nothing if the item has none of the members of a range. The empty prefix is the whole bucket.
std::optional<strong::TxnRange> read_txn_range(JsonReader& reader, bool has_key) {
  bool given = false;
  const auto bound = [&](const char* name, const char* encoded) {
    if (!reader.has(name) && !reader.has(encoded)) return std::string();
    given = true;
    return read_bytes(reader, name, encoded);
  };
  strong::TxnRange range{bound("prefix", "prefix_base64"), bound("start", "start_base64"),
                         bound("end", "end_base64")};
  if (!given) return std::nullopt;
  if (has_key) reader.fail(R"("key" excludes "prefix", "start" and "end")");
  return range;
}

/// A prefix that was left empty by mistake must not empty the bucket, so that takes "all".
std::optional<strong::TxnRange> read_deleted_range(JsonReader& reader, bool has_key) {
  std::optional<strong::TxnRange> range = read_txn_range(reader, has_key);
  const bool is_bounded =
      range && !(range->prefix.empty() && range->start.empty() && range->end.empty());
  if (reader.flag("all")) {
    if (has_key || is_bounded) reader.fail(R"("all" excludes "key", "prefix", "start" and "end")");
    return strong::TxnRange();
  }
  if (range && !is_bounded)
    reader.fail(
        R"("prefix", "start" and "end" are all empty: to delete every key, say "all":true)");
  return range;
}

bool fits_in_header(std::string_view text) {
  return std::ranges::none_of(text,
                              [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7f; });
}

std::string read_txn_meta(JsonReader& reader) {
  std::string meta;
  const nlohmann::json items = reader.object("meta");
  for (const auto& item : items.items()) {
    std::string name = item.key();
    for (char& c : name)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    const auto* const text = item.value().get_ptr<const std::string*>();
    if (is_meta_name(encode_meta_name(name)) && text != nullptr && fits_in_header(*text))
      add_meta(meta, name, *text);
    else
      reader.fail("\"meta\" must map valid header names to strings without control characters");
  }
  if (meta.size() > kv::meta_size_max)
    reader.fail("\"meta\" may have at most " + std::to_string(kv::meta_size_max) + " bytes");
  return meta;
}

/// Empty if the item names no field.
std::string read_txn_field(JsonReader& reader) {
  if (!reader.has("field")) return {};
  std::string field = reader.text("field");
  if (const auto names = strong::parse_field_path(field); !names) reader.fail(names.error().detail);
  return field;
}

std::string scalar_as_written(const nlohmann::json& scalar) {
  if (!scalar.is_binary()) return scalar.dump();
  return {scalar.get_binary().begin(), scalar.get_binary().end()};
}

// NOLINTNEXTLINE(misc-no-recursion): the depth is limited to json_nesting_max.
void append_as_written(std::string& out, const nlohmann::json& value) {
  if (value.is_primitive()) {
    out += scalar_as_written(value);
    return;
  }
  out += value.is_object() ? '{' : '[';
  for (auto each = value.begin(); each != value.end(); ++each) {
    if (each != value.begin()) out += ',';
    if (value.is_object()) out.append(nlohmann::json(each.key()).dump()).append(":");
    append_as_written(out, *each);
  }
  out += value.is_object() ? '}' : ']';
}

void read_txn_where(JsonReader& reader, strong::Compare& compare) {
  std::string conditions;
  append_as_written(conditions, reader.object("where"));
  compare.value = SharedBytes(std::move(conditions));
  if (auto failure = strong::check_where(compare)) reader.fail(std::move(failure->detail));
}

/// A number, or a string that holds one, because many JSON libraries can only write doubles.
SharedBytes read_decimal(JsonReader& reader, const char* name) {
  std::string text;
  if (const nlohmann::json* const value = reader.find(name); value && value->is_primitive())
    text = value->is_string() ? value->get<std::string>() : scalar_as_written(*value);
  if (!ouro::Decimal::parse(text))
    reader.fail("\"" + std::string(name) + R"(" must be a number, such as 10.5 or "10.5")");
  return SharedBytes(std::move(text));
}

/// The JSON text of the value that a field is compared with.
std::string read_field_operand(JsonReader& reader) {
  const nlohmann::json* const value = reader.find("value");
  if (value != nullptr && value->is_primitive() && !reader.has("value_base64"))
    return scalar_as_written(*value);
  reader.fail(R"(with "field", "value" must be a string, a number, a boolean or null)");
  return {};
}

/// A member that the operations of transactions share with those of batches. Unlike a batch, a
/// transaction rejects one that has another JSON type or does not apply.
struct TxnMember {
  enum class Type : std::uint8_t { text, value, flag, ttl, amount };

  const char* name;
  Type type;
  std::array<bool, 6> kinds;  ///< In the order of txn_kinds.
};

/// In the order of TxnKind.
constexpr std::array<std::string_view, 6> txn_kinds{"get", "put",    "append",
                                                    "add", "delete", "patch"};
constexpr std::array txn_verbs{KeyVerb::get, KeyVerb::put,    KeyVerb::put,
                               KeyVerb::add, KeyVerb::remove, KeyVerb::patch};

constexpr auto txn_members = [] {
  using enum TxnMember::Type;
  constexpr bool yes = true, no = false;
  return std::to_array<TxnMember>({
      {"key", text, {yes, yes, yes, yes, yes, yes}},
      {"key_base64", text, {yes, yes, yes, yes, yes, yes}},
      {"value", value, {no, yes, yes, no, no, yes}},
      {"value_base64", text, {no, yes, yes, no, no, yes}},
      {"ttl", ttl, {no, yes, yes, yes, no, yes}},
      {"content_type", text, {no, yes, no, no, no, no}},
      {"by", amount, {no, no, no, yes, no, no}},
      {"decimal", flag, {no, no, no, yes, no, no}},
      {"field", text, {no, no, no, yes, no, no}},
      {"renew", flag, {no, no, no, no, no, yes}},
  });
}();

/// Of repeated names, the last one counts.
using TxnMembers = std::map<std::string_view, JsonTree::Node>;

/// What `json` should have been; null if it has the type.
const char* expected_instead(TxnMember::Type type, std::string_view json, bool is_decimal) {
  if (type == TxnMember::Type::text) return json.starts_with('"') ? nullptr : "a string";
  if (type == TxnMember::Type::value)
    return json.find_first_of("\"{[") == 0 ? nullptr : "a string, an object or an array";
  if (type == TxnMember::Type::flag)
    return json == "true" || json == "false" ? nullptr : "true or false";
  std::string buffer;
  const std::string_view plain = json.starts_with('"') ? json_characters(json, buffer) : json;
  if (type == TxnMember::Type::ttl)
    return plain == "keep" || parse_integer<std::uint64_t>(json) ? nullptr
                                                                 : R"(a whole number or "keep")";
  if (!is_decimal) return parse_integer<std::int64_t>(json) ? nullptr : "a 64-bit signed integer";
  return ouro::Decimal::parse(plain) ? nullptr : R"(a number, such as 10.5 or "10.5")";
}

/// Returns the members that are given and have the right type.
std::vector<JsonTree::Node> checked_members(const JsonTree& tree, const TxnMembers& given,
                                            std::size_t kind, JsonReader& reader) {
  const bool is_decimal = given.contains("decimal") && tree.text(given.at("decimal")) == "true";
  std::vector<JsonTree::Node> nodes;
  for (const TxnMember& member : txn_members) {
    if (member.kinds.at(kind)) reader.has(member.name);  // errors then list it as valid
    const auto found = given.find(member.name);
    if (found == given.end()) continue;
    if (const char* const expected =
            expected_instead(member.type, tree.text(found->second), is_decimal))
      reader.fail(quoted_start(member.name) + " must be " + expected);
    else
      nodes.push_back(found->second);
  }
  if (given.contains("key") && given.contains("key_base64"))
    reader.fail(R"("key" and "key_base64" exclude each other)");
  const bool has_value = txn_verbs.at(kind) == KeyVerb::put || txn_verbs.at(kind) == KeyVerb::patch;
  if (has_value && given.contains("value") == given.contains("value_base64"))
    reader.fail(R"(the operation needs either "value" or "value_base64")");
  return nodes;
}

void check_txn_operation(JsonReader& reader, const strong::Operation& operation) {
  constexpr std::uint64_t ttl_max = 999'999'999;
  if (operation.ttl_seconds > ttl_max)
    reader.fail(Problem(400, "bad_ttl", "\"ttl\" is a number of seconds of at most 9 digits"));
  if (!operation.range) check_txn_key(reader, operation.key);
  if (!fits_in_header(operation.content_type))
    reader.fail("\"content_type\" must have no control characters");
  if (!operation.field.empty())
    if (const auto names = strong::parse_field_path(operation.field); !names)
      reader.fail(names.error().detail);
  if (operation.kind == TxnKind::patch)
    if (auto problem = problem_with_patch(operation.value)) reader.fail(*std::move(problem));
}

/// Decodes `members` as a batch does. The result owns its value.
strong::Operation decode_as_batch(const JsonTree& tree, std::span<const JsonTree::Node> members,
                                  KeyVerb verb, JsonReader& reader) {
  KeyBatch batch;
  read_operation(tree, members, verb, batch);
  BatchItem& item = batch.items.front();
  std::optional<Problem>& problem = item.result.problem;
  if (!problem && item.request.stores_value()) problem = decode_write_options(item.request);
  if (problem)
    reader.fail(Problem(400, problem->code == "bad_ttl" ? "bad_ttl" : "bad_body", problem->detail));
  if (!item.request.value.empty())
    item.request.value = SharedBytes(std::string(item.request.value.view()));
  return shard_operation(item.request);
}

Checked<strong::Operation> read_txn_operation(const JsonTree& tree, JsonTree::Node item) {
  std::size_t kind = txn_kinds.size();
  std::string buffer;
  tree.for_each_child(item, [&](JsonTree::Node member) {
    if (tree.name(member, buffer) != "op") return;
    const std::string_view op =
        tree.is_string(member) ? json_characters(tree.text(member), buffer) : "";
    kind = static_cast<std::size_t>(std::ranges::find(txn_kinds, op) - txn_kinds.begin());
  });
  if (kind == txn_kinds.size())
    return Problem(400, "bad_body", "\"op\" must be get, put, append, add, patch or delete");
  TxnMembers shared;
  std::string_view repeated;
  JsonReader reader(tree, item, [&](std::string_view name, JsonTree::Node member) {
    const auto* const row = std::ranges::find_if(
        txn_members, [name](const TxnMember& each) { return name == each.name; });
    if (row == txn_members.end() || !row->kinds.at(kind)) return false;
    const bool is_first = shared.insert_or_assign(row->name, member).second;
    if (!is_first && (name.starts_with("key") || name.starts_with("value"))) repeated = row->name;
    return true;
  });
  reader.has("op");
  if (!repeated.empty()) reader.fail(quoted_start(repeated) + " is given twice");
  strong::Operation operation = decode_as_batch(tree, checked_members(tree, shared, kind, reader),
                                                txn_verbs.at(kind), reader);
  operation.kind = static_cast<TxnKind>(kind);
  if (operation.kind == TxnKind::append) operation.keep_ttl = false;  // it keeps the expiry anyway
  const bool has_key = shared.contains("key") || shared.contains("key_base64");
  if (operation.kind == TxnKind::get) operation.range = read_txn_range(reader, has_key);
  if (operation.kind == TxnKind::remove) operation.range = read_deleted_range(reader, has_key);
  if (operation.range && operation.kind == TxnKind::get)
    operation.keys_only = reader.flag("keys_only");
  if (operation.kind == TxnKind::put) {
    // Sorted by name, unlike in a batch.
    if (reader.has("meta")) operation.meta = read_txn_meta(reader);
    if (reader.has("lease")) operation.lease = revision_or_zero(reader.text("lease"));
  }
  check_txn_operation(reader, operation);
  if (auto problem = reader.problem()) return *std::move(problem);
  return operation;
}

Checked<strong::Compare> read_txn_compare(const JsonTree& tree, JsonTree::Node item) {
  constexpr std::array<std::string_view, 6> operators{"==", "!=", "<", "<=", ">", ">="};
  JsonReader reader(tree, item);
  strong::Compare compare;
  compare.range = read_txn_range(reader, reader.has("key") || reader.has("key_base64"));
  if (!compare.range) {
    compare.key = read_bytes(reader, "key", "key_base64");
    check_txn_key(reader, compare.key);
    compare.field = read_txn_field(reader);
  }
  if (!compare.field.empty() && reader.has("etag"))
    reader.fail(R"(a field has no ETag: compare its "value", "number" or "exists")");
  const bool is_decimal = reader.has("decimal");
  if (is_decimal && reader.has("number"))
    reader.fail(R"("number" and "decimal" exclude each other)");
  constexpr std::array targets{CompareOn::etag,   CompareOn::value, CompareOn::exists,
                               CompareOn::number, CompareOn::count, CompareOn::where};
  const std::array given{reader.has("etag"),   reader.has("value") || reader.has("value_base64"),
                         reader.has("exists"), reader.has("number") || is_decimal,
                         reader.has("count"),  reader.has("where")};
  if (std::ranges::count(given, true) == 1)
    compare.target =
        targets.at(static_cast<std::size_t>(std::ranges::find(given, true) - given.begin()));
  else if (compare.range)
    reader.fail(R"(a compare of a range needs exactly one of "etag", "exists" and "count")");
  else
    reader.fail(R"(a compare needs exactly one of "etag", "value", "exists", "number", )"
                R"("decimal" and "where")");
  if (compare.target == CompareOn::etag) compare.etag = revision_or_zero(reader.text("etag"));
  if (compare.target == CompareOn::value)
    compare.value = SharedBytes(compare.field.empty() ? read_bytes(reader, "value", "value_base64")
                                                      : read_field_operand(reader));
  if (compare.target == CompareOn::exists) compare.exists = reader.flag("exists");
  if (is_decimal)
    compare.value = read_decimal(reader, "decimal");
  else if (compare.target == CompareOn::number)
    compare.number = read_int64(reader, "number");
  if (compare.target == CompareOn::count) compare.number = read_int64(reader, "count");
  if (compare.target == CompareOn::where) read_txn_where(reader, compare);
  const auto op = std::ranges::find(operators, reader.has("op") ? reader.text("op") : "==");
  const std::ptrdiff_t allowed =
      compare.target == CompareOn::number || compare.target == CompareOn::count ? 6 : 2;
  if (op - operators.begin() < allowed)
    compare.op = static_cast<strong::Compare::Op>(op - operators.begin());
  else
    reader.fail(
        "\"op\" must be == or !=; with \"number\" or \"count\" it may also be <, <=, > or >=");
  if (auto problem = reader.problem()) return *std::move(problem);
  return compare;
}

template <class Item>
std::vector<Item> read_txn_list(JsonReader& reader, const JsonTree& tree, JsonTree::Node list,
                                Checked<Item> (*read_item)(const JsonTree&, JsonTree::Node)) {
  const std::string name = tree.name(list);
  if (!tree.is_array(list)) reader.fail(quoted_start(name) + " must be a list of objects");
  std::vector<JsonTree::Node> objects;
  tree.for_each_child(list, [&objects](JsonTree::Node each) { objects.push_back(each); });
  std::vector<Item> items;
  if (objects.size() > strong::txn_items_max) {
    reader.fail(Problem(413, "txn_too_large",
                        quoted_start(name) + " has " + std::to_string(objects.size()) +
                            " items: at most " + std::to_string(strong::txn_items_max) +
                            " are allowed"));
    return items;
  }
  items.reserve(objects.size());
  for (const JsonTree::Node object : objects) {
    Checked<Item> item = Problem(400, "bad_body", "an item must be an object");
    if (tree.is_object(object)) item = read_item(tree, object);
    if (!item) {
      Problem problem = item.error();
      problem.detail.insert(0, name + "[" + std::to_string(items.size()) + "]: ");
      reader.fail(std::move(problem));
      break;
    }
    items.push_back(*std::move(item));
  }
  return items;
}

}  // namespace

strong::Operation shard_operation(const KeyRequest& request) {
  using Kind = strong::Operation::Kind;
  constexpr std::array kinds{Kind::get, Kind::put, Kind::remove, Kind::patch, Kind::add};
  strong::Operation operation{kinds.at(static_cast<std::size_t>(request.verb)), request.name.key};
  if (!request.stores_value()) return operation;
  operation.value = request.value;
  operation.content_type = request.stored_content_type();
  operation.meta = request.fields.meta;
  operation.ttl_seconds = request.ttl_seconds;
  operation.keep_ttl = request.verb == KeyVerb::put && request.keeps_ttl();
  operation.renew = request.renew;
  operation.by = request.by;
  if (request.fields.lease.data() != nullptr)
    operation.lease = revision_or_zero(request.fields.lease);
  if (const std::string* const field = request.parameter("field")) operation.field = *field;
  return operation;
}

Checked<strong::Txn> parse_txn(std::string_view body) {
  JsonTree tree;
  if (auto problem = parse_json_body(tree, body, {txn_values_max, 413, "txn_too_large"}))
    return *std::move(problem);
  static constexpr std::array list_names{"compare", "then", "else"};
  TxnMembers lists;
  JsonReader reader(tree, JsonTree::root, [&lists](std::string_view name, JsonTree::Node member) {
    const auto* const known = std::find(list_names.begin(), list_names.end(), name);
    if (known != list_names.end()) lists[*known] = member;
    return known != list_names.end();
  });
  for (const char* const name : list_names) reader.has(name);
  strong::Txn txn;
  if (reader.has("fence")) {
    JsonReader fence(reader.object("fence"));
    txn.fence = strong::Fence{fence.text("lock"), revision_or_zero(fence.text("token"))};
    if (auto problem = fence.problem()) reader.fail("fence: " + problem->detail);
  }
  if (lists.contains("compare"))
    txn.compare = read_txn_list(reader, tree, lists.at("compare"), read_txn_compare);
  if (lists.contains("then"))
    txn.then = read_txn_list(reader, tree, lists.at("then"), read_txn_operation);
  if (lists.contains("else"))
    txn.otherwise = read_txn_list(reader, tree, lists.at("else"), read_txn_operation);
  if (auto problem = reader.problem()) return *std::move(problem);
  if (txn.compare.empty() && txn.then.empty() && txn.otherwise.empty())
    return Problem(400, "bad_body",
                   R"(a transaction must name a key in "compare", "then" or "else")");
  return txn;
}

}  // namespace ouro::api
