#include "kv/hints/hint_reader.hpp"

#include "base/coding.hpp"
#include "kv/hints/hint_route.hpp"
#include "kv/model/merge.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/range_bisection.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

// One would do, but for looks at the hints that were given up, whose write then knew less.
constexpr std::size_t last_of_run = 16;
constexpr std::size_t rows_max = 4096;
// An arc that a page cannot hold leaves a clock full of holes; its last rows may make it so large.
constexpr std::size_t whole_arc = 16;
constexpr std::size_t count_at_once = 8192;

/// By arcs, and in each in the order in which they were written. A clock that learns of writes in
/// the order of their keys is full of holes until the last, and is written anew with each.
std::vector<HintRow> in_order_of_writes(std::vector<HintRow> rows, const cluster::View& view) {
  struct Place {
    ring::Arc arc = 0;
    std::uint32_t n = 0;
    HintForm form = HintForm::write;
    Dot dot;
    WallTime latest = 0;  // for merged hints, which have no dot
    std::size_t row = 0;
    auto operator<=>(const Place&) const = default;
  };
  std::vector<Place> places;
  places.reserve(rows.size());
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Result<HintKey> key = parse_hint_key(rows[i].key);
    if (key)
      places.push_back({view.arc_of(key->token), key->n, key->form, key->dot,
                        hint_summary(rows[i].value).latest, i});
    else
      places.push_back({0, 0, {}, {}, 0, i});
  }
  std::ranges::sort(places);
  std::vector<HintRow> ordered;
  ordered.reserve(rows.size());
  for (const Place& place : places) ordered.push_back(std::move(rows[place.row]));
  return ordered;
}

bool same_arc(std::string_view one, std::string_view other, const cluster::View& view) {
  const Result<HintKey> a = parse_hint_key(one), b = parse_hint_key(other);
  return a && b && view.arc_of(a->token) == view.arc_of(b->token);
}

}  // namespace

/// Of what was read so far.
struct HintReader::Merged {
  Status add(const engine::Iterator& row, const std::string& data_key);
  DotSet unknown(const Dot& before) const;

  Object object;
  DotSet seen;
};

Status HintReader::Merged::add(const engine::Iterator& row, const std::string& data_key) {
  const Result<Hint> hint = decode_hint(row.key(), SharedBytes(std::string(row.value())));
  if (!hint) return hint.error();
  if (hint->data_key == data_key) merge(object, seen, hint->frame);
  return {};
}

/// The run's dots before this one of which nothing was read, neither as a value nor as replaced.
DotSet HintReader::Merged::unknown(const Dot& before) const {
  DotSet dots;
  if (before.counter > 1) dots.add(Interval{before.actor, 1, before.counter - 1});
  dots.subtract(seen);
  dots.subtract(object.rest);
  return dots;
}

void HintReader::changed(NodeId target, std::int64_t by) {
  changed(by);
  const std::lock_guard lock(targets_mutex_);
  if ((targets_[target] += by) == 0) targets_.erase(target);
}

bool HintReader::keeps_for(NodeId target) const {
  if (!any()) return false;
  const std::lock_guard lock(targets_mutex_);
  return targets_.contains(target);
}

Task<Result<KeptObject>> HintReader::of_key(std::vector<NodeId> targets, std::string data_key,
                                            Deadline deadline) {
  if (kept_.load() == 0) co_return KeptObject();
  auto work = [this, targets = std::move(targets), data_key = std::move(data_key)] {
    return find(targets, data_key);
  };
  auto finding = on_lane<KeptObject>(reads_, disk_queue_, deadline, std::move(work));
  co_return co_await std::move(finding);
}

Result<std::optional<SharedBytes>> HintReader::read_cached(const std::string& key) const {
  return db_.get(hints_table, key, {.mode = ReadMode::cached});
}

Task<Result<std::optional<SharedBytes>>> HintReader::read(std::string key) {
  auto work = [this, key = std::move(key)] { return db_.get(hints_table, key); };
  auto reading =
      on_lane<std::optional<SharedBytes>>(reads_, disk_queue_, Deadline(), std::move(work));
  co_return co_await std::move(reading);
}

// Releases up to 0.7.0 stored a hint for each write, so a hot key may have very many in the form
// `write`. But each tells all that its coordinator knew of the key. So of those that one run of a
// node wrote the last ones tell nearly all, and only what they do not know of is read besides:
// writes of the same moment, which did not see each other.
Result<KeptObject> HintReader::find(const std::vector<NodeId>& targets,
                                    const std::string& data_key) const {
  Merged merged;
  for (const NodeId target : targets) {
    const std::string prefix = hint_prefix(target, data_key);
    const auto rows = db_.scan(hints_table, {prefix, prefix_end(prefix)});
    rows->seek_to_first();
    while (rows->valid()) {
      const Result<HintKey> key = parse_hint_key(rows->key());
      if (!key) return key.error();
      if (key->form != HintForm::write) {
        if (const Status added = merged.add(*rows, data_key); !added) return added.error();
        rows->next();
        continue;
      }
      const std::string run(hint_run(rows->key()));
      if (const Status read = merge_last(run, data_key, merged); !read) return read.error();
      rows->seek(prefix_end(run));
    }
    if (const Status status = rows->status(); !status) return status.error();
  }
  KeptObject kept;
  kept.context = filled_context(merged.object, merged.seen);
  kept.object = std::move(merged.object);
  kept.object.rest = DotSet();
  return kept;
}

Status HintReader::merge_last(const std::string& run, const std::string& data_key,
                              Merged& merged) const {
  const engine::Range range{run, prefix_end(run)};
  const auto rows = db_.scan(hints_table, range);
  const std::string begin = begin_of_last(*rows, range, last_of_run);
  for (rows->seek(begin); rows->valid(); rows->next())
    if (const Status added = merged.add(*rows, data_key); !added) return added;
  if (const Status status = rows->status(); !status || begin == range.start) return status;

  const Result<HintKey> first = parse_hint_key(begin);
  if (!first) return first.error();
  const DotSet unknown = merged.unknown(first->dot);
  rows->seek_to_first();
  for (const Interval& dots : unknown.intervals()) {
    std::string from = run, behind = run;
    put_big64(from, dots.first);
    put_big64(behind, dots.last + 1);
    // Where writes of other keys lie between them that is mostly one step, and no search.
    if (rows->valid() && rows->key() < from) rows->next();
    if (rows->valid() && rows->key() < from) rows->seek(from);
    for (; rows->valid() && rows->key() < behind; rows->next())
      if (const Status added = merged.add(*rows, data_key); !added) return added;
  }
  return rows->status();
}

Task<Result<HintPage>> HintReader::page(NodeId target, std::string start, std::size_t bytes,
                                        std::shared_ptr<const cluster::View> view) {
  auto work = [this, target, start = std::move(start), bytes,
               view = std::move(view)]() -> Result<HintPage> {
    HintPage page;
    std::size_t size = 0;
    const auto full = [&](std::size_t by) {
      return size > by * bytes || page.rows.size() >= by * rows_max;
    };
    const engine::Range all{start, prefix_end(hint_prefix(target))};
    const auto rows = db_.scan(hints_table, all, {.fill_cache = false});
    for (rows->seek_to_first(); rows->valid(); rows->next()) {
      size += rows->key().size() + rows->value().size();
      // A single one may be larger than all that is asked for.
      if (!page.rows.empty() && full(1)) {
        const bool goes_on = same_arc(page.rows.back().key, rows->key(), *view);
        if (!goes_on || full(whole_arc)) break;
      }
      page.rows.push_back({std::string(rows->key()), SharedBytes(std::string(rows->value()))});
    }
    if (const Status status = rows->status(); !status) return status.error();
    if (!page.rows.empty()) page.next = page.rows.back().key + '\0';
    page.rows = in_order_of_writes(std::move(page.rows), *view);
    return page;
  };
  auto reading = on_lane<HintPage>(bulk_, std::move(work));
  co_return co_await std::move(reading);
}

Task<Result<cluster::ArcBitmap>> HintReader::hinted_arcs(std::shared_ptr<const cluster::View> view,
                                                         cluster::ArcBitmap arcs, NodeId stray_on) {
  if (!any()) co_return cluster::ArcBitmap();
  auto work = [this, view = std::move(view), arcs = std::move(arcs),
               stray_on]() -> Result<cluster::ArcBitmap> {
    const std::uint32_t arc_count = view->ring().arc_count();
    cluster::ArcBitmap found;
    const auto rows = db_.scan(hints_table, {std::string(), std::string()}, {.fill_cache = false});
    for (rows->seek_to_first(); rows->valid();) {
      const Result<HintKey> key = parse_hint_key(rows->key());
      if (!key) return key.error();
      const ArcId id = present_arc(*view, *key, hint_data_key(rows->value()));
      if (arcs.contains(id.arc) && view->is_assigned(stray_on, id.arc, id.n)) {
        rows->next();
        continue;
      }
      if (arcs.contains(id.arc)) found.insert(id.arc);
      std::string next = hint_prefix(key->target);
      if (id.arc + 1 < arc_count)
        put_big64(next, ring::first_token(id.arc + 1, arc_count));
      else
        next = prefix_end(next);
      if (next.empty()) break;
      rows->seek(next);
    }
    if (const Status status = rows->status(); !status) return status.error();
    return found;
  };
  auto reading = on_lane<cluster::ArcBitmap>(bulk_, std::move(work));
  co_return co_await std::move(reading);
}

Task<Result<HintCount>> HintReader::count(std::shared_ptr<const engine::Snapshot> at,
                                          std::string start, std::size_t part, std::size_t of) {
  auto work = [this, at = std::move(at), start = std::move(start), part,
               of]() -> Result<HintCount> {
    HintCount count;
    engine::ReadOptions options;
    options.snapshot = at.get();
    options.fill_cache = false;
    const auto rows = db_.scan(hints_table, {start, std::string()}, options);
    rows->seek_to_first();
    for (std::size_t looked = 0; rows->valid(); ++looked) {
      if (looked == count_at_once) {
        count.next = std::string(rows->key());
        break;
      }
      const Result<HintKey> key = parse_hint_key(rows->key());
      if (!key) return key.error();
      if (to_integer(key->target) % of != part) {
        const std::string behind = prefix_end(hint_prefix(key->target));
        if (behind.empty()) break;
        rows->seek(behind);
        continue;
      }
      HintCount::Sum& sum = count.targets[key->target];
      ++sum.hints;
      sum.bytes += rows->key().size() + rows->value().size();
      const WallTime since = hint_since(rows->value());
      sum.oldest = sum.oldest == 0 ? since : std::min(sum.oldest, since);
      rows->next();
    }
    if (const Status status = rows->status(); !status) return status.error();
    return count;
  };
  auto counting = on_lane<HintCount>(bulk_, std::move(work));
  co_return co_await std::move(counting);
}

}  // namespace ouro::kv
