// The pages of a `siblings` or `lww` bucket.
#include "api/data/page_source.hpp"
#include "api/data/scan_json.hpp"
#include "api/http/meter.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/url.hpp"

#include <utility>

namespace ouro::api {
namespace {

/// What is missing was said by the lister; here, what the client may do.
Problem problem_with_list(const kv::Failure& failure) {
  Problem problem = problem_of(failure);
  if (failure.code == kv::FailureCode::quorum_not_met)
    problem.detail += ". Use partial=1 to list the available keys, or retry when the nodes are up";
  return problem;
}

class ReplicaPages final : public PageSource {
 public:
  ReplicaPages(kv::Lister& lister, LoopQueue& queue, kv::List list)
      : lister_(lister), queue_(queue), list_(std::move(list)) {}

  Task<Checked<EncodedPage>> read(PageRequest request) override {
    kv::List list = list_;
    list.cursor = std::move(request.cursor);
    list.limit = request.limit;
    list.deadline = request.deadline;
    kv::Outcome<kv::Listing> listing = co_await lister_.list(std::move(list));
    if (!listing) co_return problem_with_list(listing.error());
    if (!queue_.try_inline()) co_await queue_.turn();
    std::string text = (request.lines ? listing_lines : listing_json)(*listing, list_.values);
    if (request.lines && listing->partial) text += partial_line();
    EncodedPage page{std::move(text), listing->items.size(), listing->more,
                     std::move(listing->cursor), std::move(listing->missed)};
    page.journey.read_pool = listing->waited;
    co_return page;
  }

 private:
  kv::Lister& lister_;
  LoopQueue& queue_;
  const kv::List list_;
};

}  // namespace

std::string missed_names(const std::vector<std::string>& missed) {
  std::string names;
  for (const std::string& name : missed)
    names.append(names.empty() ? "" : ", ").append(percent_encode(name, false));
  return names;
}

void set_missed(HttpResponse& response, const std::vector<std::string>& missed) {
  if (!missed.empty()) response.set("Ouro-Missed", missed_names(missed));
}

std::unique_ptr<PageSource> replica_pages(const Services& services, kv::List list) {
  return std::make_unique<ReplicaPages>(services.lister, services.meter.queue(), std::move(list));
}

}  // namespace ouro::api
