#include "engine/table/readable_entries.hpp"

namespace ouro::engine {

ReadableEntries::ReadableEntries(const std::shared_ptr<const TableReader>& file)
    : blocks_(file, {.mode = ReadMode::blocking, .fill_cache = false}),
      previous_key_(file->meta().smallest),
      largest_key_(file->meta().largest) {}

void ReadableEntries::seek(std::string_view key, Sequence sequence) {
  blocks_.seek(key, sequence);
  skip_unreadable();
}

void ReadableEntries::seek_to_first() {
  blocks_.seek_to_first();
  skip_unreadable();
}

void ReadableEntries::next() {
  previous_key_.assign(blocks_.entry().key);
  blocks_.next();
  skip_unreadable();
}

void ReadableEntries::skip_unreadable() {
  while (!blocks_.valid()) {
    const Status read = blocks_.status();
    if (read || !indicates_damage(read.error())) return;
    blocks_.skip_block();
    if (!lost_) lost_ = Range{previous_key_, {}};
    lost_->end = (blocks_.valid() ? std::string(blocks_.entry().key) : largest_key_) + '\0';
  }
}

}  // namespace ouro::engine
