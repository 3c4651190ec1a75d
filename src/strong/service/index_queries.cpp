#include "strong/service/index_queries.hpp"

#include "base/hash.hpp"
#include "kv/scan/late_page.hpp"
#include "runtime/coroutine.hpp"
#include "strong/model/index/index_census.hpp"
#include "strong/model/index/index_rows.hpp"
#include "strong/model/index/json_schema.hpp"
#include "strong/service/listing.hpp"
#include "strong/service/page_rounds.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

/// The matches that one round of an aggregation asks for.
constexpr std::size_t aggregated_items_max = 8192;

std::optional<Failure> check_index_read(const BucketRoute& route, const Target& target,
                                        const List& keys) {
  if (auto failure = check_list(keys)) return failure;
  return target.restoring ? std::nullopt : route.check_restore(TxnRange{keys.prefix});
}

/// The prefix of the keys that a query reads: a whole partition, as far as the index covers it.
Outcome<std::string> queried_prefix(const cluster::IndexDefinition& index, const JsonSchema& schema,
                                    const std::string& prefix) {
  const std::string& keys = index.prefix.starts_with(prefix) ? index.prefix : prefix;
  const std::optional<std::string_view> partition = schema.rows().partition_of(keys);
  // A narrower prefix is rejected: the cursor would reveal values of keys outside it.
  if (index.covers(keys) && partition && (keys == index.prefix || keys == *partition)) return keys;
  std::string detail = "index " + index.name;
  if (!index.covers(keys))
    detail += " has only the keys that begin with \"" + index.prefix + "\"";
  else if (!schema.rows().partition_of(index.prefix))
    detail += " needs a prefix that ends with its first \"" + index.delimiter + "\", such as \"" +
              index.prefix + "tenant" + index.delimiter + "\"";
  else if (index.prefix.empty())
    detail += " has no delimiter, so the query takes no prefix";
  else
    detail += " takes no longer prefix than its own, \"" + index.prefix + "\"";
  return Failure{FailureCode::bad_query, std::move(detail)};
}

/// One page of a query in the making.
class QueryRun {
 public:
  QueryRun(ShardClient& client, BucketRoute route, IndexQuery query, Instant deadline)
      : client_(client), route_(std::move(route)), query_(std::move(query)), deadline_(deadline) {}

  /// Validates the query, and resumes from its cursor.
  std::optional<Failure> open(const Target& target) {
    const std::shared_ptr<const cluster::View> view = client_.view();
    const cluster::IndexDefinitions indexes = view->indexes(target.bucket);
    const cluster::IndexDefinition* const index = cluster::find_index(indexes, query_.index);
    if (index == nullptr)
      return Failure{FailureCode::unknown_index,
                     cluster::unknown_index_text(target.bucket, query_.index, indexes)};
    const JsonSchema schema(*index);
    Outcome<std::string> prefix = queried_prefix(*index, schema, body().prefix);
    if (!prefix) return prefix.error();
    keys_ = {.prefix = *std::move(prefix),
             .limit = body().aggregation ? aggregated_items_max : query_.limit,
             .snapshot = query_.snapshot,
             .reverse = body().reverse};
    if (auto failure = check_index_read(route_, target, keys_)) return failure;
    range_ = {.index = index->id,
              .query = body().text.empty() ? "{}" : body().text,
              .partition = std::string(schema.rows().partition_of(keys_.prefix).value_or(""))};
    if (query_.cursor.empty() && !query_.snapshot &&
        route_.layout.shards_of(keys_.prefix).size() > 2)
      claim_ = schema.claim_of_matches(route_.layout, range_.partition, body().where).value_or("");
    return resume();
  }

  Task<Outcome<kv::QueryPage>> run() {
    const Instant enough = client_.clock().now() + (deadline_ - client_.clock().now()) / 3;
    if (query_.snapshot && cursor_.pins.empty()) {
      const Outcome<void> taken = co_await take_cut(client_, route_, keys_, cursor_, deadline_);
      if (!taken) co_return taken.error();
    }
    do {
      std::optional<MergedPage> owned;
      if (!claim_.empty()) owned = co_await ask_owner(enough);
      Outcome<MergedPage> merged = MergedPage();
      if (owned)
        merged = *std::move(owned);
      else
        merged = co_await gather_page(client_, route_, page_read());
      if (!merged && kv::ends_page_early(merged.error().code, page_.examined)) break;
      if (auto failure = take(std::move(merged))) co_return *failure;
    } while (more_ && keys_.limit > 0 && bytes_ < kv::query_page_bytes_max &&
             client_.clock().now() < enough);
    cursor_.next = index_mark() + frontier();
    if (more_)
      page_.cursor = format_cursor(cursor_, route_.founding_mark);
    else
      release_cut(client_, route_, keys_, cursor_);
    co_return std::move(page_);
  }

 private:
  const kv::QueryBody& body() const { return *query_.body; }
  std::string& frontier() { return keys_.reverse ? range_.end : range_.start; }
  /// Precedes the position in a cursor.
  std::string index_mark() const { return row_key(RowKind::index, range_.index); }
  PageCall page_call() const {
    return {.range = range_of(keys_),
            .items_max = 2,
            .bytes_max = std::numeric_limits<std::uint32_t>::max(),
            .reverse = keys_.reverse,
            .index = range_,
            .ignores_locks = route_.restoring};
  }
  PageRead page_read() const {
    PageOrder order{
        .call = page_call(), .limit = keys_.limit, .aggregates = body().aggregation.has_value()};
    return {std::move(order), keys_.prefix, cursor_, deadline_};
  }

  std::optional<Failure> resume() {
    cursor_ = {
        .first_era = route_.first_era,
        .scope = hash64(body().where.canonical_form(), hash64(query_.index, list_scope(keys_)))};
    if (query_.cursor.empty()) return std::nullopt;
    Outcome<Cursor> parsed =
        parse_cursor(query_.cursor, cursor_, route_.layout, keys_.prefix, route_.founding_mark);
    if (!parsed && parsed.error().code == FailureCode::invalid_argument)
      return Failure{FailureCode::bad_query,
                     "the cursor is malformed or belongs to another query: keep the index, where, "
                     "prefix, reverse and snapshot unchanged, or start without a cursor"};
    if (!parsed) return parsed.error();
    cursor_ = *std::move(parsed);
    if (!cursor_.next.starts_with(index_mark()))
      return Failure{FailureCode::cursor_too_old,
                     "the index was declared again during the query: start without a cursor"};
    frontier() = cursor_.next.substr(index_row_prefix_size);
    return std::nullopt;
  }

  /// The page of the one shard that has the unique value. None if all shards must be asked: the
  /// claim is only a hint, but a match in a ready index proves that there is no other.
  Task<std::optional<MergedPage>> ask_owner(Instant deadline) {
    const IndexStateCall lookup{{range_.index}, false, std::exchange(claim_, {})};
    LeaderCall to_claim{
        route_.address(route_.layout.shard_of_token(token_of_index_row(lookup.claim))),
        route_.encode(lookup), RetryState::Kind::read, deadline};
    const ShardResponse hint = co_await client_.call(std::move(to_claim));
    const auto* const found = std::get_if<IndexReports>(&hint);
    if (found == nullptr || found->owner.empty() || found->indexes.size() != 1 ||
        found->indexes[0].phase != IndexPhase::ready)
      co_return std::nullopt;
    LeaderCall to_owner{route_.address(route_.layout.shard_of(found->owner)),
                        route_.encode(page_call()), RetryState::Kind::read, deadline_};
    ShardResponse response = co_await client_.call(std::move(to_owner));
    auto* const page = std::get_if<Page>(&response);
    if (page == nullptr || !page->index || page->items.size() != 1 || page->more)
      co_return std::nullopt;
    MergedPage merged{{.items = std::move(page->items)}, page->index->examined};
    co_return merged;
  }

  std::optional<Failure> take(Outcome<MergedPage> merged) {
    const bool aggregates = body().aggregation.has_value();
    if (!merged) return merged.error();
    page_.examined += merged->examined;
    more_ = merged->listing.more;
    frontier() = std::move(merged->listing.next);
    for (Listed& item : merged->listing.items) {
      const std::string_view result = item.value.bytes.view();
      if (aggregates) {
        if (const Status added = kv::add_encoded_totals(page_.totals, result); !added)
          return Failure{FailureCode::too_many, added.error().message};
        continue;
      }
      --keys_.limit;
      bytes_ += item.key.size() + result.size();
      page_.items.push_back(
          {std::move(item.key), format_revision(item.value.etag), std::string(result)});
    }
    return std::nullopt;
  }

  ShardClient& client_;
  const BucketRoute route_;
  const IndexQuery query_;
  const Instant deadline_;
  List keys_;          // its limit is what the page still takes
  IndexRange range_;   // what is left
  std::string claim_;  // that every match has; empty: none, or not worth asking for
  Cursor cursor_;
  kv::QueryPage page_;
  std::size_t bytes_ = 0;
  bool more_ = true;
};

}  // namespace

Task<Outcome<kv::QueryPage>> query_index(ShardClient& client, Target target, IndexQuery query) {
  Outcome<BucketRoute> route = client.route(target.bucket);
  if (!route) co_return route.error();
  route->restoring = target.restoring;
  QueryRun page(client, *std::move(route), std::move(query), target.deadline);
  if (auto failure = page.open(target)) co_return *failure;
  co_return co_await page.run();
}

Task<Outcome<IndexListing>> scan_index_rows(ShardClient& client, Target target, IndexScan scan) {
  Outcome<BucketRoute> route = client.route(target.bucket);
  if (!route) co_return route.error();
  const List keys{.prefix = std::move(scan.key_prefix), .limit = scan.limit};
  if (auto failure = check_index_read(*route, target, keys)) co_return *failure;
  const Cursor unpinned;
  route->restoring = target.restoring;
  PageCall call{.range = range_of(keys),
                .values = scan.values,
                .reverse = scan.reverse,
                .index = IndexRange{scan.index, std::move(scan.start), std::move(scan.end)},
                .attributes = std::move(scan.attributes)};
  PageRead read{
      {std::move(call), scan.limit, scan.bytes_max}, keys.prefix, unpinned, target.deadline};
  Outcome<MergedPage> merged = co_await gather_page(client, *route, std::move(read));
  if (!merged) co_return merged.error();
  co_return std::move(merged->listing);
}

Task<Outcome<std::vector<IndexProgress>>> survey_indexes(ShardClient& client, Target target,
                                                         std::vector<std::uint64_t> indexes) {
  std::vector<IndexProgress> progress(indexes.size());
  if (indexes.empty()) co_return progress;
  if (indexes.size() > index_reports_max)
    co_return Failure{FailureCode::invalid_argument, "the status of too many indexes is requested"};
  Outcome<BucketRoute> route = client.route(target.bucket);
  if (!route) co_return route.error();
  const ShardRequest request = IndexStateCall{std::move(indexes), true};
  std::vector<std::uint32_t> shards;
  std::vector<ShardResponse> responses;
  do {
    shards = route->layout.all();
    const SharedBytes bytes = route->encode(request);
    std::vector<LeaderCall> calls;
    calls.reserve(shards.size());
    for (const std::uint32_t shard : shards)
      calls.push_back({route->address(shard), bytes, RetryState::Kind::read, target.deadline});
    responses = co_await client.call_all(std::move(calls));
  } while (std::ranges::any_of(responses, has_moved) && client.refresh(*route));
  std::vector<ShardReports> all(shards.size());
  for (std::size_t at = 0; at < shards.size(); ++at) {
    all[at].shard = shards[at];
    if (auto* const reports = std::get_if<IndexReports>(&responses[at]))
      all[at].reports = std::move(*reports);
  }
  for (std::size_t place = 0; place < progress.size(); ++place)
    progress[place] = progress_of(all, place);
  co_return progress;
}

}  // namespace ouro::strong
