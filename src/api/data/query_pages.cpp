// Runs the pages of a query, and writes them as JSON.
#include "api/data/query_json.hpp"
#include "api/data/query_source.hpp"
#include "api/data/shard_query.hpp"
#include "api/http/routes.hpp"
#include "kv/scan/querier.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::api {
namespace {

Task<Checked<kv::Listing>> replica_values(kv::Lister& lister, kv::List list) {
  kv::Outcome<kv::Listing> listing = co_await lister.list(std::move(list));
  if (!listing) co_return problem_of(listing.error());
  co_return *std::move(listing);
}

class QueryPages final : public PageSource {
 public:
  QueryPages(const Services& services, kv::IndexQuery query, bool snapshot)
      : services_(services),
        query_(std::move(query)),
        snapshot_(snapshot),
        strong_(is_strong_bucket(services, query_.list.bucket)),
        index_(services, {query_.list.bucket, query_.index}) {}

  Task<Checked<EncodedPage>> read(PageRequest request) override {
    kv::IndexQuery query = query_;
    query.list.cursor = std::move(request.cursor);
    query.list.limit = request.limit;
    query.list.deadline = request.deadline;
    Checked<kv::QueryPage> page = co_await run(std::move(query), request.memory);
    if (!page) co_return with_remedy(page.error());
    std::string text = request.lines ? match_lines(*page) : query_page_json(*page, *query_.body);
    const bool more = !page->cursor.empty();
    const kv::Journey journey{.read_pool = page->waited};
    co_return EncodedPage{
        std::move(text),         page->items.size(), more,    std::move(page->cursor),
        std::move(page->missed), page->examined,     journey, page->totals.overall.count > 0};
  }

 private:
  Problem with_remedy(Problem problem) const {
    if (snapshot_ && query_.body->aggregation && problem.code == "cursor_too_old")
      problem.detail +=
          ", or do without a snapshot: pass snapshot=0, or --no-snapshot to ouro query";
    return problem;
  }

  Task<Checked<kv::QueryPage>> run(kv::IndexQuery query, Reservation* memory) const {
    const bool may_scan = query.index.empty();
    if (strong_ && !may_scan) {
      strong::IndexQuery page{std::move(query.index), std::move(query.body), query.list.limit,
                              std::move(query.list.cursor), snapshot_};
      co_return co_await index_.read(std::move(page), query.list.deadline);
    }
    if (!strong_) {
      kv::Outcome<kv::QueryPage> page = co_await services_.querier.query(query);
      if (page) co_return *std::move(page);
      if (!may_scan || page.error().code != kv::FailureCode::index_building)
        co_return problem_of(page.error());
    }
    co_return co_await by_scan(std::move(query.list), memory);
  }

  Task<Checked<kv::QueryPage>> by_scan(kv::List list, Reservation* memory) const {
    const std::shared_ptr<const cluster::View> view = services_.metadata.view();
    if (const auto wrong = kv::check_queryable(*view, list.bucket)) co_return problem_of(*wrong);
    ValueScan scan = value_scan(services_, list.bucket, snapshot_);
    scan.memory = memory;
    co_return co_await filter_scan(std::move(scan), std::move(list), *query_.body, *view,
                                   services_);
  }

  const Services& services_;
  const kv::IndexQuery query_;
  const bool snapshot_;
  const bool strong_;
  const ShardQuery index_;
};

}  // namespace

ValueScan value_scan(const Services& services, const std::string& bucket, bool snapshot) {
  if (snapshot || is_strong_bucket(services, bucket)) return shard_values(services, snapshot);
  return {std::bind_front(replica_values, std::ref(services.lister))};
}

std::unique_ptr<PageSource> query_pages(const Services& services, kv::IndexQuery query,
                                        bool snapshot) {
  return std::make_unique<QueryPages>(services, std::move(query), snapshot);
}

}  // namespace ouro::api
