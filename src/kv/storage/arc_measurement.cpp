#include "kv/storage/arc_measurement.hpp"

#include "engine/sampling.hpp"
#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"

#include <algorithm>
#include <cmath>
#include <set>
#include <string_view>
#include <vector>

namespace ouro::kv {
namespace {

/// An arc with this share of the sampled data has enough samples of its own.
constexpr double own_sample_share = 1.0 / 16;

struct KeysAndBytes {
  double keys = 0;
  double bytes = 0;
};
using FamilyTotals = std::map<unsigned, KeysAndBytes>;

void add_totals(FamilyTotals& sum, const FamilyTotals& part, double factor) {
  for (const auto& [family, total] : part) {
    sum[family].keys += total.keys * factor;
    sum[family].bytes += total.bytes * factor;
  }
}

struct ArcTally {
  FamilyTotals certain;       ///< Entries that stand only for themselves.
  FamilyTotals sampled;       ///< The others, weighted.
  double sampled_stored = 0;  ///< The arc's bytes on disk, without those of `certain`.
  /// The bucket that has most of the bytes, if one does (Boyer and Moore's majority vote).
  std::string leading_bucket;
  double lead = 0;

  void vote(std::string_view bucket, double bytes) {
    lead += bucket == leading_bucket ? bytes : -bytes;
    if (lead >= 0) return;
    leading_bucket = bucket;
    lead = -lead;
  }
};

Result<std::vector<ArcTally>> tally_arcs(const engine::Db& db, const cluster::View& view,
                                         std::size_t blocks) {
  const std::uint32_t arc_count = view.ring().arc_count();
  std::vector<ArcTally> arcs(arc_count);
  for (ring::Arc arc = 0; arc < arc_count; ++arc) {
    const auto stored = engine::stored_bytes(db, data_table, arc_range({arc, 1, arc_count}));
    if (!stored) return stored.error();
    arcs[arc].sampled_stored = static_cast<double>(*stored);
  }
  const auto add = [&](const engine::SampledEntry& entry) -> Status {
    const Result<DataKey> key = parse_data_key(entry.key);
    if (!key) return key.error();
    ArcTally& arc = arcs[view.arc_of(key->token)];
    const bool certain = entry.weight <= 1;
    if (certain) arc.sampled_stored = std::max(0.0, arc.sampled_stored - entry.stored_bytes);
    const double bytes = entry.weight * static_cast<double>(entry.key.size() + entry.value_size);
    KeysAndBytes& total = (certain ? arc.certain : arc.sampled)[family_of(view, *key)];
    total.keys += entry.weight;
    total.bytes += bytes;
    arc.vote(key->bucket, bytes);
    return {};
  };
  if (Status read = engine::sample_table(db, data_table, {.blocks = blocks}, add); !read)
    return read.error();
  return arcs;
}

/// Most arcs have few samples or none. Arcs in which this node has the same replication groups hold
/// the same mix of data, so they pool their samples and divide them by their sizes on disk.
void pool_samples(std::vector<ArcTally>& arcs, const cluster::View& view, NodeId self) {
  std::set<unsigned> families;
  double all_stored = 0;
  for (const ArcTally& arc : arcs) {
    all_stored += arc.sampled_stored;
    for (const auto& [family, total] : arc.sampled) families.insert(family);
  }
  std::map<std::vector<unsigned>, std::vector<ArcTally*>> pools;
  for (ring::Arc arc = 0; arc < arcs.size(); ++arc) {
    const double stored = arcs[arc].sampled_stored;
    if (stored <= 0 || stored >= all_stored * own_sample_share) continue;
    std::vector<unsigned> owned;
    for (const unsigned family : families)
      if (view.replicas(arc, family).contains(self)) owned.push_back(family);
    pools[owned].push_back(&arcs[arc]);
  }
  for (const auto& [owned, members] : pools) {
    FamilyTotals pooled;
    double stored = 0;
    for (const ArcTally* arc : members) {
      add_totals(pooled, arc->sampled, 1);
      stored += arc->sampled_stored;
    }
    for (ArcTally* arc : members) {
      arc->sampled.clear();
      add_totals(arc->sampled, pooled, arc->sampled_stored / stored);
    }
  }
}

}  // namespace

Result<ArcMeasurement> measure_arcs(const engine::Db& db, const cluster::View& view, NodeId self,
                                    std::size_t blocks) {
  Result<std::vector<ArcTally>> arcs = tally_arcs(db, view, blocks);
  if (!arcs) return arcs.error();
  pool_samples(*arcs, view, self);
  ArcMeasurement measured;
  double largest = 0;
  for (ring::Arc arc = 0; arc < arcs->size(); ++arc) {
    const ArcTally& tally = (*arcs)[arc];
    FamilyTotals totals = tally.certain;
    add_totals(totals, tally.sampled, 1);
    double bytes = 0;
    for (const auto& [family, total] : totals) {
      const ArcId id{arc, family, view.ring().arc_count()};
      measured.bytes[id] = static_cast<std::uint64_t>(std::llround(total.bytes));
      measured.keys[id] = static_cast<std::uint64_t>(std::llround(total.keys));
      bytes += total.bytes;
    }
    if (bytes <= largest) continue;
    largest = bytes;
    measured.largest_arc_bucket = tally.lead > bytes / 2 ? tally.leading_bucket : std::string();
  }
  return measured;
}

}  // namespace ouro::kv
