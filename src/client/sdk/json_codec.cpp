#include "client/sdk/json_codec.hpp"

#include "base/base64.hpp"
#include "base/text.hpp"
#include "client/sdk/expiry.hpp"
#include "client/sdk/json_fields.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <stdexcept>
#include <utility>

namespace ouro::sdk {
namespace {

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

Entry read_siblings(const Json& object) {
  Entry entry{{}, text_of(object, "context")};
  for (const Json& value : array_of(object, "values")) entry.values.push_back(read_value(value));
  return entry;
}

std::optional<CommitTime> read_time(const Json& object, const char* field) {
  const auto time = parse_commit_time(text_of(object, field));
  if (!time) throw std::invalid_argument(time.error().message);
  return *time;
}

HistoryExtent read_extent(const Json& object) {
  return {read_time(object, "oldest"), object.at("bytes").get<std::uint64_t>(),
          object.at("short").get<bool>()};
}

Event::Kind event_kind(const std::string& name) {
  if (name == "listed") return Event::Kind::listed;
  if (name == "resolved") return Event::Kind::resolved;
  return name == "delete" ? Event::Kind::remove : Event::Kind::put;
}

Event read_event(const Json& object) {
  Event event{event_kind(text_of(object, "event")), bytes_of(object, "key"),
              text_of(object, "etag"), text_of(object, "context")};
  if (object.contains("values"))
    event.values = read_siblings(object).values;
  else if (object.contains("value") || object.contains("value_base64"))
    event.values.push_back(read_value(object));
  if (object.contains("member")) event.member = text_of(object, "member");
  if (const auto expires = read_time(object, "expires"))
    event.expires = std::chrono::floor<Expiry::duration>(*expires);
  event.time = read_time(object, "time");
  event.txn = text_of(object, "txn");
  event.cause = text_of(object, "cause");
  if (object.contains("old")) event.old = read_value(object.at("old"));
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

/// The code is the name of the exception, without its namespace.
ErrorDocument read_dynamodb_error(unsigned status, const Json& object) {
  const std::string type = text_of(object, "__type");
  const std::string code = type.substr(type.rfind('#') + 1);
  return {.status = status,
          .code = code,
          .detail = text_of(object, "message"),
          .retryable = status == 503 || code == "ThrottlingException",
          .indeterminate = status >= 500 && status != 503 && status != 507};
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
  if (operation.all) object["all"] = true;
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

Outcome<std::string> encode_compare(const Compare& compare) {
  Json object = subject_json(compare.key, compare.range);
  object["op"] = compare.op;
  const auto* const text = std::get_if<std::string>(&compare.operand);
  if (compare.field) object["field"] = *compare.field;
  if (text != nullptr && compare.target == "where")
    return with_member(encode(object), "where", *text);
  if (text != nullptr && compare.target == "value" && !compare.field)
    object["value_base64"] = encode_base64(*text, Base64::standard);
  else
    std::visit([&](const auto& operand) { object[compare.target] = operand; }, compare.operand);
  return encode(object);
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
  std::string compares;
  for (const Compare& each : transaction.compare) {
    const Outcome<std::string> compare = encode_compare(each);
    if (!compare) return compare.error();
    compares.append(compares.empty() ? R"("compare":[)" : ",").append(*compare);
  }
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
  Outcome<std::string> text = encode(object);
  if (text && !compares.empty()) text->insert(1, compares + (object.empty() ? "]" : "],"));
  return text;
}

ErrorDocument decode_error(unsigned status, std::string_view body) {
  Outcome<ErrorDocument> document = decode<ErrorDocument>(body, [status](const Json& object) {
    return object.contains("__type") ? read_dynamodb_error(status, object) : read_error(object);
  });
  return document ? *std::move(document) : ErrorDocument{status};
}

Outcome<Topology> decode_topology(std::string_view body) {
  return decode<Topology>(body, [](const Json& object) {
    Topology topology{text_of(object, "cluster") + '.' + text_of(object, "founding")};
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

Outcome<History> decode_history(std::string_view body) {
  return decode<History>(body, [](const Json& object) {
    History history{read_extent(object)};
    for (const Json& each : object.value("shards", Json::array())) {
      ShardHistory shard{read_extent(each)};
      each.at("shard").get_to(shard.shard);
      each.at("first").get_to(shard.first);
      each.at("last").get_to(shard.last);
      if (each.contains("parent")) shard.parent = each.at("parent").get<std::uint32_t>();
      history.shards.push_back(shard);
    }
    return history;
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
