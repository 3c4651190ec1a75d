#include "kv/scan/unmerged_keys.hpp"

#include "kv/archive/archive_lookup.hpp"
#include "kv/scan/list_items.hpp"
#include "kv/scan/wanted_keys.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace ouro::kv {

Task<Result<std::vector<NodeId>>> correct_diverged(Collaborators with, std::vector<NodeId> nodes,
                                                   std::span<MergedKey> keys, Instant deadline) {
  const auto lacks_bytes = [](const PageValue& value) { return value.value.empty(); };
  std::vector<MergedKey*> diverged;
  std::vector<UnmergedKey> unmerged;
  for (MergedKey& key : keys) {
    if (!key.diverged || std::ranges::any_of(key.live, lacks_bytes)) continue;
    Result<std::vector<Sibling>> live = entries_of(key.live);
    if (!live) co_return live.error();
    diverged.push_back(&key);
    unmerged.push_back({key.data_key, std::move(*live)});
  }
  std::vector<NodeId> silent =
      co_await consult_archives(with, std::move(nodes), unmerged, deadline);
  for (std::size_t i = 0; i < unmerged.size(); ++i)
    if (unmerged[i].changed)
      diverged[i]->live = page_key({}, {std::move(unmerged[i].live), {}}, true, true).live;
  co_return silent;
}

}  // namespace ouro::kv
