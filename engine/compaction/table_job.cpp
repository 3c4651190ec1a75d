#include "engine/compaction/table_job.hpp"

#include "base/check.hpp"
#include "engine/common/file_names.hpp"
#include "engine/table/block.hpp"
#include "engine/value/entry_size.hpp"

#include <algorithm>
#include <utility>

namespace ouro::engine {

bool Retention::needed(Sequence sequence, Sequence newer) const {
  // Later snapshots may fall anywhere from `visible` on.
  if (sequence > visible) return true;
  if (newer == 0 || newer > visible) return true;
  const auto snapshot = std::lower_bound(snapshots.begin(), snapshots.end(), sequence);
  return snapshot != snapshots.end() && *snapshot < newer;
}

Sequence Retention::oldest() const {
  return snapshots.empty() ? visible : std::min(snapshots.front(), visible);
}

TableJob::TableJob(const TableStore& store, Plan plan, EntryIterator& source)
    : TableJob(store, std::move(plan)) {
  source_ = &source;
}

TableJob::TableJob(const TableStore& store, Plan plan)
    : store_(store),
      plan_(std::move(plan)),
      spec_(store.options.tables.at(plan_.table)),
      oldest_(plan_.retention.oldest()),
      output_begin_(plan_.begin) {
  check(std::is_sorted(plan_.retention.snapshots.begin(), plan_.retention.snapshots.end()));
  check(std::is_sorted(plan_.cuts.begin(), plan_.cuts.end()));
}

TableJob::~TableJob() {
  builder_.reset();
  // What cannot be removed now is found and removed when the database is opened again.
  for (const std::string& path : paths_) static_cast<void>(store_.files.remove(path));
}

Result<bool> TableJob::step(std::size_t input_bytes) {
  check(!done_ && source_ != nullptr);
  if (!std::exchange(started_, true)) {
    if (plan_.begin.empty())
      source_->seek_to_first();
    else
      source_->seek(plan_.begin, sequence_max);
  }
  bool ended = false;
  const std::uint64_t relocated_before = relocated_;
  for (std::size_t taken = 0;
       taken + (relocated_ - relocated_before) < input_bytes && source_->valid(); source_->next()) {
    const Entry entry = source_->entry();
    ended = !plan_.end.empty() && entry.key >= plan_.end;
    if (ended) break;
    taken += entry.key.size() + entry.value.size() + sizeof(Entry);
    const Status status = take(entry);
    if (!status) return status.error();
  }
  if (source_->valid() && !ended) return false;
  Status status = source_->status();
  if (status) status = finish();
  if (!status) return status.error();
  return true;
}

Status TableJob::finish() {
  if (Status closed = close_output({}); !closed) return closed;
  std::uint64_t in_files = 0;
  for (const FileMeta& file : files_) in_files += file.entries;
  if (in_files + dropped_ != read_)
    return Error{ErrorCode::corruption, "table files were written with " +
                                            std::to_string(in_files) + " entries instead of " +
                                            std::to_string(read_ - dropped_)};
  done_ = true;
  return {};
}

Status TableJob::take(Entry entry) {
  if (read_ == 0 || entry.key != key_) begin_key(entry.key);
  ++read_;
  if (!keep(entry)) {
    ++dropped_;
    return {};
  }
  if (std::exchange(cut_, false))
    if (Status closed = close_output(key_); !closed) return closed;
  if (!builder_)
    if (Status opened = open_output(); !opened) return opened;
  if (entry.kind == EntryKind::separated ||
      (value_threshold_ > 0 && entry.value.size() >= value_threshold_))
    if (Status stored = store_body(entry); !stored) return stored;
  return builder_->add(entry);
}

Status TableJob::store_body(Entry& entry) {
  Result<std::string_view> stored = entry.value;
  if (entry.kind == EntryKind::separated) {
    if (plan_.relocate.empty()) return {};
    const ValuePointer pointer = value_pointer(entry.value);
    if (!std::ranges::binary_search(plan_.relocate, pointer.file)) return {};
    relocated_ += pointer.stored_size;
    stored = values_.relocate(pointer);
  } else {
    const std::optional<ValueSplit> split = spec_.split(entry.key, entry.value);
    if (!split || split->prefix_size > entry.value.size() - value_threshold_) return {};
    // The head and its pointer must fit into an entry.
    if (split->summary.size() + split->prefix_size > value_size_max / 2) return {};
    stored = values_.add(entry.value, *split);
  }
  if (!stored) return stored.error();
  entry.kind = EntryKind::separated;
  entry.value = *stored;
  return {};
}

// Outputs are cut only between keys, so that a key's versions never lie in two files of a level.
// The cut waits for a key that is kept, so that some output answers for those that are not.
void TableJob::begin_key(std::string_view key) {
  key_.assign(key);
  newer_ = 0;
  if (plan_.file_bytes > 0 && builder_ && builder_->file_size() >= plan_.file_bytes) cut_ = true;
  for (; next_cut_ < plan_.cuts.size() && plan_.cuts[next_cut_] <= key; ++next_cut_) cut_ = true;
}

bool TableJob::keep(Entry& entry) {
  const Sequence newer = std::exchange(newer_, entry.sequence);
  if (!plan_.retention.needed(entry.sequence, newer)) return false;
  if (plan_.shadowed && plan_.shadowed(entry)) return false;
  if (entry.sequence > oldest_ || !plan_.older) return true;
  return keep_settled(entry, newer);
}

// `entry` is the newest version that everybody sees: older ones in this job's input follow, and are
// not needed.
bool TableJob::keep_settled(Entry& entry, Sequence newer) {
  const bool filtered = entry.kind != EntryKind::remove && !in_snapshot(newer);
  const std::string_view head = head_of(entry);
  if (filtered && spec_.may_drop && spec_.may_drop(entry.key, head)) {
    if (!plan_.older->may_contain(entry.key)) return false;
    // Without a marker the older version below would be seen again.
    entry.kind = EntryKind::remove;
    entry.value = {};
    return true;
  }
  if (filtered && spec_.shrink) {
    shrunk_ = spec_.shrink(entry.key, head);
    if (shrunk_) entry = {entry.key, entry.sequence, EntryKind::put, *shrunk_};
  }
  // A remove hides older versions, and is no use where there are none.
  if (entry.kind == EntryKind::remove && !plan_.older->may_contain(entry.key) &&
      (!spec_.may_forget || spec_.may_forget(entry.key)))
    return false;
  if (plan_.level > 0 && !plan_.older->covers(entry.key)) entry.sequence = 0;
  return true;
}

bool TableJob::in_snapshot(Sequence newer) const {
  const std::vector<Sequence>& snapshots = plan_.retention.snapshots;
  return !snapshots.empty() && (newer == 0 || snapshots.front() < newer);
}

Status TableJob::open_output() {
  const std::uint64_t number = store_.next_number();
  paths_.push_back(table_path(store_.directory, number));
  auto builder = TableBuilder::create(store_, {number, plan_.table, plan_.level});
  if (name_was_taken(builder)) paths_.pop_back();
  if (!builder) return builder.error();
  builder_ = std::move(*builder);
  return {};
}

// `next` is where the next output begins; empty: there is none.
Status TableJob::close_output(const std::string& next) {
  if (!builder_) return {};
  builder_->set_replaced(
      parts_within(plan_.replaced, output_begin_, next.empty() ? plan_.end : next));
  output_begin_ = next;
  // First, so that a complete table file never points into an incomplete value file.
  if (Status finished = values_.finish_file(); !finished) return finished;
  auto file = builder_->finish();
  if (!file) return file.error();
  builder_.reset();
  bytes_written_ += file->size;
  files_.push_back(std::move(*file));
  return {};
}

std::vector<FileMeta> TableJob::take_files() {
  check(done_);
  paths_.clear();
  values_.keep_files();
  return std::move(files_);
}

Result<std::optional<FileMeta>> build_table(const TableStore& store, TableId table,
                                            EntryIterator& entries, const Retention& retention) {
  TableJob::Plan plan;
  plan.table = table;
  plan.retention = retention;
  TableJob job(store, std::move(plan), entries);
  for (;;) {
    const auto finished = job.step(SIZE_MAX);
    if (!finished) return finished.error();
    if (*finished) break;
  }
  std::vector<FileMeta> files = job.take_files();
  if (files.empty()) return std::optional<FileMeta>();
  return std::optional<FileMeta>(std::move(files.front()));
}

}  // namespace ouro::engine
