#include "engine/sampling.hpp"

#include "base/check.hpp"
#include "engine/compaction/garbage.hpp"
#include "engine/db/db_impl.hpp"
#include "engine/db/db_iterator.hpp"
#include "engine/db/range_filter.hpp"
#include "engine/table/merging_iterator.hpp"
#include "engine/value/entry_size.hpp"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace ouro::engine {
namespace {

/// With samples closer together than this, every block is read, however well it is compressed.
constexpr std::uint64_t sample_stride_min = 256;

/// The blocks of one file that may have keys of a range, as logical offsets.
struct FileSpan {
  const TableReader* file = nullptr;
  std::uint64_t begin = 0;
  std::uint64_t inner_begin = 0;  ///< Of the first block that begins in the range.
  std::uint64_t end = 0;
};

struct ChosenBlock {
  const TableReader* file = nullptr;
  BlockInfo info;
  std::uint64_t stands_for = 0;  ///< Stored bytes; at least its own size.
};

Result<std::vector<FileSpan>> file_spans(const DbImpl::PinnedTable& table, const Range& range) {
  std::vector<FileSpan> spans;
  if (is_empty(range)) return spans;
  for (unsigned level = 0; level < level_count; ++level) {
    std::span<const TableFile> files = table.state->version->level(table.id, level).files;
    if (level > 0) files = files_within(files, range.start, range.end);
    for (const TableFile& file : files) {
      if (!overlaps(file->meta(), range)) continue;
      const Result<Section> first = file->block_before(range.start);
      if (!first) return first.error();
      const Result<Section> last =
          file->block_before(range.end.empty() ? file->meta().largest + '\0' : range.end);
      if (!last) return last.error();
      spans.push_back(
          {file.get(), first->offset, first->offset + first->size, last->offset + last->size});
    }
  }
  return spans;
}

/// The blocks under `count` evenly spaced points of the spans, laid end to end.
Result<std::vector<ChosenBlock>> choose_blocks(const std::vector<FileSpan>& spans,
                                               std::size_t count) {
  std::uint64_t total = 0;
  for (const FileSpan& span : spans) total += span.end - span.begin;
  const std::uint64_t stride = total / count < sample_stride_min ? 1 : total / count;
  std::vector<ChosenBlock> chosen;
  std::uint64_t gap = stride / 2;
  for (const FileSpan& span : spans) {
    std::uint64_t point = span.begin + gap;
    while (point < span.end) {
      const Result<BlockInfo> info = span.file->block_at(point);
      if (!info) return info.error();
      const Section& place = info->logical;
      chosen.push_back({span.file, *info, std::max(stride, place.size)});
      point += ((place.offset + place.size - 1 - point) / stride + 1) * stride;
    }
    gap = point - span.end;
  }
  return chosen;
}

/// Samples `blocks` again, with the smallest stride that keeps the limits for large values.
std::vector<ChosenBlock> thin_out(const std::vector<ChosenBlock>& blocks,
                                  const SampleOptions& options) {
  for (std::uint64_t stride = 1;; stride += stride / 8 + 1) {
    std::vector<ChosenBlock> kept;
    std::uint64_t passed = stride / 2, bytes = 0;
    for (const ChosenBlock& block : blocks) {
      passed += block.stands_for;
      if (passed < stride) continue;
      passed %= stride;
      kept.push_back({block.file, block.info, std::max(stride, block.stands_for)});
      bytes += block.info.place.size;
    }
    if (bytes <= options.large_bytes || kept.size() <= options.large_values) return kept;
  }
}

/// Whether `entry` of `file` is what a read of its key returns.
bool is_current(const ReadState& state, const TableReader& file, const Entry& entry) {
  return entry.kind != EntryKind::remove &&
         !is_in_memtable(state, file.meta().table, entry, sequence_max) &&
         !is_shadowed(*state.version, file, entry, sequence_max);
}

Status visit_block(const ReadState& state, const ChosenBlock& chosen, const Range& range,
                   const SampleVisitor& visit) {
  const auto read = chosen.file->read_uncached(chosen.info.place);
  if (!read) return read.error();
  const Block& block = **read;
  const StoredSizes sizes(block, chosen.info.place.size);
  const auto stored = static_cast<double>(chosen.info.logical.size);
  const double weight = static_cast<double>(chosen.stands_for) / stored;
  std::string_view previous;
  for (std::size_t i = 0; i < block.count(); ++i) {
    const Entry entry = block.entry(i);
    const bool is_older = std::exchange(previous, entry.key) == entry.key;
    if (is_older || !contains(range, entry.key) || !is_current(state, *chosen.file, entry))
      continue;
    SampledEntry sampled{entry.key, entry.value, weight, sizes.of(entry)};
    if (entry.kind == EntryKind::separated) {
      const ValuePointer pointer = value_pointer(entry.value);
      sampled.value = pointer.head;
      sampled.value_size = pointer.prefix_size + pointer.body_size;
    }
    if (Status visited = visit(sampled); !visited) return visited;
  }
  return {};
}

Status visit_memtables(const DbImpl::PinnedTable& table, const Range& range,
                       const SampleVisitor& visit) {
  std::vector<std::unique_ptr<EntryIterator>> sources;
  sources.push_back(table.state->active->memtable->iterator(table.id));
  for (const auto& generation : table.state->waiting)
    sources.push_back(generation->memtable->iterator(table.id));
  const auto rows = make_iterator(merge(std::move(sources)),
                                  {.range = range, .at_most = sequence_max, .pin = table.state});
  for (rows->seek_to_first(); rows->valid(); rows->next())
    if (Status visited = visit({rows->key(), rows->value()}); !visited) return visited;
  return rows->status();
}

}  // namespace

Status sample_table(const Db& db, TableId table, const SampleOptions& options,
                    const SampleVisitor& visit) {
  check(options.blocks > 0);
  const auto& impl = dynamic_cast<const DbImpl&>(db);
  const DbImpl::PinnedTable pinned = impl.pin(table);
  const auto spans = file_spans(pinned, options.range);
  if (!spans) return spans.error();
  const auto chosen = choose_blocks(*spans, options.blocks);
  if (!chosen) return chosen.error();
  std::vector<ChosenBlock> blocks, large;
  for (const ChosenBlock& block : *chosen) {
    // Only a block with a single entry can grow beyond the block size.
    if (block.info.place.size <= 2 * impl.block_bytes())
      blocks.push_back(block);
    else if (!options.wants_large || options.wants_large(block.info.first_prefix))
      large.push_back(block);
  }
  large = thin_out(large, options);
  blocks.insert(blocks.end(), large.begin(), large.end());
  for (const ChosenBlock& block : blocks)
    if (Status visited = visit_block(*pinned.state, block, options.range, visit); !visited)
      return visited;
  return visit_memtables(pinned, options.range, visit);
}

Result<std::uint64_t> stored_bytes(const Db& db, TableId table, const Range& range) {
  const auto spans = file_spans(dynamic_cast<const DbImpl&>(db).pin(table), range);
  if (!spans) return spans.error();
  std::uint64_t bytes = 0;
  for (const FileSpan& span : *spans) bytes += span.end - span.inner_begin;
  return bytes;
}

}  // namespace ouro::engine
