// Hints as a part of a list.
#include "kv/hints/hint.hpp"
#include "kv/model/merge.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/scan/page_scan.hpp"
#include "kv/scan/wanted_keys.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t token_size = 8;

struct Kept {
  Object object;
  DotSet seen;
};
using KeptKeys = std::map<std::string, Kept>;

/// The hints for a target whose tokens lie in a range of data keys, and perhaps some beside it.
engine::Range hints_in(const engine::Range& range, NodeId target) {
  const std::string prefix = hint_prefix(target);
  return {prefix + range.start.substr(0, token_size),
          prefix_end(prefix + range.end.substr(0, token_size))};
}

std::vector<NodeId> targets_of(const cluster::Replicas& replicas) {
  std::vector<NodeId> targets(replicas.writes.begin(), replicas.writes.end());
  for (const NodeId node : replicas.joint)
    if (std::ranges::find(targets, node) == targets.end()) targets.push_back(node);
  return targets;
}

PageKey kept_key(const std::string& data_key, Kept kept, bool values) {
  // All that the frames did away with is dead for this key, whoever still has it.
  kept.object.rest.add(kept.seen);
  kept.object.rest.subtract(live_dots(kept.object));
  return page_key(data_key, std::move(kept.object), values);
}

}  // namespace

Result<Page> read_kept(engine::Db& db, const cluster::View& view, const PageOrder& order,
                       const PageLimits& limits) {
  const WantedKeys wanted(order);
  Page page;
  std::size_t bytes = 0;
  for (const ring::Arc arc : order.arcs) {
    const engine::Range range = wanted.range(arc);
    KeptKeys keys;
    for (const NodeId target : targets_of(view.replicas(arc, order.n))) {
      const auto rows = db.scan(hints_table, hints_in(range, target));
      for (rows->seek_to_first(); rows->valid(); rows->next()) {
        const Result<Hint> hint = decode_hint(rows->key(), SharedBytes(std::string(rows->value())));
        if (!hint) return hint.error();
        const bool inside =
            hint->data_key >= range.start && (range.end.empty() || hint->data_key < range.end);
        if (!inside || !wanted(hint->data_key)) continue;
        bytes += rows->value().size();
        if (bytes > limits.visited_bytes)
          return Error{ErrorCode::busy, "too much is kept for other nodes to be listed"};
        Kept& kept = keys[hint->data_key];
        merge(kept.object, kept.seen, hint->frame);
      }
      if (const Status status = rows->status(); !status) return status.error();
    }
    ArcPage told;
    told.arc = arc;
    for (auto& [data_key, kept] : keys)
      told.keys.push_back(kept_key(data_key, std::move(kept), order.values));
    page.arcs.push_back(std::move(told));
  }
  return page;
}

}  // namespace ouro::kv
