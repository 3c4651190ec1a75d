// Runs Query and Scan: repeats the bucket's short pages until the response is full.
#include "api/dynamodb/data_operations.hpp"
#include "api/dynamodb/decode_and_serve.hpp"
#include "api/dynamodb/page_builder.hpp"
#include "api/dynamodb/table_lookup.hpp"
#include "api/strong/strong_call.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api::ddb {
namespace {

strong::Outcome<void> add_listed(const std::vector<strong::Listed>& items, PageBuilder& page) {
  for (const strong::Listed& item : items)
    if (!page.full() && !page.add(item.value.bytes))
      return strong::Failure{strong::FailureCode::storage, corrupt_item().problem.detail};
  return {};
}

Task<strong::Outcome<void>> read_table(strong::Service& service, strong::Target target,
                                       strong::List list, PageBuilder& page) {
  while (true) {
    list.limit = page.wanted();
    strong::Outcome<strong::Listing> listing = co_await service.list(target, list);
    if (!listing) co_return listing.error();
    const strong::Outcome<void> added = add_listed(listing->items, page);
    if (!added || page.full() || !listing->more) co_return added;
    list.cursor = std::move(listing->cursor);
  }
}

Task<strong::Outcome<void>> read_index(strong::Service& service, strong::Target target,
                                       strong::IndexScan scan, PageBuilder& page) {
  while (true) {
    scan.limit = page.wanted();
    strong::Outcome<strong::IndexListing> listing = co_await service.scan_index(target, scan);
    if (!listing) co_return listing.error();
    const strong::Outcome<void> added = add_listed(listing->items, page);
    if (!added || page.full() || !listing->more) co_return added;
    (scan.reverse ? scan.end : scan.start) = std::move(listing->next);
  }
}

Task<strong::Outcome<void>> fill_page(const Context& context, const PagePlan& plan, bool reverse,
                                      PageBuilder& page) {
  strong::Service& service = *context.services().strong;
  strong::Target target = context.target();
  target.tables.push_back(plan.table->id);
  if (plan.index != nullptr)
    return read_index(service, std::move(target),
                      {plan.index->id, plan.key_prefix, plan.span.start, plan.span.end, reverse},
                      page);
  return read_table(service, std::move(target),
                    {.prefix = plan.key_prefix,
                     .start = plan.span.start,
                     .end = plan.span.end,
                     .values = true,
                     .reverse = reverse},
                    page);
}

/// Nothing if the request does not fit the table that this node knows, which may be outdated.
std::optional<PagePlan> plan_known(const Context& context, const PageRequest& request) {
  cluster::SharedTable table = known_table(context, request.table_name);
  if (!table) return std::nullopt;
  Expected<PagePlan> plan = plan_page(request, std::move(table));
  return plan ? std::optional(*std::move(plan)) : std::nullopt;
}

Task<Expected<std::string>> serve_page(const Context& context, Expected<PageRequest> request) {
  if (!request) co_return request.error();
  if (auto denial = context.authorize({Verb::read, Verb::list}, request->table_name))
    co_return *denial;
  std::optional<PagePlan> plan = plan_known(context, *request);
  for (std::size_t attempt = 1;; ++attempt, plan.reset()) {
    if (!plan) {
      const auto table = co_await consult_table(context, request->table_name);
      if (!table) co_return table.error();
      Expected<PagePlan> current = plan_page(*request, *table);
      if (!current) co_return current.error();
      plan = *std::move(current);
    }
    PageBuilder page(*request, *plan);
    if (plan->span.start >= plan->span.end) co_return std::move(page).finish();
    const OperationTimer timer(context.services(), context.call.request.received);
    const strong::Outcome<void> read = co_await fill_page(context, *plan, request->reverse, page);
    timer.record(kv::Operation::scan, context.call.name, operation_status(read));
    if (read) co_return std::move(page).finish();
    if (!is_outdated(read.error()) || attempt == table_attempts_max)
      co_return error_of(read.error());
  }
}

}  // namespace

Task<Expected<std::string>> query_items(Context& context) {
  return decode_and_serve(context, decode_query, serve_page);
}

Task<Expected<std::string>> scan_items(Context& context) {
  return decode_and_serve(context, decode_scan, serve_page);
}

}  // namespace ouro::api::ddb
