#include "api/dynamodb/tables/table_catalog.hpp"

#include "api/admin/bucket_json.hpp"
#include "api/admin/cluster_problem.hpp"
#include "api/admin/strong_creation.hpp"
#include "api/dynamodb/tables/table_lifecycle.hpp"
#include "api/http/authorize.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "kv/flow/epochs.hpp"
#include "runtime/coroutine.hpp"
#include "strong/service.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

namespace ouro::api::ddb {
namespace {

using cluster::SharedTable;

/// For a step that a request can do without, such as recording progress.
constexpr Duration optional_step_time = std::chrono::seconds(1);
constexpr Duration table_announcement_time = std::chrono::milliseconds(250);
constexpr Duration table_poll_interval = std::chrono::milliseconds(20);

ApiError table_change_error(const Error& error) {
  if (error.code == ErrorCode::quota_exceeded) return {"LimitExceededException", error.message};
  if (error.code == ErrorCode::not_found || error.code == ErrorCode::busy)
    return unavailable(error.message);
  Problem problem = problem_of(error, true);
  return problem.status < 500 ? invalid(error.message) : ApiError(std::move(problem));
}

ApiError table_contended(const std::string& name) {
  return unavailable("Table " + name + " is being changed by other requests; retry");
}

}  // namespace

bool may_see_table(const Call& call, const std::string& name) {
  const auto verbs = {Verb::read, Verb::write, Verb::remove,
                      Verb::list, Verb::watch, Verb::bucket_admin};
  return std::ranges::any_of(
      verbs, [&](Verb verb) { return call.caller.may(verb, call.name.bucket, name + '/'); });
}

std::optional<ApiError> check_not_restoring(const Call& call, const std::string& name) {
  const std::shared_ptr<const cluster::View> view = call.services.metadata.view();
  const cluster::RestoreLock* const lock =
      cluster::lock_of_key(view->restore_locks(call.name.bucket), name + '/');
  if (lock == nullptr) return std::nullopt;
  return unavailable(cluster::restoring_text(call.name.bucket, *lock));
}

ApiError table_not_found(const std::string& name) {
  return not_found("Requested resource not found: Table: " + name + " not found");
}

Instant TableCatalog::within(Duration time) const {
  return std::min(deadline_, call_.services.clock.now() + time);
}

SharedTable TableCatalog::known(const std::string& name) const {
  return cluster::find_table(call_.services.metadata.view()->tables(call_.name.bucket), name);
}

Task<Expected<void>> TableCatalog::catch_up() {
  const Status current = co_await call_.services.administration.catch_up(deadline_);
  if (!current) co_return unavailable(current.error().message);
  co_return Expected<void>();
}

Task<void> TableCatalog::try_catch_up() {
  static_cast<void>(co_await call_.services.administration.catch_up(within(optional_step_time)));
}

Task<Expected<SharedTable>> TableCatalog::find(std::string name) {
  const Expected<void> current = co_await catch_up();
  if (!current) co_return current.error();
  co_return co_await advance(known(name));
}

Task<Expected<SharedTable>> TableCatalog::find_recent(std::string name) {
  if (!known(name)) co_return co_await find(std::move(name));
  co_await try_catch_up();
  co_return co_await advance(known(name));
}

Task<SharedTable> TableCatalog::advance(SharedTable table) {
  if (!table || is_settled(*table)) co_return table;
  const strong::TableSurvey shards = co_await survey(table->id);
  co_return co_await advance(table, shards);
}

Task<std::vector<SharedTable>> TableCatalog::list() {
  const std::shared_ptr<const cluster::View> view = call_.services.metadata.view();
  const cluster::TableSet* const all = view->tables(call_.name.bucket);
  std::vector<SharedTable> tables;
  if (all == nullptr) co_return tables;
  strong::TableSurvey shards;
  const auto is_changing = [](const auto& each) { return !is_settled(*each.second); };
  if (std::ranges::any_of(all->by_name, is_changing)) shards = co_await survey(0);
  for (const auto& entry : all->by_name) {
    SharedTable table = entry.second;
    if (!is_settled(*table)) table = co_await advance(table, shards);
    if (table) tables.push_back(std::move(table));
  }
  co_return tables;
}

Task<strong::TableSurvey> TableCatalog::survey(std::uint64_t id) {
  strong::Target target{call_.name.bucket, within(optional_step_time)};
  if (id != 0) target.tables.push_back(id);
  return call_.services.strong.survey_tables(std::move(target));
}

Task<SharedTable> TableCatalog::advance(SharedTable table, const strong::TableSurvey& shards) {
  std::optional<cluster::TableDefinition> next = with_progress(*table, shards);
  if (next == *table) co_return table;
  cluster::SetTable command{call_.name.bucket, table->name, table->epoch};
  if (next) command.definition = cluster::encode_table(*next);
  // The progress is a fact even if it cannot be recorded now. A later request then records it.
  const auto applied = co_await propose(std::move(command), within(optional_step_time));
  if (!next) co_return nullptr;
  if (applied) next->epoch = applied->epoch;
  co_return std::make_shared<const cluster::TableDefinition>(*std::move(next));
}

Task<SharedTable> TableCatalog::await_shards(SharedTable table) {
  Clock& clock = call_.services.clock;
  const Instant until = within(optional_step_time);
  for (Duration pause{}; table && !is_settled(*table) && clock.now() + pause < until;
       pause += table_poll_interval) {
    co_await sleep_until(clock, clock.now() + pause);
    table = co_await advance(table);
  }
  co_return table;
}

Task<Expected<void>> TableCatalog::await_logged(SharedTable table) {
  Clock& clock = call_.services.clock;
  for (Duration pause{}; clock.now() + pause < deadline_; pause += table_poll_interval) {
    co_await sleep_until(clock, clock.now() + pause);
    const strong::TableSurvey shards = co_await survey(table->id);
    if (shards.epoch >= table->epoch) co_return Expected<void>();
  }
  co_return unknown_outcome("The change of table " + table->name +
                            " is recorded, but not every shard has confirmed it");
}

Task<Expected<SharedTable>> TableCatalog::create(cluster::TableDefinition table) {
  const Expected<void> ready = co_await ensure_bucket();
  if (!ready) co_return ready.error();
  while (call_.services.clock.now() < deadline_) {
    Expected<SharedTable> present = co_await find(table.name);
    if (!present || (*present && (*present)->request == table.request)) co_return present;
    if (*present)
      co_return ApiError("ResourceInUseException", "Table already exists: " + table.name);
    Expected<SharedTable> created = co_await commit(table);
    if (!created || *created) co_return created;
  }
  co_return table_contended(table.name);
}

Task<Expected<SharedTable>> TableCatalog::change(TableEdit edit, std::uint64_t request) {
  while (call_.services.clock.now() < deadline_) {
    const Expected<SharedTable> found = co_await find(edit.table);
    if (!found) co_return found;
    const SharedTable& present = *found;
    if (!present) co_return table_not_found(edit.table);
    if (present->request == request) co_return present;
    cluster::TableDefinition next = *present;
    if (auto error = edit.apply(next)) co_return *std::move(error);
    if (next == *present) co_return present;
    if (present->phase == cluster::TablePhase::deleting)
      co_return ApiError(
          "ResourceInUseException",
          "Attempt to change a resource which is still in use: Table is being deleted: " +
              edit.table);
    next.request = request;
    Expected<SharedTable> changed = co_await commit(std::move(next));
    if (!changed || *changed) co_return changed;
  }
  co_return table_contended(edit.table);
}

Task<Expected<SharedTable>> TableCatalog::commit(cluster::TableDefinition table) {
  const Services& with = call_.services;
  assign_ids(table, with.random);
  if (const Status valid = cluster::check_table(table); !valid)
    co_return invalid_parameter(valid.error().message);
  cluster::SetTable command{call_.name.bucket, table.name, table.epoch,
                            cluster::encode_table(table)};
  const auto applied = co_await propose(std::move(command), deadline_);
  if (!applied && applied.error().code == ErrorCode::stale_epoch) co_return SharedTable();
  if (!applied) co_return table_change_error(applied.error());
  call_.caller.describe_change(applied->what);
  co_await with.administration.announce(applied->epoch, within(table_announcement_time));
  if (table.phase != cluster::TablePhase::deleting &&
      (table.stream || table.latest_stream_ms != 0)) {
    // The log completes the definition of a stream.
    const SharedTable stored = known(table.name);
    if (stored && stored->id == table.id && stored->epoch >= applied->epoch) co_return stored;
    co_return unknown_outcome("The change of table " + table.name +
                              " is recorded, but this node cannot describe it");
  }
  table.epoch = applied->epoch;
  co_return std::make_shared<const cluster::TableDefinition>(std::move(table));
}

Task<Result<cluster::Applied>> TableCatalog::propose(cluster::SetTable command, Instant deadline) {
  const Services& with = call_.services;
  auto proposal = with.administration.carry_out(std::move(command), origin_of(call_), deadline);
  Result<cluster::Applied> applied = co_await std::move(proposal);
  if (applied) co_await kv::reach_epoch(with.metadata, with.clock, applied->epoch, deadline);
  co_return applied;
}

// Of concurrent first requests, one creates the bucket and the others wait for it.
Task<Expected<void>> TableCatalog::ensure_bucket() {
  const Services& with = call_.services;
  const std::string& name = call_.name.bucket;
  std::string obstacle = "Bucket " + name + " is being created or dropped; retry";
  for (Duration pause{}; with.clock.now() + pause < deadline_; pause += table_poll_interval) {
    co_await sleep_until(with.clock, with.clock.now() + pause);
    const Expected<void> current = co_await catch_up();
    if (!current) co_return current;
    const std::shared_ptr<const cluster::State> state = with.administration.state();
    if (state->strong.contains(name) &&
        state->strong.at(name).phase != cluster::StrongPhase::active)
      continue;
    if (cluster::bucket(*state, name).type == cluster::BucketType::dynamodb) co_return current;
    if (cluster::is_configured(*state, name))
      co_return invalid("Bucket " + name +
                        " exists without type=dynamodb. Use the endpoint /v1/dynamodb/BUCKET with "
                        "another bucket");
    Checked<cluster::BucketProperties> properties =
        parse_properties(R"({"conflict":"strong","type":"dynamodb","shards":4})", *state, name);
    if (!properties) co_return invalid(properties.error().detail);
    if (with.record_aws_settings) properties->aws_settings = cluster::AwsSettings::record;
    const Status created = co_await create_strong_bucket(call_, *properties);
    if (created) co_return current;
    if (created.error().code != ErrorCode::busy) co_return table_change_error(created.error());
    obstacle = created.error().message;
  }
  co_return unavailable(std::move(obstacle));
}

}  // namespace ouro::api::ddb
