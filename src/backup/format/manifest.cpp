#include "backup/format/manifest.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/text.hpp"
#include "runtime/backup_formats.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <span>
#include <utility>

namespace ouro::backup {
namespace {

Error malformed_manifest() { return {ErrorCode::corruption, "it does not decode"}; }

constexpr std::size_t manifest_name_max = 255;  // of a backup, a bucket or a node
constexpr std::size_t manifest_missed_max = 65'536;
/// Of one bucket, and of all: the limits of a cluster, with every character escaped.
constexpr std::size_t manifest_indexes_max = std::size_t{1} << 20;
constexpr std::size_t manifest_all_indexes_max = std::size_t{16} << 20;
/// The limits of a cluster's tables, with room for base64.
constexpr std::size_t manifest_tables_max = 1000;
constexpr std::size_t manifest_table_size_max = std::size_t{128} << 10;
constexpr std::size_t manifest_all_tables_max = std::size_t{8} << 20;
/// Only a configured bucket can be without a chunk, and a cluster has at most this many.
constexpr std::size_t manifest_empty_buckets_max = 100'000;
/// As many as the cluster's history has entries.
constexpr std::size_t manifest_losses_max = 1000;

std::string_view read_text(Reader& reader, std::size_t size_max) {
  return reader.bytes(reader.varint_up_to(size_max));
}

std::vector<std::string> read_names(Reader& reader) {
  std::vector<std::string> names;
  for (std::uint64_t left = reader.varint_up_to(manifest_missed_max); left > 0 && reader.ok();
       --left)
    names.emplace_back(read_text(reader, manifest_name_max));
  return names;
}

void put_names(std::string& out, const std::vector<std::string>& names) {
  put_varint(out, names.size());
  for (const std::string& name : names) put_sized(out, name);
}

/// The lowest that can hold the manifest, so that older releases read it if they can restore it.
std::uint8_t version_for(const Manifest& manifest) {
  if (!manifest.summary.builds_on.empty() || !manifest.summary.excluded_buckets.empty() ||
      !manifest.losses.empty())
    return backup_format_with_continuity;
  if (manifest.summary.origin != BackupOrigin::unrecorded) return backup_format_with_origin;
  if (manifest.summary.log_sequence != 0) return backup_format_with_log;
  const auto has_tables = [](const BucketBackup& bucket) { return !bucket.info.tables.empty(); };
  if (manifest.lists_tables || std::ranges::any_of(manifest.buckets, has_tables))
    return backup_format_with_tables;
  const auto has_indexes = [](const BucketBackup& bucket) { return !bucket.info.indexes.empty(); };
  if (manifest.has_field_expiries || std::ranges::any_of(manifest.buckets, has_indexes)) return 4;
  if (!manifest.summary.missed_regions.empty()) return 3;
  return manifest.summary.founding != 0 ? 2 : 1;
}

void put_summary(std::string& out, const Summary& summary, std::uint8_t version) {
  put_sized(out, summary.id);
  put_fixed(out, summary.cluster);
  if (version >= 2) put_fixed(out, summary.founding);
  for (const std::uint64_t number :
       {summary.started, summary.finished, summary.buckets, summary.keys, summary.bytes})
    put_varint(out, number);
  put_names(out, summary.missed);
  if (version >= 3) put_names(out, summary.missed_regions);
  if (version >= backup_format_with_log) put_varint(out, summary.log_sequence);
  if (version >= backup_format_with_origin) put_fixed(out, summary.origin);
  if (version < backup_format_with_continuity) return;
  put_sized(out, summary.builds_on);
  put_names(out, summary.excluded_buckets);
}

/// Appends the ids of the bucket's objects to `ids`, and all else to `out`.
void put_bucket(std::string& out, std::string& ids, const BucketBackup& bucket, bool chained) {
  put_sized(out, bucket.info.name);
  put_varint(out, (bucket.info.configured ? 1 : 0) + (bucket.info.strong ? 2 : 0) +
                      (bucket.info.indexes.empty() ? 0 : 4) + (bucket.info.tables.empty() ? 0 : 8));
  put_varint(out, bucket.info.generation);
  put_sized(out, bucket.info.properties);
  if (!bucket.info.indexes.empty()) put_sized(out, bucket.info.indexes);
  if (!bucket.info.tables.empty()) put_varint(out, bucket.info.tables.size());
  for (const SavedTable& table : bucket.info.tables) {
    put_sized(out, table.name);
    put_fixed(out, table.id);
    put_sized(out, table.definition);
  }
  put_varint(out, bucket.segments.size());
  for (const Segment& segment : bucket.segments) {
    put_fixed(out, segment.range.first);
    put_fixed(out, segment.range.last);
    put_varint(out, segment.keys);
    put_varint(out, segment.bytes);
    put_varint(out, segment.chunks.size());
    for (const Chunk& chunk : segment.chunks) {
      check(chained || chunk.patches.empty());
      ids += view_of(chunk.id);
      if (!chained) continue;
      for (const Sha256Digest& patch : chunk.patches) ids += view_of(patch);
      put_varint(out, chunk.patches.size());
      for (const std::uint64_t anchor : chunk.anchors) put_fixed(out, anchor);
    }
  }
}

/// Takes the ids of the chunk's objects from the front of `ids`, of which at most `spare` are
/// patches.
Chunk read_chain(Reader& reader, std::span<const Sha256Digest>& ids, bool chained,
                 std::size_t spare) {
  const std::size_t patches = chained ? reader.varint_up_to(std::min(chunk_patches_max, spare)) : 0;
  const std::span<const Sha256Digest> own = ids.first(1 + patches);
  ids = ids.subspan(own.size());
  Chunk chunk{own.front(), std::vector<Sha256Digest>(own.begin() + 1, own.end())};
  if (chained)
    for (std::uint64_t& anchor : chunk.anchors) anchor = reader.fixed<std::uint64_t>();
  return chunk;
}

BucketBackup read_bucket(Reader& reader, std::span<const Sha256Digest>& ids, bool chained) {
  BucketBackup bucket;
  bucket.info.name = read_text(reader, manifest_name_max);
  const std::uint64_t flags = reader.varint_up_to(15);
  bucket.info.configured = (flags & 1) != 0;
  bucket.info.strong = (flags & 2) != 0;
  bucket.info.generation = reader.varint();
  bucket.info.properties = read_text(reader, manifest_properties_max);
  if ((flags & 4) != 0) bucket.info.indexes = read_text(reader, manifest_indexes_max);
  if ((flags & 8) != 0) bucket.info.tables.resize(reader.varint_up_to(manifest_tables_max));
  for (SavedTable& table : bucket.info.tables) {
    table.name = read_text(reader, manifest_name_max);
    table.id = reader.fixed<std::uint64_t>();
    table.definition = read_text(reader, manifest_table_size_max);
  }
  bucket.segments.resize(reader.varint_up_to(segments_per_bucket));
  for (Segment& segment : bucket.segments) {
    segment.range.first = reader.fixed<std::uint64_t>();
    segment.range.last = reader.fixed<std::uint64_t>();
    segment.keys = reader.varint();
    segment.bytes = reader.varint();
    for (std::uint64_t left = reader.varint_up_to(ids.size()); left > 0 && reader.ok(); --left)
      segment.chunks.push_back(read_chain(reader, ids, chained, ids.size() - left));
  }
  return bucket;
}

void put_losses(std::string& out, const std::vector<RecordedLoss>& losses) {
  put_varint(out, losses.size());
  for (const RecordedLoss& loss : losses) {
    put_varint(out, loss.time);
    put_sized(out, loss.bucket);
  }
}

std::vector<RecordedLoss> read_losses(Reader& reader) {
  std::vector<RecordedLoss> losses(reader.varint_up_to(manifest_losses_max));
  for (RecordedLoss& loss : losses) {
    loss.time = reader.varint();
    loss.bucket = read_text(reader, manifest_name_max);
  }
  return losses;
}

/// The most bytes that the content of a manifest with this open part can have.
std::size_t content_bound(const ManifestIndex& index) {
  constexpr std::size_t bucket_size = manifest_properties_max + 2048, chunk_size = 32;
  constexpr std::size_t losses_size = manifest_losses_max * (manifest_name_max + 16);
  return std::min(object_size_max, manifest_access_max + manifest_all_indexes_max +
                                       manifest_all_tables_max + losses_size +
                                       (index.summary.buckets + 1) * bucket_size +
                                       index.chunks.size() * chunk_size);
}

}  // namespace

void count_totals(Manifest& manifest) {
  Summary& summary = manifest.summary;
  summary.buckets = manifest.buckets.size();
  summary.keys = summary.bytes = 0;
  for (const BucketBackup& bucket : manifest.buckets) {
    for (const Segment& segment : bucket.segments) {
      summary.keys += segment.keys;
      summary.bytes += segment.bytes;
    }
  }
}

std::string seal_manifest(const Manifest& manifest, const MasterKey* key, Random& random) {
  std::string open, content;
  const std::uint8_t version = version_for(manifest);
  put_summary(open, manifest.summary, version);
  put_varint(content, manifest.era);
  put_sized(content, manifest.access);
  put_varint(content, manifest.buckets.size());
  const bool chained = manifest.summary.founding != 0;
  for (const BucketBackup& bucket : manifest.buckets) {
    put_bucket(content, open, bucket, chained);
    if (version < backup_format_with_origin) continue;
    put_fixed(content, bucket.parent.cluster);
    put_varint(content, bucket.parent.generation);
  }
  if (version >= backup_format_with_continuity) put_losses(content, manifest.losses);
  return seal_object({ObjectKind::manifest, open, content, version}, key, random);
}

Result<ManifestIndex> read_index(const Envelope& envelope) {
  Reader reader(envelope.open);
  ManifestIndex index;
  Summary& summary = index.summary;
  summary.key = envelope.key;
  summary.id = read_text(reader, manifest_name_max);
  summary.cluster = reader.fixed<std::uint64_t>();
  if (envelope.version >= 2) summary.founding = reader.fixed<std::uint64_t>();
  for (std::uint64_t* const number :
       {&summary.started, &summary.finished, &summary.buckets, &summary.keys, &summary.bytes})
    *number = reader.varint();
  summary.missed = read_names(reader);
  if (envelope.version >= 3) summary.missed_regions = read_names(reader);
  if (envelope.version >= backup_format_with_log) summary.log_sequence = reader.varint();
  if (envelope.version >= backup_format_with_origin) summary.origin = reader.fixed<BackupOrigin>();
  if (summary.origin > BackupOrigin::restore) return malformed_manifest();
  if (envelope.version >= backup_format_with_continuity) {
    summary.builds_on = read_text(reader, manifest_name_max);
    summary.excluded_buckets = read_names(reader);
  }
  index.chunks.resize(reader.rest().size() / sizeof(Sha256Digest));
  for (Sha256Digest& chunk : index.chunks)
    std::ranges::copy(reader.bytes(chunk.size()), chunk.begin());
  if (!reader.finished() || (envelope.version == 2 && summary.founding == 0) ||
      (envelope.version == 3 && summary.missed_regions.empty()))
    return malformed_manifest();
  if (summary.buckets >
      std::min(manifest_buckets_max, manifest_empty_buckets_max + index.chunks.size()))
    return Error{ErrorCode::corruption, "it lists too many buckets"};
  return index;
}

Result<Manifest> open_manifest(const Envelope& envelope, const MasterKey* key) {
  const Result<ManifestIndex> index = read_index(envelope);
  if (!index) return index.error();
  const Result<std::string> content = open_object(envelope, key, content_bound(*index));
  if (!content) return content.error();
  Manifest manifest{index->summary};
  manifest.lists_tables = envelope.version >= backup_format_with_tables;
  Reader reader(*content);
  manifest.era = reader.varint();
  manifest.access = read_text(reader, manifest_access_max);
  if (reader.varint() != manifest.summary.buckets) return malformed_manifest();
  std::span<const Sha256Digest> ids = index->chunks;
  while (manifest.buckets.size() < manifest.summary.buckets) {
    BucketBackup bucket = read_bucket(reader, ids, manifest.summary.founding != 0);
    if (envelope.version >= backup_format_with_origin)
      bucket.parent = {reader.fixed<std::uint64_t>(), reader.varint()};
    const bool in_order =
        manifest.buckets.empty() || manifest.buckets.back().info.name < bucket.info.name;
    if (!reader.ok() || !in_order) return malformed_manifest();
    manifest.buckets.push_back(std::move(bucket));
  }
  if (envelope.version >= backup_format_with_continuity) manifest.losses = read_losses(reader);
  if (!reader.finished() || !ids.empty()) return malformed_manifest();
  return manifest;
}

std::string encode_definition(const BucketInfo& bucket) {
  std::string bytes, no_ids;
  put_bucket(bytes, no_ids, {bucket}, false);
  return bytes;
}

Result<BucketInfo> decode_definition(std::string_view bytes) {
  Reader reader(bytes);
  std::span<const Sha256Digest> no_ids;
  BucketBackup bucket = read_bucket(reader, no_ids, false);
  if (!reader.finished()) return Error{ErrorCode::corruption, "a definition does not decode"};
  return std::move(bucket.info);
}

std::string make_backup_id(std::uint64_t sequence, WallTime time, std::uint32_t random) {
  const std::chrono::sys_seconds date{std::chrono::seconds(time / 1'000'000)};
  return std::format("{:06}-{:%Y%m%dT%H%M%S}Z-{:08x}", sequence, date, random);
}

std::optional<std::uint64_t> sequence_of(std::string_view id) {
  constexpr std::string_view shape = "-00000000T000000Z-00000000";
  const std::string_view digits = id.substr(0, id.find('-'));
  const auto fits = [](char c, char wanted) {
    return wanted == '0' ? (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') : c == wanted;
  };
  if (!std::ranges::equal(id.substr(digits.size()), shape, fits)) return std::nullopt;
  return parse_integer<std::uint64_t>(digits);
}

}  // namespace ouro::backup
