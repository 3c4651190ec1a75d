#include "engine/version/point_lookup.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::engine {
namespace {

/// More at once do not help: a core waits for about this many cache lines at a time.
constexpr std::size_t group_max = 16;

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

/// Turns a pointer that was found in `file` into what the caller has asked for.
Status follow_pointer(const LookupView& view, const TableReader& file, Found& found,
                      TableReader::Guard& guard) {
  const ValuePointer pointer = value_pointer(found.value);
  const std::size_t wanted = view.options.body.size_in(pointer.body_size);
  found.kind = Found::Kind::put;
  if (wanted == 0) {
    found.value = found.value.part(found.value.size() - pointer.head.size());
    return {};
  }
  if (!charge(view, wanted)) return over_read_limit();
  Result<SharedBytes> value = file.read_value(pointer, view.options, guard);
  if (!value) return value.error();
  found.value = std::move(*value);
  return {};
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
    auto block = file_->block(id_, view_.options.mode, guard_);
    if (!block) return block.error();
    if (!charge(view_, (*block)->memory())) return over_read_limit();
    (*block)->prefetch_search(read_.prefix);
    place_ = {id_, std::move(*block), 0};
    return {};
  }

  /// True if the file knows the key.
  Result<bool> try_file() {
    place_.at = place_.block->lower_bound(read_.prefix, read_.key, read_.at_most);
    Found found;
    if (Status read = file_->get_from(std::move(place_), read_, found, guard_); !read)
      return read.error();
    if (found.kind == Found::Kind::separated)
      if (Status read = follow_pointer(view_, *file_, found, guard_); !read) return read.error();
    if (found.kind == Found::Kind::put) lookup_.value = std::move(found.value);
    return found.kind != Found::Kind::none;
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
};

/// The walks of a group that are still under way.
class Group {
 public:
  Group(const LookupView& view, std::span<Lookup> lookups)
      : guard_(view.partitions, view.before_io) {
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

  Status run() {
    for (Walk* walk : going()) walk->prefetch();
    keep([](Walk& walk) { return !walk.try_memtables(); });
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

 private:
  std::span<Walk*> going() { return {going_.data(), count_}; }

  template <class Test>
  void keep(Test test) {
    std::size_t kept = 0;
    for (Walk* walk : going())
      if (test(*walk)) going_[kept++] = walk;
    count_ = kept;
  }

  /// Room for a walk. g++ would fill an array of std::optional with zeros, 9 kB for each lookup.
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
  TableReader::Guard guard(view.partitions, view.before_io);
  prefetch_files(candidates, read, guard);
  if (find_in_memtables(view.state, table, read, lookup.value)) return {};
  for (std::size_t i = 0; i < candidates.count(); ++i) {
    Found found;
    if (Status status = candidates[i].get(read, candidates.partition(i), found, guard); !status)
      return status;
    if (found.kind == Found::Kind::none) continue;
    if (found.kind == Found::Kind::separated)
      if (Status status = follow_pointer(view, candidates[i], found, guard); !status) return status;
    if (found.kind == Found::Kind::put) lookup.value = std::move(found.value);
    break;
  }
  return {};
}

}  // namespace

Status look_up(const LookupView& view, std::span<Lookup> lookups) {
  if (lookups.size() == 1) return look_up_one(view, lookups.front());
  while (!lookups.empty()) {
    const auto group = lookups.first(std::min(group_max, lookups.size()));
    if (Status done = Group(view, group).run(); !done) return done;
    lookups = lookups.subspan(group.size());
  }
  return {};
}

}  // namespace ouro::engine
