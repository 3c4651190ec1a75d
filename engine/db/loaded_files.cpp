#include "engine/db/loaded_files.hpp"

#include "engine/batch.hpp"
#include "engine/compaction/compaction.hpp"

#include <utility>

namespace ouro::engine {

LoadedFiles::LoadedFiles(const TableStore& store, DbState& state, DiskSpace& space, TableId table)
    : state_(state),
      space_(space),
      table_(table),
      file_bytes_(store.options.table_file_bytes),
      memory_(plan_merge_buffers(store.options, 1, 1).bytes) {
  TableJob::Plan plan;
  plan.table = table;
  plan.level = level_count - 1;
  plan.file_bytes = file_bytes_;
  job_.emplace(store, std::move(plan));
  state_.take_load_memory(memory_);
}

Status LoadedFiles::add(std::string_view key, std::string_view value) {
  if (!written_) return written_;
  if (key.empty() || key.size() > key_size_max || value.size() > value_size_max)
    return Error{ErrorCode::invalid_argument,
                 "a key must have 1 to " + std::to_string(key_size_max) +
                     " bytes, and a value at most " + std::to_string(value_size_max)};
  if (key <= largest_)
    return Error{ErrorCode::invalid_argument, "the keys of a bulk load must ascend"};
  space_.charge(key.size() + value.size());
  if (space_.full()) return space_.full_error();
  if (smallest_.empty()) smallest_ = key;
  largest_ = key;
  bytes_ += key.size() + value.size();
  written_ = job_->take({key, ingested_sequence, EntryKind::put, value});
  return written_;
}

void LoadedFiles::abandon() {
  if (!job_) return;
  job_.reset();
  state_.return_load_memory(memory_);
}

}  // namespace ouro::engine
