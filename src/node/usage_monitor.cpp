#include "node/usage_monitor.hpp"

#include "api/monitoring/usage/size_report.hpp"
#include "api/monitoring/usage/usage_json.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

constexpr Duration quota_poll_interval = std::chrono::seconds(2);
constexpr Duration size_poll_timeout = std::chrono::seconds(1);
constexpr Duration all_sizes_interval = std::chrono::minutes(1);
/// Larger clusters poll less often, so that the cost for each node stays the same.
constexpr Duration poll_time_per_node = std::chrono::milliseconds(20);
constexpr Duration poll_time_per_part = std::chrono::microseconds(200);

bool has_quotas(const cluster::View& view) {
  return view.defaults().quota != 0 ||
         std::ranges::any_of(view.bucket_classes(),
                             [](const auto& bucket) { return bucket.second.quota != 0; });
}

}  // namespace

UsageMonitor::UsageMonitor(Parts parts)
    : parts_(parts),
      sizes_("quota_monitor", parts.loop, std::bind_front(&UsageMonitor::poll_sizes, this)) {
  parts.documents.provide(api::traffic_document,
                          [this](const api::DocumentRequest&) { return own_traffic(); });
}

Task<std::string> UsageMonitor::own_traffic() const {
  co_return api::traffic_rates_json(parts_.usage.rates());
}

Task<void> UsageMonitor::start() {
  sizes_.start();
  co_return;
}

Task<void> UsageMonitor::close() { co_await sizes_.close(); }

Task<WorkerStep> UsageMonitor::poll_sizes() {
  const Instant now = parts_.loop.clock().now();
  // Only a later scrape can show the result, so measuring begins once scrapes keep coming.
  const bool scraped = parts_.usage.sizes_wanted.exchange(false);
  if (scraped && all_sizes_due_ == Instant()) all_sizes_due_ = now + all_sizes_interval;
  const bool all = scraped && now >= all_sizes_due_;
  api::NodeUsage::Sizes sizes = parts_.usage.sizes();
  if (!all && sizes.with_quota->empty() && !has_quotas(*parts_.metadata.view()))
    co_return WorkerStep::idle(quota_poll_interval);
  api::DocumentRequest request{api::size_report_document};
  if (all) request.parameters.emplace_back("all", "1");
  auto asking = parts_.documents.of_all(std::move(request), {}, size_poll_timeout);
  const std::vector<api::NodeDocument> nodes = co_await std::move(asking);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  cluster::StoredSizes found = api::sum_size_reports(nodes, *view, *sizes.with_quota);
  if (all) {
    sizes.all = std::make_shared<const cluster::StoredSizes>(found);
    all_sizes_due_ = now + all_sizes_interval;
  }
  std::erase_if(found, [&view](const auto& size) { return view->bucket(size.first).quota == 0; });
  const Duration pause =
      std::ssize(nodes) * (poll_time_per_node + std::ssize(found) * poll_time_per_part);
  sizes.with_quota = std::make_shared<const cluster::StoredSizes>(std::move(found));
  parts_.metadata.set_stored_sizes(sizes.with_quota);
  parts_.usage.set_sizes(std::move(sizes));
  co_return WorkerStep::idle(std::max(quota_poll_interval, pause));
}

}  // namespace ouro::node
