#include "kv/flow/slow_requests.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace ouro::kv {

void SlowRequests::note(SlowRequest request) {
  std::vector<SlowRequest>& now = minutes_.front();
  now.push_back(std::move(request));
  std::ranges::push_heap(now, std::ranges::greater{}, &SlowRequest::time);
  if (now.size() > per_minute) {
    std::ranges::pop_heap(now, std::ranges::greater{}, &SlowRequest::time);
    now.pop_back();
  }
  if (now.size() == per_minute) bar_ = now.front().time;
}

void SlowRequests::next_minute() {
  minutes_.emplace_front();
  if (minutes_.size() > minutes) minutes_.pop_back();
  bar_ = {};
}

std::vector<SlowRequest> SlowRequests::list() const {
  std::vector<SlowRequest> all;
  for (const std::vector<SlowRequest>& minute : minutes_) {
    std::vector<SlowRequest> sorted = minute;
    std::ranges::stable_sort(sorted, std::ranges::greater{}, &SlowRequest::time);
    all.insert(all.end(), sorted.begin(), sorted.end());
  }
  return all;
}

}  // namespace ouro::kv
