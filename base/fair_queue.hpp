// Orders waiting work so that the class that has used least goes next. This is start-time fair
// queueing (Goyal, Vin and Cheng 1996), with costs that are known only afterwards.
#pragma once

#include "base/work_class.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <utility>

namespace ouro {

/// Items of one class and stage keep their order. Pure; its owner locks it and bounds its size.
template <class Item>
class FairQueue {
 public:
  using Cost = std::chrono::nanoseconds;
  static constexpr unsigned tenant_weight = 16;
  /// Begun items pass a fresh one of their class only this often, since peers may never run out.
  static constexpr unsigned passes_max = 16;

  /// A class that was idle is ahead of the busy ones by at most `credit`.
  explicit FairQueue(Cost credit) : credit_(credit) {}

  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  std::size_t size(WorkClass of) const {
    const auto found = flows_.find(of);
    return found == flows_.end() ? 0 : found->second.size();
  }
  /// The number of classes that have items.
  std::size_t classes() const { return order_.size(); }
  /// At least 1. Every other class has tenant_weight.
  void set_background_weight(unsigned weight) { background_weight_ = weight; }

  void push(WorkClass of, WorkStage stage, Item item) {
    Flow& flow = flow_of(of);
    if (flow.size() == 0) order_.emplace(flow.used, of);
    (stage == WorkStage::begun ? flow.begun : flow.fresh).push_back(std::move(item));
    ++size_;
  }

  /// The item that pop() would take. The queue must not be empty.
  const Item& front() const {
    const Flow& flow = flows_.at(order_.begin()->second);
    return (flow.fresh.empty() || flow.begun_passes() ? flow.begun : flow.fresh).front();
  }

  /// Removes an item that is waiting, in linear time.
  void erase(WorkClass of, WorkStage stage, const Item& item) {
    Flow& flow = flows_.at(of);
    std::deque<Item>& items = stage == WorkStage::begun ? flow.begun : flow.fresh;
    items.erase(std::find(items.begin(), items.end(), item));
    --size_;
    if (flow.size() == 0) order_.erase({flow.used, of});
  }

  /// Takes the next item. The queue must not be empty.
  std::pair<WorkClass, Item> pop() {
    const WorkClass of = order_.begin()->second;
    Flow& flow = flows_.at(of);
    virtual_time_ = std::max(virtual_time_, flow.used);
    const bool passes = flow.begun_passes();
    flow.passes = passes ? flow.passes + 1 : 0;
    std::deque<Item>& items = passes || flow.fresh.empty() ? flow.begun : flow.fresh;
    std::pair<WorkClass, Item> next(of, std::move(items.front()));
    items.pop_front();
    --size_;
    if (flow.size() == 0) order_.erase(order_.begin());
    return next;
  }

  /// Counts what an item from pop() has cost. A negative cost corrects an estimate.
  void charge(WorkClass of, Cost cost) {
    Flow& flow = flow_of(of);
    const bool waits = order_.erase({flow.used, of}) > 0;
    flow.used += of == WorkClass::background ? cost * tenant_weight / background_weight_ : cost;
    if (waits) order_.emplace(flow.used, of);
  }

 private:
  struct Flow {
    Cost used = Cost::min();
    unsigned passes = 0;
    std::deque<Item> begun;
    std::deque<Item> fresh;

    std::size_t size() const { return begun.size() + fresh.size(); }
    bool begun_passes() const { return !begun.empty() && !fresh.empty() && passes < passes_max; }
  };

  Flow& flow_of(WorkClass of) {
    constexpr std::size_t idle_flows_max = 256;
    if (flows_.size() > 2 * order_.size() + idle_flows_max)
      std::erase_if(flows_, [](const auto& each) { return each.second.size() == 0; });
    Flow& flow = flows_[of];
    if (flow.size() == 0) flow.used = std::max(flow.used, virtual_time_ - credit_);
    return flow;
  }

  Cost credit_;
  Cost virtual_time_{};  // the most that a class had used when it was served
  unsigned background_weight_ = tenant_weight / 4;
  std::size_t size_ = 0;
  std::map<WorkClass, Flow> flows_;
  std::set<std::pair<Cost, WorkClass>> order_;  // of the flows that have items
};

}  // namespace ouro
