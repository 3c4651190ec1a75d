#include "api/dynamodb/item_request.hpp"

#include "dynamodb/keys.hpp"
#include "dynamodb/wire.hpp"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string_view>
#include <utility>

namespace ouro::api::ddb {
namespace {

using ActionKind = ItemAction::Kind;

constexpr std::size_t client_token_size_max = 36;

/// The member of a union that names an action.
struct ActionMember {
  std::string_view name;
  ActionKind kind;
};

std::string_view subject_of(ActionKind kind) { return kind == ActionKind::put ? "Item" : "Key"; }

bool wants_collection_metrics(Parameter body) {
  return body["ReturnItemCollectionMetrics"].choice({"SIZE", "NONE"}) == "SIZE";
}

Returns return_values(Parameter body) {
  const std::string_view choice =
      body["ReturnValues"].choice({"ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW"});
  if (choice == "ALL_OLD") return Returns::all_old;
  if (choice == "ALL_NEW") return Returns::all_new;
  if (choice == "UPDATED_OLD") return Returns::updated_old;
  return choice == "UPDATED_NEW" ? Returns::updated_new : Returns::nothing;
}

/// Reads `Item` or `Key`, unless the request has an error by now.
std::optional<ApiError> read_subject(Parameter subject, ItemAction& action) {
  if (auto error = subject.required().error()) return error;
  dynamodb::Result<dynamodb::Item> item = dynamodb::parse_item(subject.json());
  if (!item) return error_of(item.error());
  action.item = *std::move(item);
  return std::nullopt;
}

std::optional<ApiError> read_expressions(Parameter in, ItemAction& action) {
  dynamodb::Result<dynamodb::Expressions> expressions =
      dynamodb::parse_expressions(in.json(), {.projection = action.kind == ActionKind::get,
                                              .update = action.kind == ActionKind::update,
                                              .condition = action.kind != ActionKind::get});
  if (!expressions) return error_of(expressions.error());
  action.expressions = *std::move(expressions);
  if (action.kind == ActionKind::update && !action.expressions.update)
    action.expressions.update.emplace();
  return std::nullopt;
}

/// The parameters that a single operation and an action of a transaction share. The caller reads
/// those in `more`.
std::optional<ApiError> read_action(Parameter in, ItemAction& action, Parameter::Names more) {
  if (action.kind == ActionKind::get) {
    in.allow({"TableName", "Key", "ProjectionExpression", "ExpressionAttributeNames"}, more);
  } else {
    in.allow(
        {"TableName", subject_of(action.kind), "ConditionExpression", "ExpressionAttributeNames",
         "ExpressionAttributeValues", "ReturnValuesOnConditionCheckFailure"},
        more);
    action.returns_on_failure =
        in["ReturnValuesOnConditionCheckFailure"].choice({"ALL_OLD", "NONE"}) == "ALL_OLD";
  }
  if (auto error = read_subject(in[subject_of(action.kind)], action)) return error;
  return read_expressions(in, action);
}

std::optional<ApiError> read_single(Parameter in, ItemRequest& request) {
  ItemAction& action = request.actions.front();
  action.table_name = in["TableName"].required().table_name();
  if (auto error = in.error()) return error;
  request.capacity = capacity_detail(in);
  if (action.kind == ActionKind::get) {
    action.consistent = in["ConsistentRead"].boolean().value_or(false);
    return read_action(in, action, {"ConsistentRead", "ReturnConsumedCapacity", "AttributesToGet"});
  }
  request.collection_metrics = wants_collection_metrics(in);
  action.returns = return_values(in);
  if (action.kind == ActionKind::update)
    return read_action(
        in, action,
        {"UpdateExpression", "ReturnValues", "ReturnConsumedCapacity",
         "ReturnItemCollectionMetrics", "Expected", "ConditionalOperator", "AttributeUpdates"});
  if (action.returns > Returns::all_old) return invalid("ReturnValues can only be ALL_OLD or NONE");
  return read_action(in, action,
                     {"ReturnValues", "ReturnConsumedCapacity", "ReturnItemCollectionMetrics",
                      "Expected", "ConditionalOperator"});
}

/// Nothing unless `entry` has exactly one of `members`.
std::optional<ActionMember> only_member(Parameter entry,
                                        std::initializer_list<ActionMember> members) {
  const auto is_set = [&entry](const ActionMember& each) { return bool(entry[each.name]); };
  if (std::ranges::count_if(members, is_set) != 1) return std::nullopt;
  return *std::ranges::find_if(members, is_set);
}

/// The members of RequestItems, which are named after tables.
Expected<std::vector<Parameter>> batch_groups(Parameter body, std::size_t most) {
  const Parameter all = body["RequestItems"].required();
  std::vector<Parameter> groups = all.members(1, most);
  for (const Parameter& group : groups) {
    group.check_account(group.name());
    if (!is_resource_name(without_arn(group.name())))
      all.violates("Map keys must be table names of 3 to 255 characters from [a-zA-Z0-9_.-]");
  }
  if (auto error = body.error()) return *error;
  return groups;
}

ItemAction batch_action(ActionKind kind, Parameter group) {
  return {
      .kind = kind, .table_name = std::string(without_arn(group.name())), .group = group.json()};
}

std::size_t request_size_of(const ItemAction& action) {
  std::size_t size = dynamodb::size_of(action.item);
  const auto add_values = [&size](const auto& expression) {
    if (!expression) return;
    for (const dynamodb::Value& value : expression->values) size += dynamodb::size_of(value);
  };
  add_values(action.expressions.update);
  add_values(action.expressions.condition);
  return size;
}

std::optional<ApiError> read_transaction_action(Parameter in, ItemAction& action) {
  action.table_name = in["TableName"].required().table_name();
  action.consistent = true;
  if (action.kind == ActionKind::check) in["ConditionExpression"].required();
  if (action.kind != ActionKind::update) return read_action(in, action, {});
  in["UpdateExpression"].required();
  return read_action(in, action, {"UpdateExpression"});
}

}  // namespace

cluster::Verbs ItemAction::verbs() const {
  cluster::Verbs needed;
  if (writes()) needed.add(kind == Kind::remove ? cluster::Verb::remove : cluster::Verb::write);
  if (!writes() || expressions.condition || returns != Returns::nothing)
    needed.add(cluster::Verb::read);
  return needed;
}

Expected<ItemRequest> decode_single(Parameter body, ItemAction::Kind kind) {
  ItemRequest request;
  request.actions.emplace_back().kind = kind;
  if (auto error = read_single(body, request)) return *error;
  return request;
}

Expected<ItemRequest> decode_batch_get(Parameter body) {
  body.allow({"RequestItems", "ReturnConsumedCapacity"});
  ItemRequest request{.form = ItemRequest::Form::batch, .capacity = capacity_detail(body)};
  const Expected<std::vector<Parameter>> groups = batch_groups(body, batch_reads_max);
  if (!groups) return groups.error();
  for (const Parameter& group : *groups) {
    group.allow({"Keys", "ConsistentRead", "ProjectionExpression", "ExpressionAttributeNames",
                 "AttributesToGet"});
    ItemAction shared = batch_action(ActionKind::get, group);
    shared.consistent = group["ConsistentRead"].boolean().value_or(false);
    const std::vector<Parameter> keys = group["Keys"].required().elements(1, batch_reads_max);
    if (auto error = body.error()) return *error;
    if (request.actions.size() + keys.size() > batch_reads_max)
      return invalid("Too many items requested for the BatchGetItem call");
    const std::size_t first = request.actions.size();
    for (const Parameter& key : keys) {
      ItemAction& action = request.actions.emplace_back(shared);
      action.entry = key.json();
      if (auto error = read_subject(key, action)) return *error;
    }
    if (auto error = read_expressions(group, request.actions[first])) return *error;
  }
  return request;
}

Expected<ItemRequest> decode_batch_write(Parameter body) {
  body.allow({"RequestItems", "ReturnConsumedCapacity", "ReturnItemCollectionMetrics"});
  ItemRequest request{.form = ItemRequest::Form::batch,
                      .capacity = capacity_detail(body),
                      .collection_metrics = wants_collection_metrics(body)};
  const Expected<std::vector<Parameter>> groups = batch_groups(body, batch_writes_max);
  if (!groups) return groups.error();
  for (const Parameter& group : *groups) {
    for (const Parameter& entry : group.elements(1, batch_writes_max)) {
      if (request.actions.size() == batch_writes_max)
        return invalid("Too many items requested for the BatchWriteItem call");
      const std::optional<ActionMember> member = only_member(
          entry, {{"PutRequest", ActionKind::put}, {"DeleteRequest", ActionKind::remove}});
      if (!member)
        return invalid("A WriteRequest must have exactly one of PutRequest and DeleteRequest");
      entry.allow({member->name});
      entry[member->name].allow({subject_of(member->kind)});
      ItemAction& action = request.actions.emplace_back(batch_action(member->kind, group));
      action.entry = entry.json();
      if (auto error = read_subject(entry[member->name][subject_of(action.kind)], action))
        return *error;
    }
  }
  if (auto error = body.error()) return *error;
  return request;
}

Expected<ItemRequest> decode_transact_get(Parameter body) {
  body.allow({"TransactItems", "ReturnConsumedCapacity"});
  ItemRequest request{.form = ItemRequest::Form::transaction, .capacity = capacity_detail(body)};
  const auto entries = body["TransactItems"].required().elements(1, transaction_actions_max);
  if (auto error = body.error()) return *error;
  for (const Parameter& entry : entries) {
    entry.allow({"Get"});
    if (auto error =
            read_transaction_action(entry["Get"].required(), request.actions.emplace_back()))
      return *error;
  }
  return request;
}

Expected<ItemRequest> decode_transact_write(Parameter body) {
  body.allow({"TransactItems", "ClientRequestToken", "ReturnConsumedCapacity",
              "ReturnItemCollectionMetrics"});
  ItemRequest request{.form = ItemRequest::Form::transaction,
                      .capacity = capacity_detail(body),
                      .collection_metrics = wants_collection_metrics(body),
                      .token = body["ClientRequestToken"].text(1, client_token_size_max)};
  const auto entries = body["TransactItems"].required().elements(1, transaction_actions_max);
  if (auto error = body.error()) return *error;
  std::size_t size = 0;
  for (const Parameter& entry : entries) {
    const std::optional<ActionMember> member =
        only_member(entry, {{"ConditionCheck", ActionKind::check},
                            {"Put", ActionKind::put},
                            {"Update", ActionKind::update},
                            {"Delete", ActionKind::remove}});
    if (!member)
      return invalid("TransactItems can only contain one of Check, Put, Update or Delete");
    entry.allow({member->name});
    ItemAction& action = request.actions.emplace_back();
    action.kind = member->kind;
    if (auto error = read_transaction_action(entry[member->name], action)) return *error;
    size += request_size_of(action);
    if (size > transaction_size_max) return transaction_too_large();
  }
  return request;
}

dynamodb::Status bind_table(ItemAction& action, cluster::SharedTable table) {
  const bool puts = action.kind == ActionKind::put;
  dynamodb::Result<std::string> key =
      puts ? dynamodb::key_of_item(table->name, table->key, action.item)
           : dynamodb::encode_key(table->name, table->key, action.item);
  if (!key) return key.error();
  action.key = *std::move(key);
  action.table = std::move(table);
  if (action.expressions.update)
    return dynamodb::check_update(*action.expressions.update, action.table->key);
  if (!puts) return {};
  // The leader checks these too, but only after the rest of a batch may have been written.
  for (const cluster::TableIndex& index : action.table->indexes)
    if (auto valid = dynamodb::check_index_key(index.name, index.key, action.item); !valid)
      return valid;
  return {};
}

std::optional<ApiError> check_distinct(const ItemRequest& request) {
  if (request.actions.size() == 1) return std::nullopt;
  std::set<std::string_view> keys;
  for (const ItemAction& action : request.actions) keys.insert(action.key);
  if (keys.size() == request.actions.size()) return std::nullopt;
  return invalid(request.form == ItemRequest::Form::batch
                     ? "Provided list of item keys contains duplicates"
                     : "Transaction request cannot include multiple operations on one item");
}

ApiError transaction_too_large() {
  return invalid("Transaction request cannot be larger than 4 MB");
}

ApiError transaction_response_too_large() {
  return invalid(
      "Transaction response cannot be larger than 32 MiB as JSON; nothing was changed. Request "
      "fewer items");
}

}  // namespace ouro::api::ddb
