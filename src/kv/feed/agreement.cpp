#include "kv/feed/agreement.hpp"

#include "base/check.hpp"

#include <set>
#include <utility>

namespace ouro::kv {

DotSet in_at_least(std::span<const DotSet> sets, std::size_t count) {
  check(count >= 1);
  std::vector<DotSet> in(count);  // in[i]: the dots in more than i of the sets so far
  for (const DotSet& set : sets) {
    for (std::size_t i = count - 1; i > 0; --i) in[i].add(in[i - 1].intersection(set));
    in[0].add(set);
  }
  return std::move(in.back());
}

Agreed agree(std::span<const ArcNews> answers, std::size_t majority) {
  std::vector<DotSet> seen;
  for (const ArcNews& answer : answers) seen.push_back(answer.seen);
  const DotSet agreed = in_at_least(seen, majority);
  Agreed result;
  DotSet named;
  std::set<std::string> keys;
  for (const ArcNews& answer : answers) {
    named.add(answer.others);
    for (const ChangedKey& key : answer.keys) {
      named.add(key.dots);
      if (key.dots.intersects(agreed)) keys.insert(key.data_key);
    }
  }
  result.told = agreed.intersection(named);
  result.lost = agreed.difference(named);
  result.keys.assign(keys.begin(), keys.end());
  return result;
}

}  // namespace ouro::kv
