#include "api/dynamodb/tables/table_operations.hpp"

#include "api/dynamodb/tables/table_catalog.hpp"
#include "api/dynamodb/tables/table_json.hpp"
#include "api/dynamodb/tables/table_protection.hpp"
#include "api/dynamodb/tables/table_requests.hpp"
#include "api/http/json_parts.hpp"
#include "api/monitoring/documents/node_documents.hpp"
#include "base/hash.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "cluster/state/follower.hpp"
#include "cluster/state/rules.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::api::ddb {
namespace {

using cluster::SharedTable;

/// For the changes that destroy items.
constexpr Verbs destructive_verbs{Verb::bucket_admin, Verb::remove};

/// See TableDefinition::request.
std::uint64_t table_request_id(const Context& context) {
  if (context.invocation_id().empty()) return context.services().random.next();
  return hash64(context.call.request.body.view(),
                hash64(context.invocation_id(), hash64(context.call.caller.user())));
}

std::optional<ApiError> admit_table_change(const Context& context, Verbs verbs,
                                           const std::string& name) {
  if (auto denial = context.authorize(verbs, name)) return denial;
  return check_not_restoring(context.call, name);
}

/// Never null.
Task<Expected<SharedTable>> read_definition(const Context& context, Expected<std::string> name) {
  if (!name) co_return name.error();
  if (!may_see_table(context.call, *name))
    if (auto denial = context.authorize(Verb::read, *name)) co_return *std::move(denial);
  TableCatalog catalog(context.call, context.deadline());
  Expected<SharedTable> table = co_await catalog.find_recent(*name);
  if (!table || *table) co_return table;
  co_return check_not_restoring(context.call, *name).value_or(table_not_found(*name));
}

/// For a request whose only parameter is TableName.
Task<Expected<SharedTable>> read_definition(const Context& context) {
  context.body.allow({"TableName"});
  return read_definition(context, named_table(context.body));
}

Task<Expected<SharedTable>> edit_definition(const Context& context, Verbs verbs,
                                            Expected<TableEdit> edit) {
  if (!edit) co_return edit.error();
  if (auto error = admit_table_change(context, verbs, edit->table)) co_return *std::move(error);
  TableCatalog catalog(context.call, context.deadline());
  co_return co_await catalog.change(*std::move(edit), table_request_id(context));
}

/// `status` is a node's document "encryption".
bool confirms_encryption(const std::string& status) {
  const api::Json reported = api::Json::parse(status, nullptr, false);
  if (!reported.contains("keys")) return false;
  return std::ranges::any_of(reported.at("keys"), [](const api::Json& key) {
    const auto has = [&key](const char* name, const api::Json& value) {
      return key.contains(name) && key.at(name) == value;
    };
    return has("id", "plain") && has("active", false) && has("bytes", 0);
  });
}

/// Asks the members only if the request turns encryption on.
Task<Expected<ProtectionOffer>> protection_offer(const Context& context, TableCatalog& catalog) {
  constexpr Duration members_time = std::chrono::seconds(3);
  const Services& with = context.services();
  const Expected<void> current = co_await catalog.catch_up();
  if (!current) co_return current.error();
  ProtectionOffer offer{with.administration.state(), context.bucket()};
  offer.records =
      cluster::is_configured(*offer.state, offer.bucket)
          ? cluster::bucket(*offer.state, offer.bucket).aws_settings == cluster::AwsSettings::record
          : with.record_aws_settings;
  if (offer.records || context.body["SSESpecification"]["Enabled"].boolean() != true)
    co_return offer;
  auto asking = with.documents.of_all({"vitals"}, {}, members_time);
  const std::vector<NodeDocument> vitals = co_await std::move(asking);
  offer.gaps = encryption_gaps(*offer.state, vitals);
  if (offer.gaps.plain.empty()) co_return offer;
  // Vitals lag by seconds, so a node may have started, or finished a rewrite, since.
  auto scanning = with.documents.of_all({"encryption"}, {}, members_time);
  const std::vector<NodeDocument> statuses = co_await std::move(scanning);
  for (const NodeDocument& status : statuses)
    if (confirms_encryption(status.text)) std::erase(offer.gaps.plain, status.node);
  co_return offer;
}

/// For an edit that may add a stream or a setting that the cluster must meet.
Task<Expected<SharedTable>> edit_settings(const Context& context, Expected<TableEdit> edit) {
  if (!edit) co_return edit.error();
  if (auto error = admit_table_change(context, Verb::bucket_admin, edit->table))
    co_return *std::move(error);
  TableCatalog catalog(context.call, context.deadline());
  const Expected<ProtectionOffer> offer = co_await protection_offer(context, catalog);
  if (!offer) co_return offer.error();
  const auto apply = [&edit, &offer](cluster::TableDefinition& table) {
    const cluster::TableProtection before = table.protection;
    if (auto error = edit->apply(table)) return error;
    return offer->admit(before, table);
  };
  TableEdit checked{edit->table, apply};
  co_return co_await catalog.change(std::move(checked), table_request_id(context));
}

Expected<std::string> describe_backups_of(const Context& context,
                                          const Expected<SharedTable>& table) {
  if (!table && table.error().type == not_found().type)
    return ApiError("TableNotFoundException", table.error().problem.detail);
  if (!table) return table.error();
  const auto state = context.services().administration.state();
  return continuous_backups_json(**table, cluster::followed_bucket(*state, context.bucket()));
}

/// Waiters of SDKs poll every 20 seconds, so it pays to let a quick change finish first.
Task<Expected<std::string>> describe_changed_table(const Context& context,
                                                   Expected<SharedTable> changed) {
  if (!changed) co_return changed.error();
  TableCatalog catalog(context.call, context.deadline());
  const strong::TableSurvey sizes = co_await catalog.survey((*changed)->id);
  const SharedTable latest = co_await catalog.await_shards(*changed);
  co_return table_description_json("TableDescription", context.bucket(),
                                   latest ? *latest : **changed, sizes);
}

Task<Expected<std::string>> edit_tags(const Context& context, Expected<TableEdit> edit) {
  const auto changed = co_await edit_definition(context, Verb::bucket_admin, std::move(edit));
  if (!changed) co_return changed.error();
  co_return std::string("{}");
}

}  // namespace

Task<Expected<std::string>> create_table(Context& context) {
  Expected<cluster::TableDefinition> table = parse_create_table(context.body);
  if (!table) co_return table.error();
  if (auto error = admit_table_change(context, Verb::bucket_admin, table->name))
    co_return *std::move(error);
  table->created_us = context.services().clock.wall();
  table->request = table_request_id(context);
  TableCatalog catalog(context.call, context.deadline());
  if (table->has_stream_or_protection()) {
    const Expected<ProtectionOffer> offer = co_await protection_offer(context, catalog);
    if (!offer) co_return offer.error();
    // The retry of a request that has succeeded must not be rejected.
    const SharedTable present = catalog.known(table->name);
    if (!present || present->request != table->request)
      if (auto error = offer->admit({}, *table)) co_return *std::move(error);
  }
  auto created = co_await catalog.create(*std::move(table));
  co_return co_await describe_changed_table(context, std::move(created));
}

Task<Expected<std::string>> describe_table(Context& context) {
  const auto table = co_await read_definition(context);
  if (!table) co_return table.error();
  TableCatalog catalog(context.call, context.deadline());
  const strong::TableSurvey sizes = co_await catalog.survey((*table)->id);
  co_return table_description_json("Table", context.bucket(), **table, sizes);
}

Task<Expected<std::string>> update_table(Context& context) {
  auto changed = co_await edit_settings(context, parse_update_table(context.body));
  co_return co_await describe_changed_table(context, std::move(changed));
}

Task<Expected<std::string>> delete_table(Context& context) {
  auto changed =
      co_await edit_definition(context, destructive_verbs, parse_delete_table(context.body));
  co_return co_await describe_changed_table(context, std::move(changed));
}

Task<Expected<std::string>> list_tables(Context& context) {
  constexpr std::int64_t page_max = 100;
  const Parameter in = context.body;
  in.allow({"ExclusiveStartTableName", "Limit"});
  const std::string after = in["ExclusiveStartTableName"].resource_name();
  const auto limit = static_cast<std::size_t>(in["Limit"].integer(1, page_max).value_or(page_max));
  if (auto error = in.error()) co_return *std::move(error);
  TableCatalog catalog(context.call, context.deadline());
  const Expected<void> current = co_await catalog.catch_up();
  if (!current) co_return current.error();
  const std::vector<SharedTable> tables = co_await catalog.list();
  std::vector<std::string> names;
  for (const SharedTable& table : tables) {
    if (table->name <= after || !may_see_table(context.call, table->name)) continue;
    if (names.size() == limit) co_return table_names_json(names, true);
    names.push_back(table->name);
  }
  co_return table_names_json(names, false);
}

Task<Expected<std::string>> tag_resource(Context& context) {
  return edit_tags(context, parse_tag_resource(context.body));
}

Task<Expected<std::string>> untag_resource(Context& context) {
  return edit_tags(context, parse_untag_resource(context.body));
}

Task<Expected<std::string>> list_tags_of_resource(Context& context) {
  context.body.allow({"ResourceArn"});  // all tags fit one page, so no NextToken is valid
  const auto table = co_await read_definition(context, tagged_table(context.body));
  if (!table) co_return table.error();
  co_return table_tags_json(**table);
}

Task<Expected<std::string>> update_time_to_live(Context& context) {
  const auto changed =
      co_await edit_definition(context, destructive_verbs, parse_update_ttl(context.body));
  if (!changed) co_return changed.error();
  // A user who has turned it off relies on no further item being deleted.
  TableCatalog catalog(context.call, context.deadline());
  const Expected<void> logged = co_await catalog.await_logged(*changed);
  if (!logged) co_return logged.error();
  co_return ttl_specification_json(context.body["TimeToLiveSpecification"]["AttributeName"].text(),
                                   (*changed)->ttl.has_value());
}

Task<Expected<std::string>> describe_time_to_live(Context& context) {
  const auto table = co_await read_definition(context);
  if (!table) co_return table.error();
  co_return ttl_description_json(**table);
}

Task<Expected<std::string>> update_continuous_backups(Context& context) {
  const auto changed = co_await edit_settings(context, parse_update_backups(context.body));
  co_return describe_backups_of(context, changed);
}

Task<Expected<std::string>> describe_continuous_backups(Context& context) {
  const auto table = co_await read_definition(context);
  co_return describe_backups_of(context, table);
}

// Tools call the next three while they read a table. Nothing can create what they describe.

Task<Expected<std::string>> list_backups(Context& context) {
  constexpr std::int64_t page_max = 100;
  const Parameter in = context.body;
  in.allow({"TableName", "Limit", "TimeRangeLowerBound", "TimeRangeUpperBound",
            "ExclusiveStartBackupArn", "BackupType"});
  in["TableName"].table_name();
  in["Limit"].integer(1, page_max);
  in["BackupType"].choice({"USER", "SYSTEM", "AWS_BACKUP", "ALL"});
  if (auto error = in.error()) co_return *std::move(error);
  co_return std::string(R"({"BackupSummaries":[]})");
}

Task<Expected<std::string>> describe_kinesis_destination(Context& context) {
  const auto table = co_await read_definition(context);
  if (!table) co_return table.error();
  co_return kinesis_destinations_json(**table);
}

Task<Expected<std::string>> describe_contributor_insights(Context& context) {
  context.body.allow({"TableName", "IndexName"});
  const std::string index = context.body["IndexName"].resource_name();
  const auto table = co_await read_definition(context, named_table(context.body));
  if (!table) co_return table.error();
  if (!index.empty() && (*table)->index(index) == nullptr)
    co_return not_found("Requested resource not found: Index: " + index + " not found");
  co_return contributor_insights_json(**table, index);
}

// Capacity limits nothing, so these are the default quotas of an AWS account.
Task<Expected<std::string>> describe_limits(Context& context) {
  context.body.allow({});
  if (auto error = context.body.error()) co_return *std::move(error);
  co_return std::string(
      R"({"AccountMaxReadCapacityUnits":80000,"AccountMaxWriteCapacityUnits":80000,)"
      R"("TableMaxReadCapacityUnits":40000,"TableMaxWriteCapacityUnits":40000})");
}

// The address that the client has used, which may be a balancer's.
Task<Expected<std::string>> describe_endpoints(Context& context) {
  context.body.allow({});
  if (auto error = context.body.error()) co_return *std::move(error);
  const HttpHead& head = context.call.request.head;
  std::string address(head.field("Host"));
  if (head.target != "/") address += head.target;
  co_return endpoints_json(address);
}

}  // namespace ouro::api::ddb
