#include "strong/model/index/index_census.hpp"

#include "kv/model/index/index_report.hpp"

#include <algorithm>

namespace ouro::strong {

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
    progress.oversized.insert(progress.oversized.end(), report.oversized.begin(),
                              report.oversized.end());
  }
  if (confirmed && built == responded) built = shards.size();
  if (built == shards.size()) progress.state = IndexProgress::State::ready;
  if (failed > 0 && failed == responded) progress.state = IndexProgress::State::failed;
  if (progress.state != IndexProgress::State::building) progress.waiting_for.clear();
  progress.percent = static_cast<unsigned>(100 * built / shards.size());
  std::ranges::sort(progress.waiting_for);
  std::ranges::sort(progress.oversized);
  progress.oversized.resize(std::min(progress.oversized.size(), kv::oversized_keys_listed));
  return progress;
}

}  // namespace ouro::strong
