// The steps of a scan that differ for documents, counters and sets.
#include "kv/model/failure.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/scan/list_run.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t set_probes_at_once = 8;  // each takes a place in the replicas' scan queues

bool has_live_value(const std::vector<PageValue>& live, WallTime now) {
  return std::ranges::any_of(
      live, [now](const PageValue& value) { return value.expires == 0 || value.expires > now; });
}

}  // namespace

std::optional<Failure> ListPath::Run::take_rendered(ListItem item,
                                                    const std::vector<PageValue>& records,
                                                    bool values, std::vector<ListItem>& items) {
  Result<std::optional<FoundValue>> value = rendered_records(records, now);
  if (!value) return local_failure(value.error());
  if (!*value) return std::nullopt;
  item.listed.newest = std::move(**value);
  item.listed.size = item.listed.newest.value.size();
  bytes += item.listed.size;  // it was read, even if it is not returned
  if (!values) item.listed.newest.value = SharedBytes();
  items.push_back(std::move(item));
  return std::nullopt;
}

// May move `arc.end`.
Task<std::optional<Failure>> ListPath::take_typed(Run& run, MergedArc& arc, bool backwards,
                                                  std::vector<ListItem>& items) {
  if (run.lists_sets()) {
    std::vector<SetCandidate> members;
    members.reserve(arc.keys.size());
    for (MergedKey& key : arc.keys)
      members.push_back(
          {std::move(key.data_key), !key.diverged && has_live_value(key.live, run.now)});
    const SetRows layout = SetRows::in_data(run.request.bucket, run.bucket.generation);
    SetCandidates found = group_by_set(layout, members, std::move(arc.end), backwards);
    auto failure = co_await take_sets(run, layout, found, backwards, items);
    arc.end = std::move(found.end);
    co_return failure;
  }
  if (backwards) std::ranges::reverse(arc.keys);
  const bool values = run.request.values && !run.sorts;
  for (MergedKey& key : arc.keys) {
    const Result<DataKey> name = parse_data_key(key.data_key);
    if (!name) continue;
    ListItem item;
    item.listed.key = name->key;
    item.data_key = std::move(key.data_key);
    if (auto failure = run.take_rendered(std::move(item), key.live, values, items))
      co_return failure;
  }
  co_return std::nullopt;
}

// May move `names.end`.
Task<std::optional<Failure>> ListPath::take_set_names(Run& run, ToldNames& names,
                                                      std::vector<ListItem>& items) {
  const bool backwards = run.request.reverse;
  parts_.with.statistics.scanned_keys.add(names.names.size());
  std::vector<SetCandidate> members;
  members.reserve(names.names.size());
  for (ToldName& name : names.names)
    members.push_back(
        {std::move(name.key.name), name.agreed && has_live_value(name.key.live, run.now)});
  const SetRows layout;
  SetCandidates found = group_by_set(layout, members, std::move(names.end), backwards);
  auto failure = co_await take_sets(run, layout, found, backwards, items);
  names.end = std::move(found.end);
  co_return failure;
}

// Once the page's time is spent, the remaining candidates are left to the next read.
Task<std::optional<Failure>> ListPath::take_sets(Run& run, const SetRows& layout,
                                                 SetCandidates& found, bool backwards,
                                                 std::vector<ListItem>& items) {
  Clock& clock = parts_.with.loop.clock();
  std::vector<SetCandidate>& sets = found.sets;
  std::size_t next = 0;
  while (next < sets.size() && (next == 0 || clock.now() < run.enough)) {
    std::optional<Failure> failure;
    std::vector<Task<void>> probes;
    for (; next < sets.size() && probes.size() < set_probes_at_once; ++next)
      if (SetCandidate& set = sets[next]; !set.exists)
        probes.push_back(probe_set(run, std::string(layout.key_of(set.row)), set, failure));
    if (!probes.empty()) co_await when_all(clock, std::move(probes));
    if (failure) co_return failure;
  }
  if (next < sets.size()) found.end = sets[backwards ? next - 1 : next].row;
  sets.resize(next);
  for (SetCandidate& set : sets) {
    if (!set.exists) continue;
    ListItem& item = items.emplace_back();
    item.listed.key = layout.key_of(set.row);
    item.data_key = std::move(set.row);
  }
  co_return std::nullopt;
}

// Scans the keys that begin with `prefix` up to the first live one.
Task<void> ListPath::probe_set(Run& run, std::string prefix, SetCandidate& set,
                               std::optional<Failure>& failure) {
  const std::string& bucket = run.request.bucket;
  const ring::Token token = token_of_key(run.view->hash_seed(), bucket, run.bucket, prefix);
  PageOrder order = run.order();
  order.first_members = false;
  order.arcs.push_back(run.view->arc_of(token));
  order.start = data_key({token, bucket, run.bucket.generation, prefix});
  order.end = prefix_end(order.start);
  while (!set.exists && !order.start.empty()) {
    order.keys = larger_read(order.keys);
    auto read = co_await run.reader.read(run.view, order, run.request.deadline);
    if (!read) {
      failure = read.error();
      co_return;
    }
    MergedArc& arc = read->front();
    parts_.with.statistics.scanned_keys.add(arc.keys.size());
    for (const MergedKey& key : arc.keys) {
      if (!order.records) {
        set.exists = set.exists || (!key.diverged && has_live_value(key.live, run.now));
        continue;
      }
      const Result<std::optional<FoundValue>> member = rendered_records(key.live, run.now);
      if (!member) {
        failure = local_failure(member.error());
        co_return;
      }
      set.exists = set.exists || member->has_value();
    }
    // Only their records decide about members that have diverged, so the page is read again.
    order.records = !order.records && std::ranges::any_of(arc.keys, &MergedKey::diverged);
    if (!order.records) order.start = std::move(arc.end);
  }
}

}  // namespace ouro::kv
