#include "engine/version/point_lookup.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::engine {
namespace {

/// More at once do not help: a core waits for about this many cache lines at a time.
constexpr std::size_t cached_group_max = 16;
/// The groups that wait for the disk share this many reads. More would only lengthen the device's
/// queue, where single keys wait too: at 3,000 IOPS, by 1 ms for every three.
constexpr std::size_t group_max = 32;
/// A read of one key has up to this many lookups, of which only one is likely to need the disk.
constexpr std::size_t single_key_lookups = 3;

void prefetch_files(const Candidates& candidates, const PointRead& read,
                    TableReader::Guard& guard) {
  for (std::size_t i = 0; i < candidates.count(); ++i)
    candidates[i].prefetch_filter(read, candidates.partition(i), guard);
}

void prefetch_memtables(const ReadState& state, TableId table, const PointRead& read) {
  state.active->memtable->prefetch(table, read.prefix);
  for (const auto& generation : state.waiting) generation->memtable->prefetch(table, read.prefix);
}

bool find_in_memtables(const ReadState& state, TableId table, const PointRead& read,
                       std::optional<SharedBytes>& value) {
  const auto look = [&](const Generation& generation) {
    auto found = generation.memtable->get(table, read.prefix, read.key, read.at_most);
    if (!found) return false;
    if (found->kind == EntryKind::put) value = std::move(found->value);
    return true;
  };
  if (look(*state.active)) return true;
  return std::any_of(state.waiting.begin(), state.waiting.end(),
                     [&](const auto& generation) { return look(*generation); });
}

/// False once the lookups have exceeded ReadOptions::bytes_max.
bool charge(const LookupView& view, std::size_t bytes) {
  return view.options.bytes_max == 0 || (view.bytes += bytes) <= view.options.bytes_max;
}

Error over_read_limit() {
  return {ErrorCode::would_block, "the values exceed the limit of this read"};
}

/// Turns a pointer that was found in `file` into what the caller has asked for. With `may_defer`, a
/// body that is not in memory is only requested from the disk, and `found` stays a pointer.
Status follow_pointer(const TableReader& file, ReadOptions options, bool may_defer, Found& found,
                      TableReader::Guard& guard) {
  const ValuePointer pointer = value_pointer(found.value);
  if (options.body.size_in(pointer.body_size) == 0) {
    found.value = found.value.part(found.value.size() - pointer.head.size());
  } else {
    const bool defers = may_defer && options.body.is_whole();
    if (defers) options.mode = ReadMode::cached;
    Result<SharedBytes> value = file.read_value(pointer, options, guard);
    if (!value && (!defers || value.error().code != ErrorCode::would_block)) return value.error();
    if (!value) {
      file.request_values(pointer.file, {pointer.offset, pointer.stored_size});
      return {};
    }
    found.value = std::move(*value);
  }
  found.kind = Found::Kind::put;
  return {};
}

ReadOptions options_for(const LookupView& view, const Lookup& lookup) {
  ReadOptions options = view.options;
  options.body = lookup.body.value_or(options.body);
  return options;
}

/// As charge(), for the body that `found` points to.
bool charge_body(const LookupView& view, const Lookup& lookup, const Found& found) {
  return view.options.bytes_max == 0 || found.kind != Found::Kind::separated ||
         charge(view, options_for(view, lookup).body.size_in(value_pointer(found.value).body_size));
}

/// One key on its way through the tables.
class Walk {
 public:
  Walk(const LookupView& view, Lookup& lookup, TableReader::Guard& guard)
      : view_(view),
        guard_(guard),
        lookup_(lookup),
        table_(view.disk_ids[lookup.table]),
        read_(lookup.key, view.at_most, view.options.mode) {}

  void prefetch() {
    prefetch_memtables(view_.state, table_, read_);
    view_.state.version->find_candidates(table_, read_, candidates_);
    prefetch_files(candidates_, read_, guard_);
  }

  /// True if the memtables know the key.
  bool try_memtables() { return find_in_memtables(view_.state, table_, read_, lookup_.value); }

  /// Requests the filters that are not in memory. False if all filters and indexes are.
  bool request_filters() {
    bool missing = false;
    for (std::size_t i = 0; i < candidates_.count(); ++i)
      missing = candidates_[i].request_filter(candidates_.partition(i), guard_) || missing;
    return missing;
  }

  /// Waits for the filters, and requests the index of the first file that may have the key.
  void request_index() {
    guard_.release();
    for (std::size_t i = 0; i < candidates_.count(); ++i)
      if (candidates_[i].may_contain(read_.key, read_.hash))
        return candidates_[i].request_index(candidates_.partition(i), guard_);
  }

  /// To the next file that may have the key; false if there is none.
  Result<bool> next_file() {
    while (next_ < candidates_.count()) {
      file_ = &candidates_[next_];
      id_.partition = candidates_.partition(next_++);
      Result<bool> possible = file_->find_block(read_, id_, guard_);
      if (!possible || *possible) return possible;
    }
    return false;
  }

  void prefetch_block() { file_->prefetch_block(id_, view_.options.mode, guard_); }

  Status take_block() {
    Result<BlockPosition> place = file_->block(id_, read_, guard_);
    if (!place) return place.error();
    if (!charge(view_, place->bytes)) return over_read_limit();
    place->block->prefetch_search(read_.prefix);
    place_ = std::move(*place);
    return {};
  }

  /// True if the file knows the key.
  Result<bool> try_file() {
    place_.at = place_.block->lower_bound(read_.prefix, read_.key, read_.at_most);
    if (Status read = file_->get_from(std::move(place_), read_, found_, guard_); !read)
      return read.error();
    if (!charge_body(view_, lookup_, found_)) return over_read_limit();
    if (found_.kind == Found::Kind::put) lookup_.value = std::move(found_.value);
    return found_.kind != Found::Kind::none;
  }

  /// Reads the body, if a pointer was found; see follow_pointer().
  Status take_body(bool may_defer) {
    if (found_.kind != Found::Kind::separated) return {};
    Status read = follow_pointer(*file_, options_for(view_, lookup_), may_defer, found_, guard_);
    if (found_.kind == Found::Kind::put) lookup_.value = std::move(found_.value);
    return read;
  }

 private:
  const LookupView& view_;
  TableReader::Guard& guard_;
  Lookup& lookup_;
  const TableId table_;
  const PointRead read_;
  Candidates candidates_;
  std::size_t next_ = 0;
  const TableReader* file_ = nullptr;
  BlockId id_;
  BlockPosition place_{};
  Found found_;
};

/// The walks of a group that are still under way.
class Group {
 public:
  Group(const LookupView& view, std::span<Lookup> lookups)
      : guard_(view.store.partitions, view.before_io) {
    for (Lookup& lookup : lookups) {
      going_[made_] = std::construct_at(&walks_[made_].walk, view, lookup, guard_);
      ++made_;
    }
    count_ = made_;
  }
  ~Group() {
    for (std::size_t i = 0; i < made_; ++i) std::destroy_at(&walks_[i].walk);
  }
  Group(const Group&) = delete;
  Group& operator=(const Group&) = delete;

  /// With `overlaps`, the group waits together for filters, indexes and bodies too.
  Status run(bool overlaps) {
    for (Walk* walk : going()) walk->prefetch();
    keep([](Walk& walk) { return !walk.try_memtables(); });
    if (count_ == 0) return {};
    if (overlaps && std::ranges::count_if(going(), &Walk::request_filters) > 0)
      for (Walk* walk : going()) walk->request_index();
    if (Status found = search_files(); !found) return found;
    if (Status read = take_bodies(overlaps); !read || !overlaps) return read;
    return take_bodies(false);
  }

 private:
  Status take_bodies(bool may_defer) {
    for (std::size_t i = 0; i < made_; ++i)
      if (Status read = walks_[i].walk.take_body(may_defer); !read) return read;
    return {};
  }

  Status search_files() {
    for (;;) {
      Status outcome;
      keep([&](Walk& walk) {
        const Result<bool> more = walk.next_file();
        if (!more) outcome = more.error();
        return more && *more;
      });
      if (!outcome || count_ == 0) return outcome;
      for (Walk* walk : going()) walk->prefetch_block();
      for (Walk* walk : going())
        if (Status taken = walk->take_block(); !taken) return taken;
      keep([&](Walk& walk) {
        const Result<bool> found = walk.try_file();
        if (!found) outcome = found.error();
        return found && !*found;
      });
      if (!outcome) return outcome;
    }
  }

  std::span<Walk*> going() { return {going_.data(), count_}; }

  template <class Test>
  void keep(Test test) {
    std::size_t kept = 0;
    for (Walk* walk : going())
      if (test(*walk)) going_[kept++] = walk;
    count_ = kept;
  }

  /// Room for a walk. g++ would fill an array of std::optional with zeros for each lookup.
  union Slot {
    Slot() {}
    ~Slot() {}
    Walk walk;
  };

  TableReader::Guard guard_;
  std::array<Slot, group_max> walks_;
  std::size_t made_ = 0;
  std::array<Walk*, group_max> going_;
  std::size_t count_ = 0;
};

Status look_up_one(const LookupView& view, Lookup& lookup) {
  const TableId table = view.disk_ids[lookup.table];
  const PointRead read(lookup.key, view.at_most, view.options.mode);
  prefetch_memtables(view.state, table, read);
  Candidates candidates;
  view.state.version->find_candidates(table, read, candidates);
  TableReader::Guard guard(view.store.partitions, view.before_io);
  prefetch_files(candidates, read, guard);
  if (find_in_memtables(view.state, table, read, lookup.value)) return {};
  for (std::size_t i = 0; i < candidates.count(); ++i) {
    Found found;
    if (Status status = candidates[i].get(read, candidates.partition(i), found, guard); !status)
      return status;
    if (found.kind == Found::Kind::none) continue;
    if (!charge_body(view, lookup, found)) return over_read_limit();
    if (found.kind == Found::Kind::separated)
      if (Status status =
              follow_pointer(candidates[i], options_for(view, lookup), false, found, guard);
          !status)
        return status;
    if (found.kind == Found::Kind::put) lookup.value = std::move(found.value);
    break;
  }
  return {};
}

/// Sizes each group by the number of other lookups that read files.
Status look_up_overlapped(LookupView view, std::span<Lookup> lookups) {
  std::atomic<std::size_t>& groups = view.store.reading_groups;
  bool counted = false;
  const std::function<void()> count = [&groups, &counted, before_io = view.before_io] {
    if (!std::exchange(counted, true)) ++groups;
    if (before_io != nullptr) (*before_io)();
  };
  view.before_io = &count;
  Status done;
  while (done && !lookups.empty()) {
    const std::size_t share = group_max / (groups.load() + (counted ? 0 : 1));
    const auto group = lookups.first(std::clamp<std::size_t>(share, 1, lookups.size()));
    done = Group(view, group).run(true);
    lookups = lookups.subspan(group.size());
  }
  if (counted) --groups;
  return done;
}

}  // namespace

Status look_up(const LookupView& view, std::span<Lookup> lookups) {
  if (lookups.size() == 1) return look_up_one(view, lookups.front());
  if (view.options.mode == ReadMode::blocking && lookups.size() > single_key_lookups)
    return look_up_overlapped(view, lookups);
  while (!lookups.empty()) {
    const auto group = lookups.first(std::min(cached_group_max, lookups.size()));
    if (Status done = Group(view, group).run(false); !done) return done;
    lookups = lookups.subspan(group.size());
  }
  return {};
}

}  // namespace ouro::engine
