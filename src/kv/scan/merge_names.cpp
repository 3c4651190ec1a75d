#include "kv/scan/merge_names.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

namespace ouro::kv {
namespace {

/// A page, and how far it has been read.
struct NameCursor {
  std::vector<NamedKey>::iterator at, end;
};

std::string common_end(const std::vector<NamePage>& pages, bool backwards) {
  std::string end;
  for (const NamePage& page : pages) {
    if (page.end.empty()) continue;
    if (end.empty() || (backwards ? page.end > end : page.end < end)) end = page.end;
  }
  return end;
}

void merge_summaries(std::vector<NamePage>& pages, const std::vector<std::uint8_t>& needed,
                     ToldNames& merged) {
  std::map<ring::Arc, std::pair<ArcSummary, std::size_t>> arcs;  // with the replicas that agree
  for (NamePage& page : pages) {
    merged.needs_verdicts = merged.needs_verdicts || page.needs_verdicts;
    for (ArcSummary& summary : page.summaries) {
      auto& [kept, votes] = arcs[summary.arc];
      if (votes > 0 && summary.digest != kept.digest) continue;
      ++votes;
      if (kept.totals.empty()) kept = std::move(summary);
    }
  }
  for (auto& [arc, entry] : arcs) {
    if (arc < needed.size() && entry.second == needed[arc])
      merged.summaries.push_back(std::move(entry.first));
    else
      merged.differing.push_back(arc);
  }
}

}  // namespace

ToldNames merge_names(std::vector<NamePage> pages, const std::vector<std::uint8_t>& needed,
                      bool backwards) {
  ToldNames told;
  told.end = common_end(pages, backwards);
  merge_summaries(pages, needed, told);
  std::vector<NameCursor> cursors;
  for (NamePage& page : pages) {
    told.waited += page.waited;
    told.too_many_oversized = told.too_many_oversized || page.oversized.size() > oversized_keys_max;
    for (std::string& key : page.oversized)
      if (std::ranges::count(told.oversized, key) == 0) told.oversized.push_back(std::move(key));
    auto first = page.keys.begin();
    if (backwards) first = std::ranges::lower_bound(page.keys, told.end, {}, &NamedKey::name);
    cursors.push_back({first, page.keys.end()});
  }
  if (!pages.empty()) told.names.reserve(pages.front().keys.size());
  while (true) {
    const NamedKey* next = nullptr;
    for (const NameCursor& cursor : cursors)
      if (cursor.at != cursor.end && (next == nullptr || cursor.at->name < next->name))
        next = &*cursor.at;
    const bool beyond =
        next != nullptr && !backwards && !told.end.empty() && next->name >= told.end;
    if (next == nullptr || beyond) return told;
    const std::uint64_t digest = next->digest;
    const ring::Arc arc = next->arc;
    std::size_t alike = 0;
    ToldName& merged = told.names.emplace_back();
    merged.key.name = next->name;
    for (NameCursor& cursor : cursors) {
      if (cursor.at == cursor.end || cursor.at->name != merged.key.name) continue;
      if (cursor.at->digest == digest) ++alike;
      if (cursor.at->full) merged.key = std::move(*cursor.at);
      ++cursor.at;
    }
    merged.agreed = merged.key.full && arc < needed.size() && alike == needed[arc];
  }
}

}  // namespace ouro::kv
