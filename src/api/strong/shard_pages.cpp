// The pages of a strong bucket.
#include "api/data/page_source.hpp"
#include "api/data/query_source.hpp"
#include "api/strong/response_json.hpp"
#include "api/strong/strong_call.hpp"
#include "runtime/coroutine.hpp"

#include <functional>
#include <utility>

namespace ouro::api {
namespace {

class ShardPages final : public PageSource {
 public:
  ShardPages(const Services& services, const kv::List& list, bool snapshot, bool durable)
      : service_(services.strong),
        clock_(services.clock),
        bucket_(list.bucket),
        list_{list.prefix, list.start, list.end, list.limit,
              list.values, snapshot,   {},       list.reverse} {
    list_.durable = snapshot && durable;
  }

  Task<Checked<EncodedPage>> read(PageRequest request) override {
    list_.cursor = std::move(request.cursor);
    list_.limit = request.limit;
    strong::Target target{bucket_, request.deadline};
    strong::Outcome<strong::Listing> page = co_await service_.list(std::move(target), list_);
    if (!page) co_return problem_of(page.error());
    const auto encode = request.lines ? strong_listing_lines : strong_listing_json;
    std::string text = encode(*page, list_, clock_.wall());
    co_return EncodedPage{std::move(text), page->items.size(), page->more, std::move(page->cursor)};
  }

 private:
  strong::Service& service_;
  const Clock& clock_;
  const std::string bucket_;
  strong::List list_;
};

Task<Checked<kv::Listing>> read_shard_values(strong::Service& service, bool snapshot,
                                             kv::List list) {
  strong::Target target{list.bucket, list.deadline};
  strong::List range{list.prefix, list.start, list.end,    list.limit,
                     list.values, snapshot,   list.cursor, list.reverse};
  strong::Outcome<strong::Listing> page =
      co_await service.list(std::move(target), std::move(range));
  if (!page) co_return problem_of(page.error());
  kv::Listing listing;
  listing.more = page->more;
  listing.cursor = std::move(page->cursor);
  for (strong::Listed& item : page->items)
    listing.items.push_back(
        {std::move(item.key), 1, found_value(std::move(item.value), 0), item.size});
  co_return listing;
}

}  // namespace

ValueScan shard_values(const Services& services, bool snapshot) {
  return {std::bind_front(read_shard_values, std::ref(services.strong), snapshot), snapshot};
}

std::optional<Problem> problem_with_shard_list(const Call& call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) return target.error();
  return std::nullopt;
}

std::unique_ptr<PageSource> shard_pages(const Services& services, const kv::List& list,
                                        bool snapshot, bool durable) {
  return std::make_unique<ShardPages>(services, list, snapshot, durable);
}

}  // namespace ouro::api
