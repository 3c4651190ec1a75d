// Runs the requests that name their items: single ones, batches and transactions.
#include "api/dynamodb/data_operations.hpp"
#include "api/dynamodb/decode_and_serve.hpp"
#include "api/dynamodb/item_response.hpp"
#include "api/dynamodb/item_txn.hpp"
#include "api/dynamodb/table_lookup.hpp"
#include "api/http/authorize.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/reservation.hpp"
#include "api/strong/strong_call.hpp"
#include "base/coding.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <span>
#include <utility>
#include <vector>

namespace ouro::api::ddb {
namespace {

/// Actions of a batch that run at once. It bounds what is read beyond batch_read_size_max.
constexpr std::size_t batch_wave_size = 25;
/// The size of a larger item collection is not reported.
constexpr std::size_t measured_items_max = 1000;

std::optional<ApiError> authorize_actions(const Context& context, const ItemRequest& request) {
  const ItemAction* previous = nullptr;
  for (const ItemAction& action : request.actions) {
    const bool repeats = previous != nullptr && previous->table_name == action.table_name &&
                         previous->verbs() == action.verbs();
    previous = &action;
    if (repeats) continue;
    if (auto denial = context.authorize(action.verbs(), action.table_name)) return denial;
  }
  return std::nullopt;
}

/// False if an action does not fit the tables that this node knows, which may be outdated.
bool bind_known(const Context& context, std::span<ItemAction> actions) {
  for (ItemAction& action : actions) {
    cluster::SharedTable table = known_table(context, action.table_name);
    if (!table || !bind_table(action, std::move(table))) return false;
  }
  return true;
}

Task<std::optional<ApiError>> bind_consulted(const Context& context, const ItemRequest& request,
                                             std::span<ItemAction> actions) {
  std::map<std::string_view, cluster::SharedTable> tables;
  for (std::size_t index = 0; index < actions.size(); ++index) {
    cluster::SharedTable& table = tables[actions[index].table_name];
    if (!table) {
      const auto found = co_await consult_table(context, actions[index].table_name);
      if (!found) co_return found.error();
      table = *found;
    }
    if (const dynamodb::Status bound = bind_table(actions[index], table); !bound)
      co_return invalid_action(request, index, bound.error().message);
  }
  co_return std::nullopt;
}

strong::Target target_for(const Context& context, std::span<const ItemAction> actions) {
  strong::Target target = context.target();
  for (const ItemAction& action : actions)
    if (std::ranges::find(target.tables, action.table->id) == target.tables.end())
      target.tables.push_back(action.table->id);
  return target;
}

/// Runs bound actions as one transaction.
Task<std::optional<ApiError>> run_actions(const Context& context, ItemRequest& request,
                                          std::span<ItemAction> actions) {
  std::string_view invocation = context.invocation_id();
  std::string invented;  // it lets this node resend the write to a new leader
  if (invocation.empty() && !request.reads()) {
    put_big64(invented, context.services().random.next());
    invocation = invented;
  }
  for (std::size_t attempt = 1;; ++attempt) {
    strong::Outcome<strong::TxnResult> outcome =
        co_await execute_recorded(context.call, target_for(context, actions),
                                  txn_of(request, actions, context.call.caller.user(), invocation));
    if (outcome || !is_outdated(outcome.error()) || attempt == table_attempts_max)
      co_return settle_actions(request, actions, std::move(outcome));
    std::optional<ApiError> error = co_await bind_consulted(context, request, actions);
    if (!error) error = check_distinct(request);
    if (error) co_return error;
  }
}

std::size_t returned_bytes(std::span<const ItemAction> actions) {
  std::size_t bytes = 0;
  for (const ItemAction& action : actions) bytes += action.result.value.bytes.size();
  return bytes;
}

struct BatchProgress {
  Reservation& memory;
  std::size_t arrived = 0, bytes = 0;
};

Task<void> run_batch_action(const Context& context, ItemRequest& request, ItemAction& action,
                            BatchProgress& progress) {
  action.failure = co_await run_actions(context, request, std::span(&action, 1));
  if (action.failure) co_return;
  ++progress.arrived;
  progress.bytes += action.result.value.bytes.size();
  // The remaining items count at the mean size so far.
  const std::size_t expected = progress.bytes * request.actions.size() / progress.arrived;
  progress.memory.hold(std::max(progress.bytes, std::min(expected, batch_read_size_max)));
}

Task<std::optional<ApiError>> run_batch(const Context& context, ItemRequest& request,
                                        Reservation& memory) {
  std::span<ItemAction> rest = request.actions;
  BatchProgress progress{memory};
  while (!rest.empty() && progress.bytes <= batch_read_size_max && !memory.overdrawn()) {
    const std::span<ItemAction> wave = rest.first(std::min(rest.size(), batch_wave_size));
    rest = rest.subspan(wave.size());
    std::vector<Task<void>> tasks;
    tasks.reserve(wave.size());
    for (ItemAction& action : wave)
      tasks.push_back(run_batch_action(context, request, action, progress));
    co_await when_all(context.services().clock, std::move(tasks));
  }
  for (ItemAction& action : rest) action.failure = unavailable("The response is full");
  co_return batch_error(request, context.call.asked.retried);
}

/// The writes are done, so a failure here only leaves out an estimate.
Task<void> measure_collections(const Context& context, ItemRequest& request) {
  std::map<std::string, std::optional<std::uint64_t>> sizes;
  for (ItemAction& action : request.actions) {
    if (!reports_collection(request, action)) continue;
    const dynamodb::Value& partition =
        *dynamodb::find(action.item, action.table->key.partition().front().name);
    const strong::List list{.prefix = dynamodb::partition_prefix(action.table_name, partition),
                            .limit = measured_items_max};
    if (sizes.try_emplace(list.prefix).second) {
      const strong::Outcome<strong::Listing> listing =
          co_await context.services().strong.list(target_for(context, std::span(&action, 1)), list);
      if (!listing || listing->more) continue;
      std::uint64_t& size = sizes[list.prefix].emplace();
      for (const strong::Listed& item : listing->items) size += item.key.size() + item.size;
    }
    action.collection_bytes = sizes[list.prefix];
  }
}

/// For reads only. Items that have arrived are rendered even after the deadline, which a single
/// slow item uses up. The response then waits for room, because a retry would read them again.
Task<Expected<std::string>> large_response(const Context& context, const ItemRequest& request,
                                           Reservation& memory) {
  Expected<std::string> response;
  const auto work = [&]() -> Status {
    response = item_response(request);
    return {};
  };
  Task<Status> rendering = on_lane<void>(context.services().lane, work);
  const Status rendered = co_await std::move(rendering);
  if (!rendered) co_return unavailable(rendered.error().message);
  if (!response) co_return response;
  memory.hold(response->size());
  constexpr Duration poll_interval = std::chrono::milliseconds(2);
  Clock& clock = context.services().clock;
  while (context.call.unsent.refuses(*response) && clock.now() < context.deadline())
    co_await sleep_until(clock, clock.now() + poll_interval);
  co_return response;
}

ReadDemand items_demand(const ItemRequest& request) {
  ReadDemand demand{ReadDemand::Kind::item,
                    request.actions.front().table_name,
                    0,
                    dynamodb::item_size_max,
                    batch_read_size_max,
                    request.reads()};
  if (request.form == ItemRequest::Form::batch) demand.kind = ReadDemand::Kind::batch;
  if (request.form == ItemRequest::Form::transaction) {
    demand.kind = ReadDemand::Kind::transaction;
    demand.total_bytes = transaction_size_max;
  }
  for (const ItemAction& action : request.actions)
    if (request.reads() || request.counts_index_writes() || action.returns > Returns::sizes ||
        action.returns_on_failure)
      ++demand.items;
  return demand;
}

Task<Expected<std::string>> serve_items(const Context& context, Expected<ItemRequest> decoded) {
  if (!decoded) co_return decoded.error();
  ItemRequest& request = *decoded;
  std::optional<ApiError> error = authorize_actions(context, request);
  if (!error && !bind_known(context, request.actions))
    error = co_await bind_consulted(context, request, request.actions);
  if (!error) error = check_distinct(request);
  if (error) co_return *error;
  // A user who may only read stores nothing. Such a transaction only checks, so it can be repeated.
  if (!request.token.empty() &&
      !context.call.caller.may_in({Verb::write, Verb::remove}, context.bucket()))
    request.token.clear();
  if (request.form != ItemRequest::Form::single)
    charge_operations(context.call, request.actions.size());
  Reservation memory(context.services().read_budget, items_demand(request));
  if (!memory.granted()) co_await wait_for_memory(context.call, memory, context.deadline());
  if (!memory.granted()) co_return ApiError(problem_of(too_much_unsent()));
  if (request.form == ItemRequest::Form::batch)
    error = co_await run_batch(context, request, memory);
  else
    error = co_await run_actions(context, request, request.actions);
  memory.hold(error ? error->members.size() : returned_bytes(request.actions));
  if (error) co_return *error;
  if (request.collection_metrics) co_await measure_collections(context, request);
  Expected<std::string> response;
  if (request.reads() && needs_lane(returned_bytes(request.actions)))
    response = co_await large_response(context, request, memory);
  else
    response = item_response(request);
  if (response) memory.hold(response->size());
  co_return response;
}

}  // namespace

Task<Expected<std::string>> get_item(Context& context) {
  return decode_and_serve(context, decode_single_of<ItemAction::Kind::get>, serve_items);
}

Task<Expected<std::string>> put_item(Context& context) {
  return decode_and_serve(context, decode_single_of<ItemAction::Kind::put>, serve_items);
}

Task<Expected<std::string>> update_item(Context& context) {
  return decode_and_serve(context, decode_single_of<ItemAction::Kind::update>, serve_items);
}

Task<Expected<std::string>> delete_item(Context& context) {
  return decode_and_serve(context, decode_single_of<ItemAction::Kind::remove>, serve_items);
}

Task<Expected<std::string>> batch_get_item(Context& context) {
  return decode_and_serve(context, decode_batch_get, serve_items);
}

Task<Expected<std::string>> batch_write_item(Context& context) {
  return decode_and_serve(context, decode_batch_write, serve_items);
}

Task<Expected<std::string>> transact_get_items(Context& context) {
  return decode_and_serve(context, decode_transact_get, serve_items);
}

Task<Expected<std::string>> transact_write_items(Context& context) {
  return decode_and_serve(context, decode_transact_write, serve_items);
}

}  // namespace ouro::api::ddb
