// Queues that share a link equally, by bytes (fair queueing; Demers, Keshav and Shenker 1989).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

namespace ouro {

/// Unlike in FairQueue, costs are known in advance, as `Item::bytes`, and a flow can be blocked.
/// Pure; its owner bounds it.
template <class Key, class Item>
class FlowQueues {
 public:
  using Items = std::deque<Item>;
  struct Flow {
    explicit Flow(std::int64_t start) : used(start) {}
    std::int64_t used;
    Items items;
  };

  /// Includes the flows that were emptied since the last pop().
  const std::map<Key, Flow>& flows() const { return flows_; }
  Items& items(const Key& key) { return flows_.try_emplace(key, share_).first->second.items; }

  /// `offer(key, items)` points to the item that a flow would send, or to their end. Takes the one
  /// after which its flow has used least.
  template <class Offer>
  std::optional<Item> pop(const Offer& offer) {
    std::erase_if(flows_, [](const auto& each) { return each.second.items.empty(); });
    Flow* next = nullptr;
    typename Items::iterator chosen;
    std::int64_t least = INT64_MAX;
    for (auto& [key, flow] : flows_) {
      const auto item = offer(key, flow.items);
      if (item == flow.items.end() || flow.used + cost(*item) >= least) continue;
      least = flow.used + cost(*item);
      next = &flow;
      chosen = item;
    }
    if (next == nullptr) return std::nullopt;
    share_ += cost(*chosen) / std::ssize(flows_);
    next->used = std::clamp(least, share_ - lead_max, share_ + lead_max);
    std::optional<Item> item(std::move(*chosen));
    next->items.erase(chosen);
    return item;
  }

 private:
  /// Bounds the credit that a flow collects while it is blocked, and the debt of the others.
  static constexpr std::int64_t lead_max = std::int64_t{4} << 20;
  static std::int64_t cost(const Item& item) { return static_cast<std::int64_t>(item.bytes); }

  std::map<Key, Flow> flows_;
  std::int64_t share_ = 0;  // what a flow that always waited would have used; new ones start here
};

}  // namespace ouro
