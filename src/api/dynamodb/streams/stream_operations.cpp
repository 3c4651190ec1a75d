#include "api/dynamodb/streams/stream_operations.hpp"

#include "api/dynamodb/streams/stream_json.hpp"
#include "api/dynamodb/streams/stream_records.hpp"
#include "api/dynamodb/tables/table_catalog.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/reservation.hpp"
#include "api/strong/strong_call.hpp"
#include "dynamodb/value.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace ouro::api::ddb {
namespace {

using cluster::SharedTable;
using StreamMatcher = std::function<bool(const cluster::TableStream&)>;

constexpr Verbs stream_verbs{Verb::read, Verb::watch, Verb::history};

/// The readable streams of the table `name`, or of all if that is empty, as this node knows them.
std::vector<SharedTable> known_streams(const Context& context, const std::string& name) {
  const std::shared_ptr<const cluster::View> view = context.services().metadata.view();
  const cluster::TableSet* const all = view->tables(context.bucket());
  if (all == nullptr) return {};
  const std::uint64_t now_ms = context.services().clock.wall() / 1000;
  std::vector<SharedTable> found;
  const auto consider = [&](const SharedTable& table) {
    if (table && table->stream && (name.empty() || table->name == name) &&
        !cluster::has_expired(*table->stream, now_ms))
      found.push_back(table);
  };
  consider(cluster::find_table(all, name));
  if (name.empty())
    for (const auto& entry : all->by_name) consider(entry.second);
  for (const SharedTable& table : all->ended_streams) consider(table);
  return found;
}

/// Never null. Only a stream that this node does not know needs the metadata's leader.
Task<Expected<SharedTable>> consult_stream(const Context& context, std::string name,
                                           StreamMatcher matches) {
  TableCatalog catalog(context.call, context.deadline());
  for (bool is_current = false;; is_current = true) {
    for (const SharedTable& table : known_streams(context, name))
      if (matches(*table->stream)) co_return table;
    if (is_current)
      co_return not_found("Requested resource not found: Stream of table " + name + " not found");
    const Expected<void> current = co_await catalog.catch_up();
    if (!current) co_return current.error();
  }
}

/// Authorizes the request, and prefers the latest metadata, which has the stream's end and all
/// shards.
Task<Expected<SharedTable>> open_named_stream(const Context& context, StreamName name) {
  if (auto denial = context.authorize(stream_verbs, name.table)) co_return *std::move(denial);
  TableCatalog catalog(context.call, context.deadline());
  co_await catalog.try_catch_up();
  StreamMatcher matches = [&name](const cluster::TableStream& stream) {
    return stream_label(stream.created_ms) == name.label;
  };
  co_return co_await consult_stream(context, name.table, std::move(matches));
}

bool may_have_shard(const Context& context, const cluster::TableStream& stream,
                    const StreamShardId& id) {
  const std::shared_ptr<const cluster::View> view = context.services().metadata.view();
  const cluster::StrongBucket* const bucket = view->strong(context.bucket());
  if (bucket == nullptr || id.shard.number >= bucket->count()) return false;
  return id.shard.depth == stream.first_depth ? id.created_ms == stream.created_ms
                                              : id.created_ms > stream.created_ms;
}

Task<Expected<strong::StreamPage>> read_stream_page(const Context& context, unsigned shard,
                                                    strong::StreamCall request) {
  const OperationTimer timer(context.call, context.call.request.received);
  auto reading = context.services().strong.read_stream(context.target(), {shard}, request);
  auto pages = co_await std::move(reading);
  if (request.limit > 0)
    timer.record(kv::Operation::scan, context.call.name, operation_status(pages));
  if (pages) co_return std::move(pages->front());
  if (pages.error().code == strong::FailureCode::cursor_too_old) co_return trimmed_data();
  co_return error_of(pages.error());
}

std::size_t stream_page_size(const strong::StreamPage& page) {
  std::size_t bytes = 0;
  for (const strong::StreamRecord& record : page.records)
    bytes += record.key.size() + record.old_value.size() + record.new_value.size();
  return bytes;
}

}  // namespace

Task<Expected<std::string>> list_streams(Context& context) {
  const Expected<ListStreamsRequest> request = parse_list_streams(context.body);
  if (!request) co_return request.error();
  const std::string& name = request->table;
  if (!name.empty() && !may_see_table(context.call, name))
    if (auto denial = context.authorize(stream_verbs, name)) co_return *std::move(denial);
  TableCatalog catalog(context.call, context.deadline());
  const Expected<void> current = co_await catalog.catch_up();
  if (!current) co_return current.error();
  std::vector<SharedTable> tables = known_streams(context, name);
  if (!name.empty() && tables.empty() && !catalog.known(name)) co_return table_not_found(name);
  std::erase_if(tables, [&context](const SharedTable& table) {
    return !may_see_table(context.call, table->name);
  });
  co_return stream_list_json(context.bucket(), tables, *request);
}

// It needs every shard: readers would take a shard that is left out for one that has expired.
Task<Expected<std::string>> describe_stream(Context& context) {
  const Expected<DescribeStreamRequest> request = parse_describe_stream(context.body);
  if (!request) co_return request.error();
  const Expected<SharedTable> table = co_await open_named_stream(context, request->stream);
  if (!table) co_return table.error();
  const strong::StreamCall survey{(*table)->stream->id};
  std::map<unsigned, strong::StreamPage> reports;
  Lineage lineage = trace_lineage(**table, reports);
  while (!lineage.missing.empty()) {
    auto pages =
        co_await context.services().strong.read_stream(context.target(), lineage.missing, survey);
    if (!pages) co_return error_of(pages.error());
    for (std::size_t at = 0; at < pages->size(); ++at)
      reports.emplace(lineage.missing[at], std::move((*pages)[at]));
    lineage = trace_lineage(**table, reports);
  }
  if (!request->parent.empty() && !lineage.shards.contains(request->parent))
    co_return stream_shard_not_found();
  co_return stream_description_json(context.bucket(), **table, lineage, *request);
}

Task<Expected<std::string>> get_shard_iterator(Context& context) {
  const Expected<IteratorRequest> request = parse_get_iterator(context.body);
  if (!request) co_return request.error();
  const Expected<SharedTable> table = co_await open_named_stream(context, request->stream);
  if (!table) co_return table.error();
  const cluster::TableStream& stream = *(*table)->stream;
  const std::optional<StreamShardId> id = parse_shard_id(request->shard);
  if (!id) co_return stream_shard_not_found();
  if (!may_have_shard(context, stream, *id)) {
    TableCatalog catalog(context.call, context.deadline());
    const Expected<void> current = co_await catalog.catch_up();
    if (!current) co_return current.error();
    if (!may_have_shard(context, stream, *id)) co_return stream_shard_not_found();
  }
  strong::StreamCall probe{.stream = stream.id,
                           .depth = id->shard.depth,
                           .settled = request->type == IteratorRequest::Type::latest};
  Expected<strong::StreamPage> report = co_await read_stream_page(context, id->shard.number, probe);
  if (!report) co_return report.error();
  Expected<ShardIterator> iterator = seek_shard(**table, id->shard, *request, *report);
  if (!iterator) co_return iterator.error();
  if (iterator->from && iterator->from->position < report->oldest) {
    // Only the shard knows whether one of the dropped records comes after this position.
    probe.from = iterator->from;
    report = co_await read_stream_page(context, id->shard.number, probe);
    if (!report) co_return report.error();
  }
  iterator->issued = context.services().clock.wall();
  co_return shard_iterator_json(
      *iterator, resuming_number(stream, id->shard, iterator->from.value_or(report->next)));
}

Task<Expected<std::string>> get_records(Context& context) {
  const Services& with = context.services();
  Expected<RecordsRequest> request = parse_get_records(context.body, with.clock.wall());
  if (!request) co_return request.error();
  ShardIterator& iterator = request->iterator;
  if (auto denial = context.authorize(stream_verbs, iterator.table)) co_return *std::move(denial);
  StreamMatcher matches = [&iterator](const cluster::TableStream& stream) {
    return stream.id == iterator.stream;
  };
  const Expected<SharedTable> table =
      co_await consult_stream(context, iterator.table, std::move(matches));
  if (!table) co_return table.error();

  Reservation memory(with.read_budget, {ReadDemand::Kind::watch, iterator.table, request->limit,
                                        2 * dynamodb::item_size_max, strong::listing_bytes_max});
  if (!memory.granted()) co_await wait_for_memory(context.call, memory, context.deadline());
  if (!memory.granted()) co_return ApiError(problem_of(too_much_unsent()));
  const strong::StreamCall read{iterator.stream, iterator.shard.depth, iterator.from,
                                request->limit};
  const Expected<strong::StreamPage> page =
      co_await read_stream_page(context, iterator.shard.number, read);
  if (!page) co_return page.error();
  const std::size_t bytes = stream_page_size(*page);
  memory.hold(bytes);
  iterator.issued = with.clock.wall();
  const Expected<std::optional<ShardIterator>> next = iterator_after(**table, iterator, *page);
  if (!next) co_return next.error();

  Expected<std::string> json;
  const auto render = [&] {
    json = stream_records_json(**table, iterator.shard, page->records, *next);
  };
  if (needs_lane(bytes)) {
    const std::optional<ApiError> late = co_await run_on_lane(context.call, render);
    if (late) co_return *late;
  } else {
    render();
  }
  if (json) memory.hold(json->size());
  co_return json;
}

}  // namespace ouro::api::ddb
