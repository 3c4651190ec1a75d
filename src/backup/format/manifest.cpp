#include "backup/format/manifest.hpp"

#include "base/coding.hpp"
#include "runtime/time_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <span>
#include <utility>

namespace ouro::backup {
namespace {

Error malformed_manifest() { return {ErrorCode::corruption, "it does not decode"}; }

/// A number of items that follow, each of at least one byte.
std::uint64_t read_count(Reader& reader) { return reader.varint_up_to(reader.rest().size()); }

void put_summary(std::string& out, const Summary& summary) {
  put_sized(out, summary.id);
  put_fixed(out, summary.cluster);
  for (const std::uint64_t number :
       {summary.started, summary.finished, summary.buckets, summary.keys, summary.bytes})
    put_varint(out, number);
  put_varint(out, summary.missed.size());
  for (const std::string& node : summary.missed) put_sized(out, node);
}

void put_bucket(std::string& out, const BucketBackup& bucket) {
  put_sized(out, bucket.info.name);
  put_varint(out, (bucket.info.configured ? 1 : 0) + (bucket.info.strong ? 2 : 0));
  put_varint(out, bucket.info.generation);
  put_sized(out, bucket.info.properties);
  put_varint(out, bucket.segments.size());
  for (const Segment& segment : bucket.segments) {
    put_fixed(out, segment.range.first);
    put_fixed(out, segment.range.last);
    put_varint(out, segment.keys);
    put_varint(out, segment.bytes);
    put_varint(out, segment.chunks.size());
  }
}

/// Takes the bucket's chunks from the front of `chunks`.
BucketBackup read_bucket(Reader& reader, std::span<const Digest>& chunks) {
  BucketBackup bucket;
  bucket.info.name = reader.sized();
  const std::uint64_t flags = reader.varint_up_to(3);
  bucket.info.configured = (flags & 1) != 0;
  bucket.info.strong = (flags & 2) != 0;
  bucket.info.generation = reader.varint();
  bucket.info.properties = reader.sized();
  for (std::uint64_t left = read_count(reader); left > 0 && reader.ok(); --left) {
    Segment& segment = bucket.segments.emplace_back();
    segment.range.first = reader.fixed<std::uint64_t>();
    segment.range.last = reader.fixed<std::uint64_t>();
    segment.keys = reader.varint();
    segment.bytes = reader.varint();
    const std::span<const Digest> own = chunks.first(reader.varint_up_to(chunks.size()));
    segment.chunks.assign(own.begin(), own.end());
    chunks = chunks.subspan(own.size());
  }
  return bucket;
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
  put_summary(open, manifest.summary);
  put_varint(content, manifest.era);
  put_sized(content, manifest.access);
  put_varint(content, manifest.buckets.size());
  for (const BucketBackup& bucket : manifest.buckets) {
    put_bucket(content, bucket);
    for (const Segment& segment : bucket.segments)
      for (const Digest& chunk : segment.chunks) open += view_of(chunk);
  }
  return seal_object({ObjectKind::manifest, open, content}, key, random);
}

Result<ManifestIndex> read_index(const Envelope& envelope) {
  Reader reader(envelope.open);
  ManifestIndex index;
  Summary& summary = index.summary;
  summary.key = envelope.key;
  summary.id = reader.sized();
  summary.cluster = reader.fixed<std::uint64_t>();
  for (std::uint64_t* const number :
       {&summary.started, &summary.finished, &summary.buckets, &summary.keys, &summary.bytes})
    *number = reader.varint();
  for (std::uint64_t left = read_count(reader); left > 0 && reader.ok(); --left)
    summary.missed.emplace_back(reader.sized());
  index.chunks.resize(reader.rest().size() / sizeof(Digest));
  for (Digest& chunk : index.chunks) std::ranges::copy(reader.bytes(chunk.size()), chunk.begin());
  if (!reader.finished()) return malformed_manifest();
  return index;
}

Result<Manifest> open_manifest(const Envelope& envelope, const MasterKey* key) {
  const Result<std::string> content = open_object(envelope, key);
  if (!content) return content.error();
  const Result<ManifestIndex> index = read_index(envelope);
  if (!index) return index.error();
  Manifest manifest{index->summary};
  Reader reader(*content);
  manifest.era = reader.varint();
  manifest.access = reader.sized();
  std::span<const Digest> chunks = index->chunks;
  for (std::uint64_t left = read_count(reader); left > 0 && reader.ok(); --left)
    manifest.buckets.push_back(read_bucket(reader, chunks));
  if (!reader.finished() || !chunks.empty()) return malformed_manifest();
  return manifest;
}

std::string make_backup_id(std::uint64_t sequence, WallTime time, std::uint32_t random) {
  std::string date = rfc3339(time);
  date.resize(date.find('.'));
  std::erase_if(date, [](char c) { return c == '-' || c == ':'; });
  return fmt::format("{:06}-{}Z-{:08x}", sequence, date, random);
}

std::optional<std::uint64_t> sequence_of(std::string_view id) {
  constexpr std::string_view shape = "-00000000T000000Z-00000000";
  std::uint64_t sequence = 0;
  const auto [end, error] = std::from_chars(id.data(), id.data() + id.size(), sequence);
  const std::string_view rest = id.substr(static_cast<std::size_t>(end - id.data()));
  const auto fits = [](char c, char wanted) {
    return wanted == '0' ? (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') : c == wanted;
  };
  if (error != std::errc() || !std::ranges::equal(rest, shape, fits)) return std::nullopt;
  return sequence;
}

}  // namespace ouro::backup
