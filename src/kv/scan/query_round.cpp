#include "kv/scan/query_round.hpp"

#include "kv/scan/list_items.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {

Result<KeyVerdict> QueryRound::judge(std::string_view key,
                                     const std::vector<PageValue>& records) const {
  const Result<std::vector<Sibling>> live = entries_of(records);
  if (!live) return live.error();
  return judge_.judge(key, *live, range_);
}

bool QueryRound::charge_turn(const std::vector<PageValue>& records) {
  for (const PageValue& record : records) turn_bytes_ += record.value.size();
  return turn_bytes_ <= judge_.bytes_per_turn;
}

void QueryRound::add(std::string_view key, KeyVerdict verdict) {
  if (!verdict.matches()) return;
  bytes_ += verdict.result.size();
  matches_.push_back({std::string(key), std::move(verdict)});
}

void QueryRound::stop_before(const std::string& position) {
  if (judge_.query.reverse)
    range_.start = position + '\0';
  else
    range_.end = position;
}

std::vector<QueryRound::Match> QueryRound::finish() {
  std::erase_if(matches_,
                [this](const Match& match) { return !range_.contains(match.verdict.position); });
  std::ranges::sort(matches_, [this](const Match& a, const Match& b) {
    return judge_.query.reverse ? b.verdict.position < a.verdict.position
                                : a.verdict.position < b.verdict.position;
  });
  return std::move(matches_);
}

}  // namespace ouro::kv
