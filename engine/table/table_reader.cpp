#include "engine/table/table_reader.hpp"

#include "base/check.hpp"
#include "engine/common/file_names.hpp"
#include "engine/common/scratch.hpp"
#include "engine/table/block_format.hpp"
#include "engine/table/table_iterator.hpp"
#include "engine/table/table_properties.hpp"

#include <lz4.h>

#include <algorithm>
#include <utility>

namespace ouro::engine {
namespace {

Section logical_extent(const Index& index, std::size_t block) {
  return {index.logical_offset(block),
          index.logical_offset(block + 1) - index.logical_offset(block)};
}

}  // namespace

Result<std::shared_ptr<TableReader>> TableReader::open(const TableStore& store, FileMeta meta) {
  std::shared_ptr<TableReader> reader(new TableReader(store, std::move(meta)));
  Status loaded = reader->load(Trust::everything);
  if (loaded) loaded = reader->open_value_files();
  if (!loaded) return loaded.error();
  return reader;
}

Result<std::shared_ptr<TableReader>> TableReader::open_damaged(const TableStore& store,
                                                               FileMeta meta) {
  std::shared_ptr<TableReader> reader(new TableReader(store, std::move(meta)));
  const Status loaded = reader->load(Trust::entries);
  if (!loaded) return loaded.error();
  return reader;
}

Result<std::shared_ptr<TableReader>> TableReader::open_leniently(const TableStore& store,
                                                                 FileMeta meta) {
  std::shared_ptr<TableReader> reader(new TableReader(store, std::move(meta)));
  reader->located_ = reader->load(Trust::entries);
  if (!reader->located_) {
    // It becomes one partition without a filter, whose index cannot be read.
    Footer footer;
    footer.filter = {reader->meta_.size, 0};
    footer.index = {reader->meta_.size, block_trailer_size + 1};
    std::optional<PartitionMap> map = PartitionMap::single(footer);
    if (!map || !reader->file_ || reader->located_.error().code != ErrorCode::corruption)
      return reader->located_.error();
    reader->map_ = std::move(*map);
    reader->slots_ = std::vector<PartitionSlot>(2);
    reader->mark_damaged();
  }
  if (Status opened = reader->open_value_files(); !opened) return opened.error();
  return reader;
}

TableReader::TableReader(const TableStore& store, FileMeta meta)
    : store_(store),
      meta_(std::move(meta)),
      path_(table_path(store.directory, meta_.number)),
      seed_(table_seed(store.database_id, meta_.number)),
      smallest_prefix_(key_prefix(meta_.smallest)),
      largest_prefix_(key_prefix(meta_.largest)) {}

TableReader::~TableReader() {
  store_.partitions.forget(slots_);
  if (!obsolete_.load(std::memory_order_acquire)) return;
  file_.reset();
  store_.remove_obsolete(path_);
}

Error TableReader::damaged(std::uint64_t offset, std::string_view what) const {
  mark_damaged();
  return corruption_at(path_, offset, what);
}

Error corruption_at(const std::string& path, std::uint64_t offset, std::string_view what) {
  return {ErrorCode::corruption,
          path + " at " + std::to_string(offset) + ": " + std::string(what) +
              "; the file is damaged: without another replica, run `ouro engine repair`"};
}

Status TableReader::load(Trust trust) {
  auto file = store_.files.open(path_);
  if (!file) return file.error();
  file_ = std::move(*file);
  if (file_->size() != meta_.size ||
      meta_.size < table_header_size + table_footer_size + block_trailer_size)
    return damaged(file_->size(),
                   "the file ends here but should have " + std::to_string(meta_.size) + " bytes");
  const Status header = check_header();
  if (!header && (trust == Trust::everything || header.error().code != ErrorCode::corruption))
    return header;
  auto footer = read_footer();
  if (!footer) return footer.error();

  auto map = read_map(*footer);
  if (!map) return map.error();
  map_ = std::move(*map);
  slots_ = std::vector<PartitionSlot>(2 * map_.count());
  partitioned_ = footer->version == partitioned_format_version;
  blocks_ = footer->blocks;
  removes_ = footer->removes;
  properties_ = footer->properties;
  return {};
}

Status TableReader::open_value_files() {
  for (const ValueFileUse& use : meta_.values) {
    auto file = ValueFile::open(store_, use.number);
    if (!file) return file.error();
    if (!(*file)->frame_status() && !store_.options.open_damaged_files)
      return (*file)->frame_status();
    value_files_.push_back(std::move(*file));
  }
  return {};
}

Result<SharedBytes> TableReader::read_value(const ValuePointer& pointer, const ReadOptions& options,
                                            Guard& guard) const {
  const ValueCache::Key key{pointer.file, pointer.offset};
  const bool whole = options.body.is_whole();
  if (whole)
    if (auto cached = store_.value_cache.find(key)) return std::move(*cached);
  const auto file = std::ranges::lower_bound(value_files_, pointer.file, {}, &ValueFile::number);
  if (file == value_files_.end() || (*file)->number() != pointer.file)
    return damaged(0, "an entry points to a value file that the manifest does not list");
  guard.release();
  Result<SharedBytes> value = (*file)->read(pointer, options.body, options.mode);
  if (value && whole && options.fill_cache)
    store_.value_cache.insert(key, *value,
                              store_.value_doorkeeper.admits(pointer.file, pointer.offset));
  return value;
}

Result<PartitionMap> TableReader::read_map(const Footer& footer) const {
  std::optional<PartitionMap> map;
  if (footer.version == partitioned_format_version) {
    const auto bytes = read_section(footer.index, BlockType::top_index);
    if (!bytes) return bytes.error();
    map = PartitionMap::decode(*bytes, footer.filter);
  } else {
    map = PartitionMap::single(footer);
  }
  if (!map) return damaged(footer.index.offset, "the index is malformed");
  return std::move(*map);
}

Result<Index> TableReader::read_index(std::size_t partition) const {
  if (!located_) return located_.error();
  const auto bytes = read_section(map_.index(partition), BlockType::index);
  if (!bytes) return bytes.error();
  auto index =
      Index::decode(*bytes, map_.ranges().offset(partition), map_.ranges().offset(partition + 1));
  if (!index) return damaged(map_.index(partition).offset, "the index is malformed");
  return std::move(*index);
}

Result<std::optional<Filter>> TableReader::read_filter(std::size_t partition) const {
  const Section section = map_.filter(partition);
  if (section.size == 0) return std::optional<Filter>();
  const auto bytes = read_section(section, BlockType::filter);
  if (!bytes) return bytes.error();
  auto filter = Filter::decode(*bytes);
  if (!filter) return damaged(section.offset, "the filter is malformed");
  return filter;
}

std::size_t TableReader::cache_need() const noexcept {
  constexpr std::size_t bits_per_key = 10, upper_levels_share = 4;
  if (partitioned_) return meta_.entries * bits_per_key / 8 / upper_levels_share;
  return map_.filter(0).size + map_.index(0).size + blocks_ * sizeof(BlockSlot);
}

Status TableReader::preload(std::uint64_t& bytes) const {
  for (std::size_t partition = 0; partition < map_.count(); ++partition) {
    const std::uint64_t size = map_.filter(partition).size + map_.index(partition).size;
    if (size > bytes || !store_.partitions.has_room()) break;
    bytes -= size;
    auto index = read_index(partition);
    if (!index) return index.error();
    auto filter = read_filter(partition);
    if (!filter) return filter.error();
    store_.partitions.insert(index_slot(partition),
                             std::make_shared<IndexPartition>(std::move(*index), store_.cache));
    store_.partitions.insert(filter_slot(partition),
                             std::make_shared<FilterPartition>(std::move(*filter)));
  }
  return {};
}

Status TableReader::check_header() const {
  char bytes[table_header_size];
  const Status read = file_->read(0, bytes, ReadMode::blocking);
  if (!read) return read;
  const auto header = decode_table_header({bytes, sizeof bytes});
  if (!header) return damaged(0, "invalid table header");
  if (!is_table_version(header->version))
    return Error{ErrorCode::unsupported,
                 path_ + ": format version " + std::to_string(header->version) +
                     "; this build reads " + std::to_string(table_format_version) + " and " +
                     std::to_string(partitioned_format_version) + ", use the build that wrote it"};
  if (header->number != meta_.number || header->database_id != store_.database_id)
    return damaged(0, "this is table file " + std::to_string(header->number) + " of database " +
                          std::to_string(header->database_id) + ", not number " +
                          std::to_string(meta_.number) + " of " +
                          std::to_string(store_.database_id));
  return {};
}

Result<Footer> TableReader::read_footer() const {
  const std::uint64_t offset = meta_.size - table_footer_size;
  char bytes[table_footer_size];
  const Status read = file_->read(offset, bytes, ReadMode::blocking);
  if (!read) return read.error();
  const auto footer = decode_footer({bytes, sizeof bytes}, seed_);
  if (!footer) return damaged(offset, "the footer's checksum does not match");
  const Status checked = check_footer(*footer);
  if (!checked) return checked.error();
  return *footer;
}

Status TableReader::check_footer(const Footer& footer) const {
  const std::uint64_t offset = meta_.size - table_footer_size;
  // The sections follow each other without gaps, so every byte is under some checksum.
  const auto fits = [](const Section& section, std::uint64_t end, bool optional) {
    if (section.size == 0) return optional && section.offset <= end;
    return section.size > block_trailer_size && section.offset <= end &&
           section.size <= end - section.offset;
  };
  if (!fits(footer.filter, offset, true) || !fits(footer.index, offset, false) ||
      !fits(footer.properties, offset, false) || footer.filter.offset < table_header_size ||
      footer.filter.offset + footer.filter.size != footer.index.offset ||
      footer.index.offset + footer.index.size != footer.properties.offset ||
      footer.properties.offset + footer.properties.size != offset)
    return damaged(offset, "the footer's sections are inconsistent");
  if (footer.number != meta_.number || footer.database_id != store_.database_id ||
      footer.entries != meta_.entries || footer.min_sequence != meta_.min_sequence ||
      footer.max_sequence != meta_.max_sequence || footer.removes > footer.entries)
    return damaged(offset, "the footer contradicts the manifest");
  return {};
}

Result<std::string> TableReader::read_section(const Section& section, BlockType type) const {
  std::string bytes(section.size, '\0');
  const Status read = read_blocks(section.offset, bytes, ReadMode::blocking);
  if (!read) return read.error();
  const auto trailer = decode_block_trailer(bytes, seed_ ^ section.offset);
  if (!trailer || trailer->type != type || trailer->compression != Compression::none)
    return damaged(section.offset, "a section's checksum does not match");
  bytes.resize(bytes.size() - block_trailer_size);
  return bytes;
}

Result<std::vector<ReplacedPart>> TableReader::replaced() const {
  const auto properties = read_properties(*file_, properties_, seed_);
  if (!properties) return properties.error();
  if (!*properties) return std::vector<ReplacedPart>();
  const auto found = (*properties)->find("replaced");
  if (found == (*properties)->end()) return std::vector<ReplacedPart>();
  return decode_replaced_parts(found->second).value_or(std::vector<ReplacedPart>());
}

Result<bool> TableReader::load_and_probe(std::size_t partition, std::uint64_t hash,
                                         ReadMode mode) const {
  if (map_.filter(partition).size == 0) return true;
  if (mode == ReadMode::cached) return Error{ErrorCode::would_block, "a filter is not in memory"};
  auto filter = read_filter(partition);
  // The file is now marked as damaged, but its entries can be found without the filter.
  if (!filter && filter.error().code != ErrorCode::corruption) return filter.error();
  const auto loaded = std::make_shared<FilterPartition>(filter ? std::move(*filter) : std::nullopt);
  loaded_bytes_.fetch_add(map_.filter(partition).size);
  store_.partitions.insert(filter_slot(partition), loaded);
  return loaded->may_contain(hash);
}

Result<std::shared_ptr<const IndexPartition>> TableReader::pin_index(
    std::size_t partition, const IterateOptions& options) const {
  if (Guard guard(store_.partitions);
      const auto* cached = guard.find<IndexPartition>(index_slot(partition)))
    return std::static_pointer_cast<const IndexPartition>(cached->shared_from_this());
  if (options.mode == ReadMode::cached)
    return Error{ErrorCode::would_block, "an index is not in memory"};
  auto index = read_index(partition);
  if (!index) return index.error();
  loaded_bytes_.fetch_add(map_.index(partition).size);
  auto loaded = std::make_shared<IndexPartition>(std::move(*index), store_.cache);
  if (!options.fill_cache && !store_.partitions.has_room())
    return std::shared_ptr<const IndexPartition>(std::move(loaded));
  return std::static_pointer_cast<const IndexPartition>(
      store_.partitions.insert(index_slot(partition), std::move(loaded)));
}

bool TableReader::may_contain(std::string_view key, std::uint64_t hash) const {
  const std::uint64_t prefix = key_prefix(key);
  if (!covers(prefix)) return false;
  const std::size_t partition = map_.find(prefix, key);
  if (Guard guard(store_.partitions);
      const auto* cached = guard.find<FilterPartition>(filter_slot(partition)))
    return cached->may_contain(hash);
  const Result<bool> passed = load_and_probe(partition, hash, ReadMode::blocking);
  return !passed || *passed;
}

void TableReader::prefetch_filter(const PointRead& read, std::size_t partition,
                                  Guard& guard) const {
  const auto* const cached = guard.peek<FilterPartition>(filter_slot(partition));
  if (cached != nullptr && cached->filter) cached->filter->prefetch(read.hash);
  if (const auto* index = guard.peek<IndexPartition>(index_slot(partition)))
    __builtin_prefetch(&index->index);
}

bool TableReader::request_filter(std::size_t partition, Guard& guard) const {
  const Section filter = map_.filter(partition);
  if (filter.size == 0 || guard.peek<FilterPartition>(filter_slot(partition)) != nullptr)
    return guard.peek<IndexPartition>(index_slot(partition)) == nullptr;
  guard.release();
  file_->read_ahead(filter.offset, filter.size);
  return true;
}

void TableReader::request_index(std::size_t partition, Guard& guard) const {
  if (!located_ || guard.peek<IndexPartition>(index_slot(partition)) != nullptr) return;
  guard.release();
  file_->read_ahead(map_.index(partition).offset, map_.index(partition).size);
}

void TableReader::request_values(std::uint64_t number, Section part) const {
  const auto file = std::ranges::lower_bound(value_files_, number, {}, &ValueFile::number);
  if (file != value_files_.end()) (*file)->read_ahead(part.offset, part.size);
}

Result<bool> TableReader::find_block(const PointRead& read, BlockId& id, Guard& guard) const {
  if (read.at_most < meta_.min_sequence || !covers(read.prefix)) return false;
  bool passed = false;
  if (const auto* cached = guard.find<FilterPartition>(filter_slot(id.partition))) {
    passed = cached->may_contain(read.hash);
  } else {
    guard.release();
    const Result<bool> probed = load_and_probe(id.partition, read.hash, read.mode);
    if (!probed) return probed.error();
    passed = *probed;
  }
  if (!passed) {
    store_.filter_skips.add();
    return false;
  }
  if (const auto* cached = guard.find<IndexPartition>(index_slot(id.partition))) {
    // Within a partition the estimate is rarely off by more than a block or two.
    cached->slots[cached->index.prefetch(read.prefix)].prefetch();
    id.number = cached->index.find(read.prefix, read.key, read.at_most);
    cached->slots[id.number].prefetch();
    return true;
  }
  if (!overlaps(meta_, read.key, read.key)) return false;  // the index may be corrupt
  guard.release();
  const auto loaded = pin_index(id.partition, {read.mode});
  if (!loaded) return loaded.error();
  id.number = (*loaded)->index.find(read.prefix, read.key, read.at_most);
  return true;
}

void TableReader::prefetch_block(BlockId id, ReadMode mode, Guard& guard) const {
  const auto* const cached = guard.peek<IndexPartition>(index_slot(id.partition));
  if (cached == nullptr || cached->slots[id.number].prefetch_block() || mode == ReadMode::cached)
    return;
  const Section block{cached->index.offset(id.number), cached->index.stored_size(id.number)};
  guard.release();
  file_->read_ahead(block.offset, block.size);
}

Status TableReader::get(const PointRead& read, Found& found) const {
  Guard guard(store_.partitions);
  return get(read, partition_of(read), found, guard);
}

Status TableReader::get(const PointRead& read, std::size_t partition, Found& found,
                        Guard& guard) const {
  BlockId id{partition};
  const Result<bool> possible = find_block(read, id, guard);
  if (!possible) return possible.error();
  if (!*possible) return {};
  Result<BlockPosition> place = block(id, read, guard);
  if (!place) return place.error();
  place->at = place->block->lower_bound(read.prefix, read.key, read.at_most);
  return get_from(std::move(*place), read, found, guard);
}

Status TableReader::get_from(BlockPosition place, const PointRead& read, Found& found,
                             Guard& guard) const {
  // All of a block may come before the wanted version; the next may begin with an older one.
  while (place.at == place.block->count()) {
    guard.release();
    const auto partition = pin_index(place.id.partition, {read.mode});
    if (!partition) return partition.error();
    const Index& index = (*partition)->index;
    if (++place.id.number == index.count() || !index.continues(place.id.number, read.key))
      return {};
    auto next = block(**partition, place.id.number, read.mode);
    if (!next) return next.error();
    place.block = std::move(*next);
    place.at = place.block->lower_bound(read.prefix, read.key, read.at_most);
  }
  const Entry entry = place.block->entry(place.at);
  if (entry.key != read.key) return {};
  found.sequence = entry.sequence;
  found.kind = Found::Kind::remove;
  if (entry.kind == EntryKind::remove) return {};
  found.kind = entry.kind == EntryKind::put ? Found::Kind::put : Found::Kind::separated;
  found.value = SharedBytes(std::move(place.block), entry.value);
  return {};
}

Result<BlockPosition> TableReader::block(BlockId id, const PointRead& read, Guard& guard) const {
  const auto whole = [id](std::shared_ptr<const Block> block) {
    const std::size_t bytes = block->memory();
    return BlockPosition{id, std::move(block), 0, bytes};
  };
  if (const auto* partition = guard.peek<IndexPartition>(index_slot(id.partition)))
    if (auto cached = partition->slots[id.number].find()) {
      store_.cache_hits.add();
      return whole(std::move(cached));
    }
  guard.release();
  const auto partition = pin_index(id.partition, {read.mode});
  if (!partition) return partition.error();
  const Index& index = (*partition)->index;
  const std::uint64_t offset = index.offset(id.number);
  if (store_.cache.has_room((*partition)->slots[id.number]) ||
      store_.block_doorkeeper.admits(meta_.number, offset)) {
    auto loaded = block(**partition, id.number, read.mode);
    if (!loaded) return loaded.error();
    return whole(std::move(*loaded));
  }
  store_.cache_misses.add();
  const Result<std::string_view> packed = read_packed(index, id.number, read.mode);
  auto entry = unpack(packed, offset, nullptr, &read);
  if (!entry) return entry.error();
  return BlockPosition{id, std::move(*entry), 0, packed->size()};
}

Result<std::shared_ptr<const Block>> TableReader::block(const IndexPartition& partition,
                                                        std::size_t number, ReadMode mode) const {
  BlockSlot& slot = partition.slots[number];
  if (auto cached = slot.find()) {
    store_.cache_hits.add();
    return cached;
  }
  store_.cache_misses.add();
  // What must not wait for the disk must not wait for another reader either.
  if (mode == ReadMode::cached) return load(partition, number, mode);
  for (;;) {
    BlockCache::LoadTurn turn = store_.cache.begin_load(slot);
    if (turn.block) return std::move(turn.block);
    if (!turn.loads) continue;
    auto loaded = load(partition, number, mode);
    store_.cache.end_load(slot);
    return loaded;
  }
}

Result<std::shared_ptr<const Block>> TableReader::load(const IndexPartition& partition,
                                                       std::size_t number, ReadMode mode) const {
  auto block = unpack(read_packed(partition.index, number, mode), partition.index.offset(number),
                      &store_.cache.home(partition.slots[number]));
  if (block) store_.cache.insert(partition.slots[number], *block);
  return block;
}

Result<std::string_view> TableReader::read_packed(const Index& index, std::size_t number,
                                                  ReadMode mode) const {
  const std::uint64_t offset = index.offset(number);
  const std::uint64_t size = index.stored_size(number);
  thread_local Scratch scratch;
  const std::span<char> stored = scratch.take(size);
  const Status read = read_blocks(offset, stored, mode);
  if (!read) return read.error();
  return open_block({stored.data(), size}, offset);
}

Status TableReader::read_blocks(std::uint64_t offset, std::span<char> into, ReadMode mode) const {
  Status read = file_->read(offset, into, mode);
  if (!read && indicates_damage(read.error())) mark_damaged();
  return read;
}

Result<BlockInfo> TableReader::block_at(std::uint64_t offset) const {
  // The samples of an unpartitioned file all need the same large index.
  const auto partition =
      pin_index(map_.ranges().block_at(offset), {.fill_cache = map_.count() == 1});
  if (!partition) return partition.error();
  const Index& index = (*partition)->index;
  const std::size_t number = index.block_at(offset);
  return BlockInfo{{index.offset(number), index.stored_size(number)},
                   index.first_prefix(number),
                   logical_extent(index, number)};
}

Result<Section> TableReader::block_before(std::string_view key) const {
  if (key <= meta_.smallest) return Section{map_.ranges().offset(0), 0};
  if (key > meta_.largest)
    return Section{map_.ranges().offset(map_.count()) + size_with_values(meta_) - meta_.size, 0};
  const std::uint64_t prefix = key_prefix(key);
  const auto partition = pin_index(map_.find(prefix, key), {.fill_cache = map_.count() == 1});
  if (!partition) return partition.error();
  const Index& index = (*partition)->index;
  const std::size_t number = index.find(prefix, key, sequence_max);
  return logical_extent(index, number);
}

Result<std::shared_ptr<const Block>> TableReader::read_uncached(const Section& block) const {
  std::string stored(block.size, '\0');
  const Status read = read_blocks(block.offset, stored, ReadMode::blocking);
  if (!read) return read.error();
  return decode_block(stored, block.offset);
}

Result<std::shared_ptr<const Block>> TableReader::decode_block(std::string_view stored,
                                                               std::uint64_t offset) const {
  return unpack(open_block(stored, offset), offset);
}

Result<std::string_view> TableReader::open_block(std::string_view stored,
                                                 std::uint64_t offset) const {
  const auto trailer = decode_block_trailer(stored, seed_ ^ offset);
  if (!trailer || trailer->type != BlockType::data)
    return damaged(offset, "a block's checksum does not match");
  std::string_view raw = stored.substr(0, stored.size() - block_trailer_size);
  thread_local Scratch scratch;
  if (trailer->compression == Compression::lz4) {
    if (trailer->raw_size > block_raw_size_max)
      return damaged(offset, "a block's declared size is too large");
    const std::span<char> room = scratch.take(trailer->raw_size);
    const int got = LZ4_decompress_safe(raw.data(), room.data(), static_cast<int>(raw.size()),
                                        static_cast<int>(trailer->raw_size));
    if (got < 0 || static_cast<std::uint32_t>(got) != trailer->raw_size)
      return damaged(offset, "a block cannot be decompressed");
    raw = {room.data(), trailer->raw_size};
  }
  return raw;
}

Result<std::shared_ptr<const Block>> TableReader::unpack(const Result<std::string_view>& packed,
                                                         std::uint64_t offset, BlockHome* home,
                                                         const PointRead* only) const {
  if (!packed) return packed.error();
  auto block = unpack_block(*packed, home, only);
  if (!block) return damaged(offset, "a block is malformed");
  return block;
}

std::unique_ptr<EntryIterator> TableReader::iterator(const IterateOptions& options) const {
  return std::make_unique<TableIterator>(shared_from_this(), options);
}

Result<std::vector<std::shared_ptr<TableReader>>> open_tables(const TableStore& store,
                                                              const VersionEdit& edit,
                                                              std::uint64_t preload_bytes,
                                                              bool lenient) {
  std::vector<std::shared_ptr<TableReader>> readers;
  for (const FileMeta& meta : edit.added) {
    auto reader =
        lenient ? TableReader::open_leniently(store, meta) : TableReader::open(store, meta);
    if (!reader) return reader.error();
    const Status loaded = (*reader)->preload(preload_bytes);
    if (!loaded && (!lenient || loaded.error().code != ErrorCode::corruption))
      return loaded.error();
    readers.push_back(std::move(*reader));
  }
  return readers;
}

}  // namespace ouro::engine
