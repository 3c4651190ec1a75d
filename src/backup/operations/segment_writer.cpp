#include "backup/operations/segment_writer.hpp"

#include "backup/format/patch.hpp"
#include "base/check.hpp"
#include "runtime/backup_records.hpp"

#include <utility>

namespace ouro::backup {
namespace {

Anchors anchors_of(std::string_view records) {
  Anchors anchors{};
  RecordIterator each(records);
  for (std::uint64_t& anchor : anchors)
    if (each.next()) anchor = hash64(each.record().key);
  return anchors;
}

std::string checked_patch(std::string_view earlier, std::string_view records) {
  std::string patch = make_patch(earlier, records);
  check(apply_patch(earlier, patch).has_value());
  return patch;
}

}  // namespace

SegmentWriter::SegmentWriter(Repository& repository, ChunkSizes sizes, TokenRange range,
                             const Segment* earlier, WallTime expiry_tolerance)
    : repository_(repository),
      sizes_(sizes),
      expiry_tolerance_(expiry_tolerance),
      chunker_(sizes),
      written_{{range}} {
  if (earlier == nullptr || earlier->chunks.empty()) return;
  match_ = &earlier->chunks.front();
  for (const Chunk& chunk : earlier->chunks)
    for (const std::uint64_t anchor : chunk.anchors) anchors_.emplace(anchor, &chunk);
}

Status SegmentWriter::add(std::string_view records) {
  RecordIterator each(records);
  while (each.next()) {
    ++written_.segment.keys;
    const auto anchor = anchors_.find(hash64(each.record().key));
    if (anchor != anchors_.end() && anchor->second != match_)
      if (Status settled = settle(anchor->second); !settled) return settled;
    if (match_ != nullptr && pending_.size() + each.encoded().size() <= 2 * sizes_.max) {
      pending_ += each.encoded();
      continue;
    }
    // A chunk that has outgrown the bound is split.
    match_ = nullptr;
    Status stored = settle(nullptr);
    if (stored && chunker_.add(each.record().key, each.encoded())) stored = flush_chunker();
    if (!stored) return stored;
  }
  written_.segment.bytes += records.size();
  return each.status();
}

Status SegmentWriter::flush() {
  const Status settled = settle(nullptr);
  return settled ? flush_chunker() : settled;
}

Result<WrittenSegment> SegmentWriter::finish() {
  if (const Status flushed = flush(); !flushed) return flushed.error();
  return std::move(written_);
}

Status SegmentWriter::settle(const Chunk* next) {
  const Chunk* const earlier = std::exchange(match_, next);
  if (pending_.empty()) return {};
  const std::string records = std::exchange(pending_, {});
  if (earlier == nullptr) return store_in_full(records);
  const Result<bool> stored = store_changes(*earlier, records);
  if (!stored) return stored.error();
  return *stored ? Status() : store_in_full(records);
}

Result<bool> SegmentWriter::store_changes(const Chunk& earlier, std::string_view records) {
  const MasterKey* const key = repository_.active_key();
  const auto do_without = [this](const Error& error) -> Result<bool> {
    if (!is_unusable(error)) return error;
    repository_.warn_of_unusable(error);
    return false;
  };
  const Result<Repository::ChainContent> chain = repository_.read_chain(earlier, key);
  if (!chain) return do_without(chain.error());
  std::string aligned;
  if (expiry_tolerance_ != 0 && chain->records != records) {
    aligned = keep_earlier_expiries(chain->records, records, expiry_tolerance_);
    records = aligned;
  }
  Chunk chunk{earlier.id, earlier.patches, anchors_of(records)};
  std::string patch;
  if (chain->records != records) {
    if (records.size() < sizes_.patched_min || sizes_.patches == 0) return false;
    patch = checked_patch(chain->records, records);
    if (chunk.patches.size() >= sizes_.patches ||
        !is_compact(chain->stored + patch.size(), records.size())) {
      if (chunk.patches.empty()) return false;
      const Result<std::string> base = repository_.read_chunk(chunk.id, key);
      if (!base) return do_without(base.error());
      patch = checked_patch(*base, records);
      chunk.patches.clear();
      if (!is_worth_merging(patch.size(), records.size()) ||
          !is_compact(base->size() + patch.size(), records.size()))
        return false;
    }
  }
  if (const Status flushed = flush_chunker(); !flushed) return flushed.error();
  written_.chunks_reused += 1 + chunk.patches.size();
  if (!patch.empty()) {
    const Result<Sha256Digest> id = store(patch);
    if (!id) return id.error();
    chunk.patches.push_back(*id);
  }
  written_.segment.chunks.push_back(std::move(chunk));
  return true;
}

Status SegmentWriter::store_in_full(std::string_view records) {
  for (RecordIterator each(records); each.next();)
    if (chunker_.add(each.record().key, each.encoded()))
      if (Status flushed = flush_chunker(); !flushed) return flushed;
  return {};
}

Status SegmentWriter::flush_chunker() {
  if (chunker_.empty()) return {};
  const std::string records = chunker_.take();
  const Result<Sha256Digest> id = store(records);
  if (!id) return id.error();
  written_.segment.chunks.push_back({*id, {}, anchors_of(records)});
  return {};
}

Result<Sha256Digest> SegmentWriter::store(std::string_view content) {
  const Result<Repository::StoredChunk> stored = repository_.store_chunk(content);
  if (!stored) return stored.error();
  ++(stored->written > 0 ? written_.chunks_written : written_.chunks_reused);
  written_.bytes_written += stored->written;
  return stored->id;
}

}  // namespace ouro::backup
