#include "engine/table/table_iterator.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"

#include <algorithm>
#include <bit>
#include <map>
#include <string>
#include <utility>

namespace ouro::engine {
namespace {

/// Like Index::block_at(), but `offset` does not count the bodies in value files.
std::size_t block_at_file_offset(const Index& index, std::uint64_t offset) {
  std::size_t block = 0;
  for (std::size_t step = std::bit_floor(index.count()); step > 0; step /= 2)
    if (block + step < index.count() && index.offset(block + step) <= offset) block += step;
  return block;
}

}  // namespace

Status TableIterator::status() const {
  if (failed_) return *failed_;
  return {};
}

void TableIterator::seek_to_first() {
  failed_.reset();
  enter({});
}

void TableIterator::seek(std::string_view key, Sequence sequence) {
  failed_.reset();
  const std::uint64_t prefix = key_prefix(key);
  if (!enter_partition(table_->map_.find(prefix, key))) return;
  const BlockId id{id_.partition, partition_->index.find(prefix, key, sequence)};
  // Neighbouring seeks often stay in one block.
  if (!block_ || id != id_) enter(id);
  if (!block_) return;
  at_ = block_->lower_bound(prefix, key, sequence);
  if (at_ == block_->count()) enter(following());
}

void TableIterator::next() {
  check(valid());
  if (++at_ == block_->count()) enter(following());
}

void TableIterator::request_values() const {
  constexpr std::size_t files_max = 8, bytes_max = 256 << 10;
  std::map<std::uint64_t, Section> parts;  // one for each file, since files are in key order
  std::uint64_t bytes = 0;
  for (std::size_t i = at_; i < block_->count() && parts.size() < files_max; ++i) {
    const Entry ahead = block_->entry(i);
    if (ahead.kind != EntryKind::separated) continue;
    const ValuePointer pointer = value_pointer(ahead.value);
    Section& part = parts.try_emplace(pointer.file, Section{pointer.offset, 0}).first->second;
    const std::uint64_t end = part.offset + part.size;
    const std::uint64_t added = std::max(end, pointer.offset + pointer.stored_size) - end;
    bytes += added;
    if (bytes > bytes_max) break;
    part.size += added;
  }
  for (const auto& [file, part] : parts)
    if (part.size > 0) table_->request_values(file, part);
}

void TableIterator::skip_block() {
  failed_.reset();
  enter(following());
}

BlockId TableIterator::following() const {
  if (partition_ && id_.number + 1 < partition_->index.count())
    return {id_.partition, id_.number + 1};
  return {id_.partition + 1, 0};
}

/// False, and not valid, past the last partition or if its index cannot be read.
bool TableIterator::enter_partition(std::size_t partition) {
  if (partition_ && partition == id_.partition) return true;
  block_.reset();
  partition_.reset();
  id_ = {partition, 0};
  if (partition >= table_->map_.count()) return false;
  auto pinned = table_->pin_index(partition, options_);
  if (pinned)
    partition_ = std::move(*pinned);
  else
    failed_ = pinned.error();
  return partition_ != nullptr;
}

/// To the first entry of a block; past the end if there is none.
void TableIterator::enter(BlockId id) {
  block_.reset();
  at_ = 0;
  if (!enter_partition(id.partition)) return;
  id_ = id;
  auto block = fetch(id.number);
  if (block)
    block_ = std::move(*block);
  else
    failed_ = block.error();
}

Result<std::shared_ptr<const Block>> TableIterator::fetch(std::size_t number) {
  if (options_.fill_cache) return table_->block(*partition_, number, options_.mode);
  const std::uint64_t offset = partition_->index.offset(number);
  const std::uint64_t size = partition_->index.stored_size(number);
  if (offset < ahead_begin_ || offset + size > ahead_end_) {
    const Status read = read_ahead(offset, size);
    if (!read) return read.error();
  }
  auto block = table_->decode_block({ahead_.get() + (offset - ahead_begin_), size}, offset);
  // The buffer holds only this block. A merge would otherwise keep each input's large value twice.
  if (size >= options_.read_ahead_bytes) {
    ahead_.reset();
    ahead_capacity_ = 0;
    ahead_begin_ = ahead_end_ = 0;
  }
  return block;
}

/// The end of the last block that may be needed. A bounded scan stays within the partition, because
/// only its index is at hand.
std::uint64_t TableIterator::read_ahead_limit() const {
  if (options_.last_prefix == UINT64_MAX) return table_->map_.ranges().offset(table_->map_.count());
  std::string beyond;
  put_big64(beyond, options_.last_prefix + 1);
  const std::size_t last = partition_->index.find(options_.last_prefix + 1, beyond, 0);
  return partition_->index.offset(last) + partition_->index.stored_size(last);
}

Status TableIterator::read_ahead(std::uint64_t offset, std::uint64_t size) {
  // In proportion to what was read so far, so that a short scan reads little that it does not use.
  const std::uint64_t ahead = std::min<std::uint64_t>(read_bytes_ / 4, options_.read_ahead_bytes);
  std::uint64_t end = offset + size;
  if (ahead >= 2 * size) {
    end = std::min(read_ahead_limit(), offset + ahead);
    // A block that is read in part would be read again.
    const std::size_t last = block_at_file_offset(partition_->index, end);
    const std::uint64_t begin = partition_->index.offset(last);
    if (end < begin + partition_->index.stored_size(last)) end = begin;
    end = std::max(end, offset + size);
  }
  read_bytes_ += end - offset;
  ahead_begin_ = ahead_end_ = 0;
  if (end - offset > ahead_capacity_) {
    // Buffers of ever new sizes would fragment the heap.
    ahead_capacity_ = size >= options_.read_ahead_bytes ? size : std::bit_ceil(end - offset);
    ahead_ = std::make_unique_for_overwrite<char[]>(ahead_capacity_);
  }
  Status read = table_->read_blocks(offset, std::span(ahead_.get(), end - offset), options_.mode);
  if (!read && end > offset + size && indicates_damage(read.error())) {
    // The bad sector may be in a later block, and a quarantine must keep this one.
    end = offset + size;
    read = table_->read_blocks(offset, std::span(ahead_.get(), size), options_.mode);
  }
  if (!read) return read;
  ahead_begin_ = offset;
  ahead_end_ = end;
  return {};
}

}  // namespace ouro::engine
