#include "strong/leader/lease_collector.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

/// It keeps the decision within one write.
constexpr std::size_t collected_keys_max = 200;
constexpr Duration collection_timeout = std::chrono::seconds(2);

}  // namespace

LeaseCollector::LeaseCollector(TermContext& term, Coordinator& coordinator,
                               std::move_only_function<void(Revision)> collected)
    : term_(term), coordinator_(coordinator), collected_(std::move(collected)) {}

void LeaseCollector::add(Revision lease) {
  for (const std::string& key : term_.leases.records().at(lease).keys) {
    Queue& queue = queues_[term_.layout.shard_of(key)];
    if (queue.batch == 0) queue.batch = collected_keys_max;
    std::deque<Revision>& leases = queue.leases;
    if (leases.empty() || leases.back() != lease) leases.push_back(lease);
  }
}

void LeaseCollector::collect() {
  if (std::exchange(splits_, term_.layout.splits) != term_.layout.splits)
    for (const auto& [lease, record] : term_.leases.records())
      if (record.row.ended) add(lease);
  for (const auto& [shard, queue] : queues_) start(shard);
}

void LeaseCollector::start(std::uint32_t shard) {
  Queue& queue = queues_[shard];
  if (queue.running || term_.journal.congested()) return;
  std::vector<Attachment> listed;
  std::vector<Revision> leases;
  for (; !queue.leases.empty() && listed.size() < queue.batch; queue.leases.pop_front()) {
    const auto record = term_.leases.records().find(queue.leases.front());
    if (record == term_.leases.records().end()) {
      report(queue.leases.front());
      continue;
    }
    for (const std::string& key : record->second.keys) {
      if (listed.size() == queue.batch) break;
      if (term_.layout.shard_of(key) == shard) listed.push_back({record->first, key});
    }
    if (!listed.empty() && listed.back().lease == record->first) leases.push_back(record->first);
  }
  if (listed.empty()) return;
  queue.running = true;
  coordinator_.tidy_leases(std::move(listed), true, term_.host.now() + collection_timeout,
                           [this, shard, leases = std::move(leases)](bool succeeded) {
                             finish(shard, leases, succeeded);
                           });
}

void LeaseCollector::finish(std::uint32_t shard, const std::vector<Revision>& leases,
                            bool succeeded) {
  Queue& queue = queues_[shard];
  queue.running = false;
  // One key that a transaction holds blocks its whole batch, so batches shrink until it is alone.
  queue.batch = succeeded ? std::min(2 * queue.batch, collected_keys_max) : (queue.batch + 3) / 4;
  for (const Revision lease : leases) {
    if (!term_.leases.records().contains(lease))
      report(lease);
    else if (!succeeded || lease == leases.back())  // only the last one can have further keys here
      queue.leases.push_back(lease);
  }
  if (succeeded) start(shard);
}

void LeaseCollector::report(Revision lease) {
  term_.journal.after_commit(term_.journal.last(), [this, lease] { collected_(lease); });
}

}  // namespace ouro::strong
