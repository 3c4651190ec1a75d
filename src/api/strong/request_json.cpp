#include "api/strong/request_json.hpp"

#include "api/http/json_reader.hpp"
#include "api/http/value_meta.hpp"
#include "api/strong/conditions.hpp"
#include "base/base64.hpp"
#include "base/decimal.hpp"
#include "kv/model/object.hpp"
#include "runtime/header_text.hpp"
#include "strong/model/index/where.hpp"
#include "strong/model/json_edit.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace ouro::api {
namespace {

using TxnKind = strong::Operation::Kind;
using CompareOn = strong::Compare::Target;

constexpr std::size_t txn_values_max = 51'000;

std::optional<std::int64_t> int64_field(const nlohmann::json& object, const char* name) {
  const auto field = object.find(name);
  if (field == object.end() || !field->is_number_integer()) return std::nullopt;
  constexpr auto largest = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
  if (field->is_number_unsigned() && field->get<std::uint64_t>() > largest) return std::nullopt;
  return field->get<std::int64_t>();
}

std::int64_t require_int64(JsonReader& reader, const char* name,
                           std::optional<std::int64_t> value) {
  if (!reader.has(name) || !value)
    reader.fail("\"" + std::string(name) + "\" must be a 64-bit signed integer");
  return value.value_or(0);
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

std::string read_txn_key(JsonReader& reader) {
  std::string key = read_bytes(reader, "key", "key_base64");
  if (key.empty() || key.size() > kv::key_size_max)
    reader.fail("a key must have 1 to " + std::to_string(kv::key_size_max) + " bytes");
  return key;
}

/// Nothing if the item has none of the members of a range. The empty prefix is the whole bucket.
std::optional<strong::TxnRange> read_txn_range(JsonReader& reader) {
  bool given = false;
  const auto bound = [&](const char* name, const char* encoded) {
    if (!reader.has(name) && !reader.has(encoded)) return std::string();
    given = true;
    return read_bytes(reader, name, encoded);
  };
  strong::TxnRange range{bound("prefix", "prefix_base64"), bound("start", "start_base64"),
                         bound("end", "end_base64")};
  if (!given) return std::nullopt;
  if (reader.has("key") || reader.has("key_base64"))
    reader.fail(R"("key" excludes "prefix", "start" and "end")");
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

void read_txn_ttl(JsonReader& reader, strong::Operation& operation) {
  constexpr std::uint64_t ttl_max = 999'999'999;  // as for Ouro-TTL
  if (!reader.has("ttl")) return;
  // An add and an append keep the expiry anyway.
  if (reader.is_text("ttl", "keep"))
    operation.keep_ttl = operation.kind == TxnKind::put;
  else
    operation.ttl_seconds = reader.number("ttl");
  if (operation.ttl_seconds > ttl_max)
    reader.fail(Problem(400, "bad_ttl", "\"ttl\" is a number of seconds of at most 9 digits"));
}

void read_put_options(JsonReader& reader, strong::Operation& put) {
  if (reader.has("content_type")) {
    std::string type = reader.text("content_type");
    if (type.size() > kv::content_type_size_max || !fits_in_header(type))
      reader.fail("\"content_type\" may have at most " + std::to_string(kv::content_type_size_max) +
                  " bytes, and no control characters");
    if (!type.empty()) put.content_type = std::move(type);
  }
  if (reader.has("meta")) put.meta = read_txn_meta(reader);
  if (reader.has("lease")) put.lease = revision_or_zero(reader.text("lease"));
}

/// Empty if the item names no field.
std::string read_txn_field(JsonReader& reader) {
  if (!reader.has("field")) return {};
  std::string field = reader.text("field");
  if (const auto names = strong::parse_field_path(field); !names) reader.fail(names.error().detail);
  return field;
}

void read_txn_patch(JsonReader& reader, strong::Operation& patch) {
  if (const nlohmann::json* const value = reader.find("value"); value && !value->is_string())
    reader.fail(R"("value" must be a string that holds the JSON text of the patch)");
  patch.value = SharedBytes(read_bytes(reader, "value", "value_base64"));
  patch.content_type = "application/json";
  patch.renew = reader.flag("renew");
  if (patch.renew && reader.is_text("ttl", "keep"))
    reader.fail(Problem(400, "bad_ttl", R"("renew" sets a new TTL, so "ttl" cannot be keep)"));
  if (auto problem = problem_with_patch(patch.value.view())) reader.fail(*std::move(problem));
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

Checked<strong::Operation> read_txn_operation(nlohmann::json item) {
  constexpr std::array<std::string_view, 6> kinds{"get", "put", "append", "add", "delete", "patch"};
  const std::optional<std::int64_t> by = int64_field(item, "by");
  JsonReader reader(std::move(item));
  strong::Operation operation;
  const auto kind = std::ranges::find(kinds, reader.text("op"));
  if (kind == kinds.end())
    reader.fail("\"op\" must be get, put, append, add, patch or delete");
  else
    operation.kind = static_cast<TxnKind>(kind - kinds.begin());
  if (operation.kind == TxnKind::get || operation.kind == TxnKind::remove)
    operation.range = read_txn_range(reader);
  else
    read_txn_ttl(reader, operation);
  if (!operation.range) operation.key = read_txn_key(reader);
  if (operation.range && operation.kind == TxnKind::get)
    operation.keys_only = reader.flag("keys_only");
  if (operation.kind == TxnKind::put || operation.kind == TxnKind::append) {
    operation.value = SharedBytes(read_bytes(reader, "value", "value_base64"));
    operation.content_type = "application/octet-stream";
  }
  if (operation.kind == TxnKind::put) read_put_options(reader, operation);
  if (operation.kind == TxnKind::add) {
    if (reader.flag("decimal"))
      operation.value = read_decimal(reader, "by");
    else
      operation.by = require_int64(reader, "by", by);
    operation.field = read_txn_field(reader);
    operation.content_type = operation.field.empty() ? "text/plain" : "application/json";
  }
  if (operation.kind == TxnKind::patch) read_txn_patch(reader, operation);
  if (auto problem = reader.problem()) return *std::move(problem);
  return operation;
}

Checked<strong::Compare> read_txn_compare(nlohmann::json item) {
  constexpr std::array<std::string_view, 6> operators{"==", "!=", "<", "<=", ">", ">="};
  const std::optional<std::int64_t> number = int64_field(item, "number");
  const std::optional<std::int64_t> count = int64_field(item, "count");
  JsonReader reader(std::move(item));
  strong::Compare compare;
  compare.range = read_txn_range(reader);
  if (!compare.range) compare.key = read_txn_key(reader);
  if (!compare.range) compare.field = read_txn_field(reader);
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
    compare.number = require_int64(reader, "number", number);
  if (compare.target == CompareOn::count) compare.number = require_int64(reader, "count", count);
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
std::vector<Item> read_txn_list(JsonReader& reader, const char* name,
                                Checked<Item> (*read_item)(nlohmann::json)) {
  std::vector<nlohmann::json> objects = reader.objects(name);
  std::vector<Item> items;
  if (objects.size() > strong::txn_items_max) {
    reader.fail(Problem(413, "txn_too_large",
                        "\"" + std::string(name) + "\" has " + std::to_string(objects.size()) +
                            " items: at most " + std::to_string(strong::txn_items_max) +
                            " are allowed"));
    return items;
  }
  items.reserve(objects.size());
  for (nlohmann::json& object : objects) {
    Checked<Item> item = Problem(400, "bad_body", "an item must be an object");
    if (object.is_object()) item = read_item(std::move(object));
    if (!item) {
      Problem problem = item.error();
      problem.detail.insert(0, std::string(name) + "[" + std::to_string(items.size()) + "]: ");
      reader.fail(std::move(problem));
      break;
    }
    items.push_back(*std::move(item));
  }
  return items;
}

}  // namespace

std::optional<Problem> problem_with_patch(std::string_view patch) {
  if (patch.size() > strong::strong_value_size_max)
    return Problem(413, "value_too_large",
                   "the patch has " + std::to_string(patch.size()) + " bytes; the limit is " +
                       std::to_string(strong::strong_value_size_max));
  if (auto failure = strong::check_merge_patch(patch))
    return Problem(400, "bad_body", std::move(failure->detail));
  return std::nullopt;
}

Checked<strong::Txn> parse_txn(std::string_view body) {
  JsonReader reader(body, JsonLimits{txn_values_max, 413, "txn_too_large", true});
  strong::Txn txn;
  if (reader.has("fence")) {
    JsonReader fence(reader.object("fence"));
    txn.fence = strong::Fence{fence.text("lock"), revision_or_zero(fence.text("token"))};
    if (auto problem = fence.problem()) reader.fail("fence: " + problem->detail);
  }
  txn.compare = read_txn_list(reader, "compare", read_txn_compare);
  txn.then = read_txn_list(reader, "then", read_txn_operation);
  txn.otherwise = read_txn_list(reader, "else", read_txn_operation);
  if (auto problem = reader.problem()) return *std::move(problem);
  if (txn.compare.empty() && txn.then.empty() && txn.otherwise.empty())
    return Problem(400, "bad_body",
                   R"(a transaction must name a key in "compare", "then" or "else")");
  return txn;
}

Checked<std::uint64_t> parse_lease_ttl(std::string_view body) {
  JsonReader reader(body);
  const nlohmann::json* const given = reader.find("ttl");
  if (given == nullptr || !given->is_number()) reader.fail("\"ttl\" must be a number of seconds");
  if (auto problem = reader.problem()) return *std::move(problem);
  const std::uint64_t ttl = given->is_number_unsigned() ? given->get<std::uint64_t>() : 0;
  if (ttl < 1 || ttl > strong::lease_ttl_seconds_max)
    return Problem(400, "bad_ttl",
                   "the ttl of a lease must be a whole number of seconds from 1 to " +
                       std::to_string(strong::lease_ttl_seconds_max));
  return ttl;
}

Checked<strong::Acquire> parse_acquire(std::string_view body) {
  JsonReader reader(body);
  strong::Acquire acquire;
  acquire.lease = revision_or_zero(reader.text("lease"));
  const std::uint64_t wait = reader.has("wait") ? reader.number("wait") : 0;
  if (wait > strong::lock_wait_seconds_max)
    reader.fail("\"wait\" must be from 0 to " + std::to_string(strong::lock_wait_seconds_max) +
                " seconds");
  if (auto problem = reader.problem()) return *std::move(problem);
  acquire.wait = std::chrono::seconds(wait);
  return acquire;
}

Checked<bool> parse_accept_data_loss(std::string_view body) {
  JsonReader reader(body.empty() ? "{}" : body);
  const bool accepted = reader.flag("accept_data_loss");
  if (auto problem = reader.problem()) return *std::move(problem);
  return accepted;
}

}  // namespace ouro::api
