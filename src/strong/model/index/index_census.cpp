#include "strong/model/index/index_census.hpp"

#include "kv/model/index/index_report.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::strong {
namespace {

void add_examples(std::vector<std::string>& keys, const std::vector<std::string>& more) {
  keys.insert(keys.end(), more.begin(), more.end());
  std::ranges::sort(keys);
  keys.resize(std::min(keys.size(), kv::oversized_keys_listed));
}

}  // namespace

IndexProgress progress_of(std::span<const ShardReports> shards, std::size_t place) {
  IndexProgress progress;
  std::size_t responded = 0, built = 0, failed = 0;
  bool confirmed = false;
  for (const auto& [shard, reports] : shards) {
    if (!reports || place >= reports->indexes.size()) {
      progress.waiting_for.push_back(shard);
      continue;
    }
    const ShardIndexReport& report = reports->indexes[place];
    ++responded;
    confirmed = confirmed || report.phase == IndexPhase::ready;
    if (report.phase == IndexPhase::built || report.phase == IndexPhase::ready)
      ++built;
    else if (report.phase == IndexPhase::failed)
      ++failed;
    else
      progress.waiting_for.push_back(shard);
    if (progress.duplicates.empty()) progress.duplicates = report.duplicates;
    add_examples(progress.oversized, report.oversized);
    add_examples(progress.unchecked, report.unchecked);
  }
  if (confirmed && built == responded) built = shards.size();
  if (built == shards.size()) progress.state = IndexProgress::State::ready;
  if (failed > 0 && failed == responded) progress.state = IndexProgress::State::failed;
  if (progress.state != IndexProgress::State::building) progress.waiting_for.clear();
  progress.percent = static_cast<unsigned>(100 * built / shards.size());
  std::ranges::sort(progress.waiting_for);
  return progress;
}

}  // namespace ouro::strong
