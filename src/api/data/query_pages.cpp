// Runs the pages of a query, and writes them as JSON.
#include "api/data/query_source.hpp"
#include "api/http/json_text.hpp"
#include "api/http/routes.hpp"
#include "kv/scan/querier.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::api {
namespace {

void put_match(std::string& out, const kv::QueryMatch& match) {
  const std::size_t begin = out.size();
  put_json_bytes(out, "key", match.key);
  out[begin] = '{';  // instead of the comma
  put_json_name(out, "etag");
  put_json_text(out, match.etag);
  if (match.siblings > 1) out.append(R"(,"siblings":)").append(std::to_string(match.siblings));
  out.append(R"(,"document":)").append(match.document).append("}");
}

std::string match_lines(const kv::QueryPage& page) {
  std::string lines;
  for (const kv::QueryMatch& match : page.items) {
    put_match(lines, match);
    lines += '\n';
  }
  return lines;
}

std::string query_page_json(const kv::QueryPage& page, const kv::QueryBody& query) {
  std::string out = query.aggregation ? query.aggregation->json(page.totals) : R"({"items":[)";
  for (const kv::QueryMatch& match : page.items) {
    if (&match != page.items.data()) out += ',';
    put_match(out, match);
  }
  if (query.aggregation)
    out.pop_back();  // more members follow
  else
    out += ']';
  out += page.cursor.empty() ? R"(,"more":false)" : R"(,"more":true)";
  if (!page.cursor.empty()) put_json_bytes(out, "cursor", page.cursor);
  out.append(R"(,"examined":)").append(std::to_string(page.examined)).append("}\n");
  return out;
}

Task<Checked<kv::Listing>> replica_values(kv::Lister& lister, kv::List list) {
  kv::Outcome<kv::Listing> listing = co_await lister.list(std::move(list));
  if (!listing) co_return problem_of(listing.error());
  co_return *std::move(listing);
}

class QueryPages final : public PageSource {
 public:
  QueryPages(const Services& services, kv::IndexQuery query)
      : services_(services), query_(std::move(query)) {}

  Task<Checked<EncodedPage>> read(PageRequest request) override {
    kv::IndexQuery query = query_;
    query.list.cursor = std::move(request.cursor);
    query.list.limit = request.limit;
    query.list.deadline = request.deadline;
    Checked<kv::QueryPage> page = co_await run(std::move(query));
    if (!page) co_return page.error();
    std::string text = request.lines ? match_lines(*page) : query_page_json(*page, *query_.body);
    const bool more = !page->cursor.empty();
    co_return EncodedPage{std::move(text), page->items.size(), more, std::move(page->cursor),
                          std::move(page->missed)};
  }

 private:
  Task<Checked<kv::QueryPage>> run(kv::IndexQuery query) const {
    const bool may_scan = query.index.empty();
    if (!may_scan ||
        (services_.querier != nullptr && !is_strong_bucket(services_, query.list.bucket))) {
      kv::Outcome<kv::QueryPage> page = co_await services_.querier->query(query);
      if (page) co_return *std::move(page);
      if (!may_scan || page.error().code != kv::FailureCode::index_building)
        co_return problem_of(page.error());
    }
    co_return co_await by_scan(std::move(query.list));
  }

  Task<Checked<kv::QueryPage>> by_scan(kv::List list) const {
    const std::shared_ptr<const cluster::View> view = services_.metadata.view();
    if (const auto wrong = kv::check_queryable(*view, list.bucket)) co_return problem_of(*wrong);
    ValueScan scan = std::bind_front(replica_values, std::ref(services_.lister));
    if (is_strong_bucket(services_, list.bucket)) scan = shard_values(services_);
    co_return co_await filter_scan(std::move(scan), std::move(list), *query_.body, *view,
                                   services_.clock);
  }

  const Services& services_;
  const kv::IndexQuery query_;
};

}  // namespace

std::unique_ptr<PageSource> query_pages(const Services& services, kv::List list, std::string index,
                                        kv::QueryBody query) {
  auto body = std::make_shared<const kv::QueryBody>(std::move(query));
  return std::make_unique<QueryPages>(
      services, kv::IndexQuery{std::move(list), std::move(index), std::move(body)});
}

}  // namespace ouro::api
