#include "client/sdk/json_codec.hpp"

#include "base/base64.hpp"
#include "base/json_numbers.hpp"
#include "base/text.hpp"
#include "client/sdk/expiry.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <stdexcept>
#include <utility>

namespace ouro::sdk {
namespace {

using Json = nlohmann::json;

/// Runs `read` on the parsed body. The JSON library reports a wrong shape by throwing.
template <class T, class Read>
Outcome<T> decode(std::string_view body, const Read& read) {
  try {
    return read(Json::parse(body));
  } catch (const std::exception& error) {
    return Failure{Failure::Kind::not_applied, "bad_response",
                   std::string("cannot decode the response: ") + error.what()};
  }
}

Outcome<std::string> encode(const Json& document) {
  try {
    return document.dump();
  } catch (const Json::exception&) {
    return invalid_call(
        "a bucket name, content type, metadata, patch or option is not valid UTF-8");
  }
}

const Json::array_t& array_of(const Json& object, const char* field) {
  return object.at(field).get_ref<const Json::array_t&>();
}

std::string text_of(const Json& object, const std::string& field) {
  const auto found = object.find(field);
  return found == object.end() || found->is_null() ? std::string() : found->get<std::string>();
}

/// The bytes in FIELD_base64 or FIELD.
std::string bytes_of(const Json& object, const std::string& field) {
  const std::string encoded = text_of(object, field + "_base64");
  if (encoded.empty()) return text_of(object, field);
  Result<std::string> bytes = decode_base64(encoded, Base64::standard);
  if (!bytes) throw std::invalid_argument(bytes.error().message);
  return *std::move(bytes);
}

Value read_value(const Json& object) {
  const auto expires = parse_expiry(text_of(object, "expires"));
  if (!expires) throw std::invalid_argument(expires.error().message);
  return {bytes_of(object, "value"), bytes_of(object, "content_type"), text_of(object, "etag"),
          object.value("meta", Metadata()), *expires};
}

Item read_item(const Json& object) {
  Item item{bytes_of(object, "key"), read_value(object)};
  item.size = object.value("size", std::uint64_t{item.value.data.size()});
  item.siblings = object.value("siblings", std::uint64_t{1});
  return item;
}

IndexStatus read_index(const Json& object) {
  using Texts = std::vector<std::string>;
  IndexStatus status{{text_of(object, "name"), object.at("fields").get<Texts>(),
                      text_of(object, "delimiter"), object.value("ignore_case", Texts())},
                     text_of(object, "state") == "ready",
                     object.at("percent").get<unsigned>(),
                     object.at("waiting_for").get<Texts>()};
  if (object.contains("oversized")) status.oversized = object.at("oversized").get<Texts>();
  return status;
}

/// `scalar` is a part of `page.json`.
ScalarValue read_scalar(const Json& scalar, const ExtractedNumbers& page) {
  if (scalar.is_null()) return {};
  if (scalar.is_boolean()) return scalar.get<bool>();
  if (scalar.is_string()) return scalar.get<std::string>();
  return Decimal::parse(page.numbers.at(scalar.get<std::size_t>())).value_or(Decimal());
}

GroupTotals read_group_totals(const Json& object, const ExtractedNumbers& page) {
  const auto count =
      parse_integer<std::uint64_t>(page.numbers.at(object.at("count").get<std::size_t>()));
  if (!count) throw std::invalid_argument("count is not a natural number");
  GroupTotals totals{*count,
                     {},
                     read_scalar(object.value("min", Json()), page),
                     read_scalar(object.value("max", Json()), page)};
  if (object.contains("sum")) totals.sum = std::get<Decimal>(read_scalar(object.at("sum"), page));
  return totals;
}

std::string scalar_json(const ScalarValue& value) {
  if (const auto* const number = std::get_if<Decimal>(&value)) return number->text();
  if (const auto* const text = std::get_if<std::string>(&value)) return Json(*text).dump();
  if (const auto* const flag = std::get_if<bool>(&value)) return Json(*flag).dump();
  return "null";
}

Totals totals_as_text(const GroupTotals& totals) {
  return {totals.count, totals.sum.text(), scalar_json(totals.min), scalar_json(totals.max)};
}

/// Moves the documents out of a page of matches, and leaves empty objects. The JSON library would
/// round their numbers. They are the only objects inside its items.
std::vector<std::string> cut_documents(std::string_view page, std::string& rest) {
  constexpr std::size_t item_depth = 3;
  std::vector<std::string> documents;
  std::size_t depth = 0;
  bool in_string = false, is_escaped = false;
  for (const char c : page) {
    const bool opens = !in_string && (c == '{' || c == '[');
    if (opens && ++depth == item_depth + 1) {
      documents.emplace_back();
      rest += "{}";
    }
    (depth > item_depth ? documents.back() : rest) += c;
    if (!in_string && depth > 0 && (c == '}' || c == ']')) --depth;
    if (c == '"' && !is_escaped) in_string = !in_string;
    is_escaped = in_string && c == '\\' && !is_escaped;
  }
  return documents;
}

Entry read_siblings(const Json& object) {
  Entry entry{{}, text_of(object, "context")};
  for (const Json& value : array_of(object, "values")) entry.values.push_back(read_value(value));
  return entry;
}

Event read_event(const Json& object) {
  Event event{text_of(object, "event") == "delete" ? Event::Kind::remove : Event::Kind::put,
              bytes_of(object, "key"), text_of(object, "etag"), text_of(object, "context")};
  if (object.contains("values"))
    event.values = read_siblings(object).values;
  else if (object.contains("value") || object.contains("value_base64"))
    event.values.push_back(read_value(object));
  if (object.contains("member")) event.member = text_of(object, "member");
  return event;
}

ErrorDocument read_error(const Json& object) {
  return {object.at("status").get<unsigned>(),
          object.at("code").get<std::string>(),
          text_of(object, "detail"),
          object.at("retryable").get<bool>(),
          object.at("indeterminate").get<bool>(),
          object.value("birth", std::uint64_t{0})};
}

OperationResult read_result(const Json& object) {
  OperationResult result{
      object.at("status").get<unsigned>(), {}, text_of(object, "etag"), text_of(object, "context")};
  if (object.contains("count")) {
    result.count = object.at("count").get<std::uint64_t>();
    if (object.contains("items"))
      for (const Json& item : array_of(object, "items")) result.items.push_back(read_item(item));
    return result;
  }
  result.may_return = text_of(object, "may_return") == "true";
  if (result.status == 200) result.values.push_back(read_value(object));
  if (result.status == 300) result.values = read_siblings(object).values;
  return result;
}

/// An object that names the range, if there is one, and the key. The server rejects both together.
Json subject_json(const std::string& key, const std::optional<KeyRange>& range) {
  Json object;
  if (!range || !key.empty()) object["key_base64"] = encode_base64(key, Base64::standard);
  if (!range) return object;
  object["prefix_base64"] = encode_base64(range->prefix, Base64::standard);
  object["start_base64"] = encode_base64(range->start, Base64::standard);
  object["end_base64"] = encode_base64(range->end, Base64::standard);
  return object;
}

Json operation_json(const Operation& operation) {
  using Kind = Operation::Kind;
  constexpr std::array verbs{"get", "put", "delete", "add", "append", "patch"};
  Json object = subject_json(operation.key, operation.range);
  const auto set = [&object](const char* field, const std::string& text) {
    if (!text.empty()) object[field] = text;
  };
  object["op"] = verbs.at(static_cast<std::size_t>(operation.kind));
  if (operation.keys_only) object["keys_only"] = true;
  if (operation.kind == Kind::put || operation.kind == Kind::append)
    object["value_base64"] = encode_base64(operation.value, Base64::standard);
  if (operation.kind == Kind::patch) object["value"] = operation.value;
  if (operation.kind == Kind::add) object["by"] = operation.amount;
  if (operation.decimal) {
    object["by"] = *operation.decimal;
    object["decimal"] = true;
  }
  if (operation.field) object["field"] = *operation.field;
  // Options that the route cannot obey are sent too, so that it rejects them.
  const WriteOptions& options = operation.options;
  set("content_type", options.content_type);
  set("context", options.context);
  set("consistency", options.consistency);
  set("durability", options.durability);
  set("if_match", options.if_match);
  set("lease", options.lease);
  set("idempotency_key", options.idempotency_key);
  if (options.if_absent) object["if_absent"] = true;
  if (options.ttl) object["ttl"] = options.ttl->count();
  if (options.keep_ttl) object["ttl"] = "keep";
  if (options.renew) object["renew"] = true;
  if (!options.meta.empty()) object["meta"] = options.meta;
  return object;
}

Json compare_json(const Compare& compare) {
  Json object = subject_json(compare.key, compare.range);
  object["op"] = compare.op;
  const auto* const text = std::get_if<std::string>(&compare.operand);
  if (compare.field) object["field"] = *compare.field;
  if (text != nullptr && compare.target == "value" && !compare.field)
    object["value_base64"] = encode_base64(*text, Base64::standard);
  else
    std::visit([&](const auto& operand) { object[compare.target] = operand; }, compare.operand);
  return object;
}

std::string next_cursor(const Json& page) {
  return page.at("more").get<bool>() ? page.at("cursor").get<std::string>() : std::string();
}

}  // namespace

Outcome<std::string> encode_string(const std::string& text) { return encode(Json(text)); }

Outcome<std::string> encode_properties(const BucketProperties& properties) {
  Json object = Json::object();
  for (const auto& property : properties)
    std::visit([&](const auto& value) { object[property.first] = value; }, property.second);
  return encode(object);
}

Outcome<std::string> encode_batch_operation(const std::string& bucket, const Operation& operation) {
  if (const Outcome<void> valid = check_ttl(operation.options); !valid) return valid.error();
  Json object = operation_json(operation);
  object["bucket"] = bucket;
  return encode(object);
}

Outcome<std::string> encode_transaction(const Transaction& transaction, const std::string& lock,
                                        const std::string& token) {
  Json object = Json::object();
  for (const Compare& each : transaction.compare) object["compare"].push_back(compare_json(each));
  for (const auto& [field, branch] :
       {std::pair("then", &transaction.then), std::pair("else", &transaction.otherwise)}) {
    for (const Operation& each : *branch) {
      if (const Outcome<void> valid = check_ttl(each.options); !valid) return valid.error();
      object[field].push_back(operation_json(each));
    }
  }
  if (!lock.empty()) {
    object["fence"]["lock"] = lock;
    object["fence"]["token"] = token;
  }
  return encode(object);
}

ErrorDocument decode_error(unsigned status, std::string_view body) {
  Outcome<ErrorDocument> document = decode<ErrorDocument>(body, read_error);
  return document ? *std::move(document) : ErrorDocument{status};
}

Outcome<Topology> decode_topology(std::string_view body) {
  return decode<Topology>(body, [](const Json& object) {
    Topology topology{text_of(object, "cluster")};
    for (const Json& node : array_of(object, "nodes"))
      if (const auto parsed = client::parse_endpoints(text_of(node, "http")))
        topology.members.push_back({parsed->front(), text_of(node, "name"),
                                    node.value("region", "default"), node.value("reachable", true),
                                    node.value("arcs", 0) > 0});
    return topology;
  });
}

Outcome<RoutingTable> decode_routing_table(std::string_view body) {
  return decode<RoutingTable>(body, [](const Json& object) {
    const auto seed = parse_integer<std::uint64_t>(text_of(object, "seed"), 16);
    RoutingTable table{object.at("epoch").get<std::uint64_t>(), seed.value_or(0),
                       text_of(object, "placement"), text_of(object, "reads") == "any"};
    object.at("nodes").get_to(table.nodes);
    object.at("ranges").get_to(table.ranges);
    bool valid = seed && std::has_single_bit(table.ranges.size());
    for (const std::vector<std::size_t>& range : table.ranges)
      for (const std::size_t node : range) valid = valid && node < table.nodes.size();
    if (!valid) throw std::invalid_argument("the routing table is malformed");
    return table;
  });
}

Outcome<BucketState> decode_bucket(std::string_view body) {
  return decode<BucketState>(body, [](const Json& object) {
    BucketState state{object.at("configured").get<bool>()};
    for (const auto& [field, value] : object.get_ref<const Json::object_t&>()) {
      if (value.is_boolean()) state.properties[field] = value.get<bool>();
      if (value.is_number_integer()) state.properties[field] = value.get<std::int64_t>();
      if (value.is_string()) state.properties[field] = value.get<std::string>();
    }
    return state;
  });
}

Outcome<Entry> decode_siblings(std::string_view body) { return decode<Entry>(body, read_siblings); }

Outcome<ScanPage> decode_scan_page(std::string_view body) {
  return decode<ScanPage>(body, [](const Json& object) {
    ScanPage page{{}, next_cursor(object), text_of(object, "since")};
    for (const Json& item : array_of(object, "items")) page.items.push_back(read_item(item));
    return page;
  });
}

Outcome<std::string> encode_index(const Index& index) {
  Json document{{"fields", index.fields}};
  if (!index.delimiter.empty()) document["delimiter"] = index.delimiter;
  if (!index.ignore_case.empty()) document["ignore_case"] = index.ignore_case;
  return encode(document);
}

Outcome<std::string> encode_query(const QueryOptions& options, const AggregateOptions* totals) {
  // It is spliced into the body, where more than one value would add members.
  if (!options.where.empty() && !Json::accept(extract_numbers(options.where).json))
    return invalid_call("the query's `where` is not valid JSON");
  Json document{{"reverse", options.reverse}};
  if (totals != nullptr) {
    document["count"] = true;
    if (!totals->sum.empty()) document["sum"] = totals->sum;
    if (!totals->min.empty()) document["min"] = totals->min;
    if (!totals->max.empty()) document["max"] = totals->max;
    if (!totals->group_by.empty()) document["group_by"] = totals->group_by;
  } else {
    document["limit"] =
        std::min<std::uint64_t>(options.limit.value_or(options.page_size), options.page_size);
    if (options.fields) document["fields"] = *options.fields;
  }
  if (!options.prefix.empty()) document["prefix"] = options.prefix;
  if (!options.cursor.empty()) document["cursor"] = options.cursor;
  Outcome<std::string> text = encode(document);
  if (text && !options.where.empty())
    text->insert(text->size() - 1, R"(,"where":)" + options.where);
  return text;
}

Outcome<QueryPage> decode_query_page(std::string_view body) {
  std::string rest;
  std::vector<std::string> documents = cut_documents(body, rest);
  return decode<QueryPage>(rest, [&documents](const Json& object) {
    QueryPage page;
    page.cursor = next_cursor(object);
    for (const Json& item : array_of(object, "items"))
      page.matches.push_back({bytes_of(item, "key"), text_of(item, "etag"),
                              std::move(documents.at(page.matches.size())),
                              item.value("siblings", std::uint64_t{1})});
    return page;
  });
}

Outcome<QueryPage> decode_totals_page(std::string_view body) {
  const ExtractedNumbers exact = extract_numbers(body);
  return decode<QueryPage>(exact.json, [&exact](const Json& object) {
    QueryPage page;
    page.cursor = next_cursor(object);
    page.totals.overall = read_group_totals(object, exact);
    for (const Json& group : object.value("groups", Json::array()))
      page.totals.groups[read_scalar(group.at("value"), exact)] = read_group_totals(group, exact);
    return page;
  });
}

Aggregate encode_aggregate(const QueryTotals& totals) {
  Aggregate result{totals_as_text(totals.overall)};
  for (const auto& [value, group] : totals.groups)
    result.groups.push_back({totals_as_text(group), scalar_json(value)});
  return result;
}

Outcome<IndexStatus> decode_index(std::string_view body) {
  return decode<IndexStatus>(body, read_index);
}

Outcome<std::vector<IndexStatus>> decode_indexes(std::string_view body) {
  return decode<std::vector<IndexStatus>>(body, [](const Json& object) {
    std::vector<IndexStatus> indexes;
    for (const Json& index : array_of(object, "indexes")) indexes.push_back(read_index(index));
    return indexes;
  });
}

Outcome<MembersPage> decode_members_page(std::string_view body) {
  return decode<MembersPage>(body, [](const Json& object) {
    MembersPage page{{}, next_cursor(object)};
    for (const Json& member : array_of(object, "members"))
      page.members.push_back(member.get<std::string>());
    return page;
  });
}

Outcome<WatchPage> decode_watch_page(std::string_view body) {
  return decode<WatchPage>(body, [](const Json& object) {
    WatchPage page{{}, object.at("cursor").get<std::string>(), text_of(object, "ended")};
    for (const Json& event : array_of(object, "events")) page.events.push_back(read_event(event));
    if (object.value("resync", false)) page.events.push_back({Event::Kind::resync});
    return page;
  });
}

Outcome<std::vector<BatchItemResult>> decode_batch_results(std::string_view body) {
  return decode<std::vector<BatchItemResult>>(body, [](const Json& object) {
    std::vector<BatchItemResult> items;
    for (const Json& each : array_of(object, "results")) {
      BatchItemResult& item = items.emplace_back(BatchItemResult{read_result(each)});
      if (item.result.status > 300 && text_of(each, "code") != "not_found")
        item.error = read_error(each);
    }
    return items;
  });
}

Outcome<TransactionResult> decode_transaction_result(std::string_view body) {
  return decode<TransactionResult>(body, [](const Json& object) {
    TransactionResult result{object.at("succeeded").get<bool>()};
    for (const Json& each : array_of(object, "compared"))
      result.compared.push_back(each.get<bool>());
    for (const Json& each : array_of(object, "results"))
      result.results.push_back(read_result(each));
    return result;
  });
}

Outcome<std::string> decode_id(std::string_view body, const char* field) {
  const Json object = Json::parse(body, nullptr, false);
  if (const auto found = object.find(field); found != object.end() && found->is_string()) {
    std::string id = found->get<std::string>();
    if (!id.empty() && is_lower_hex(id)) return id;
  }
  return Failure{Failure::Kind::not_applied, "bad_response",
                 std::string("the response has no valid field \"") + field + "\""};
}

}  // namespace ouro::sdk
