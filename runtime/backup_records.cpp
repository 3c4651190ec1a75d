#include "runtime/backup_records.hpp"

#include <utility>

namespace ouro {
namespace {

constexpr std::uint64_t record_page_version = 1;
constexpr std::uint64_t record_page_regions_version = 2;  // has missed regions
constexpr std::uint64_t record_page_buckets_version = 3;  // also has records by bucket
constexpr std::uint64_t record_values_max = 4096;
constexpr std::uint64_t missed_nodes_max = 65'536;

}  // namespace

void append_record(std::string& out, const BackupRecord& record) {
  put_sized(out, record.key);
  put_varint(out, record.values.size());
  for (const RecordValue& value : record.values) {
    put_sized(out, value.content_type);
    put_sized(out, value.meta);
    put_varint(out, value.expires);
    put_sized(out, value.bytes);
  }
}

bool RecordIterator::next() {
  const std::string_view before = reader_.rest();
  if (before.empty() || malformed_) return false;
  record_.key = reader_.sized();
  record_.values.clear();
  const std::uint64_t count = reader_.varint_up_to(record_values_max);
  while (record_.values.size() < count && reader_.ok()) {
    RecordValue& value = record_.values.emplace_back();
    value.content_type = reader_.sized();
    value.meta = reader_.sized();
    value.expires = reader_.varint();
    value.bytes = reader_.sized();
  }
  malformed_ = !reader_.ok() || record_.key.empty() || count == 0;
  encoded_ = before.substr(0, before.size() - reader_.rest().size());
  return !malformed_;
}

Status RecordIterator::status() const {
  if (malformed_) return Error{ErrorCode::corruption, "a backup record does not decode"};
  return {};
}

std::string encode_bucket_list(std::span<const BucketGeneration> buckets) {
  std::string bytes;
  put_varint(bytes, buckets.size());
  for (const BucketGeneration& bucket : buckets) {
    put_sized(bytes, bucket.name);
    put_varint(bytes, bucket.generation);
  }
  return bytes;
}

Result<std::vector<BucketGeneration>> decode_bucket_list(std::string_view bytes) {
  Reader reader(bytes);
  std::vector<BucketGeneration> buckets;
  const std::uint64_t count = reader.varint_up_to(scan_buckets_max);
  while (buckets.size() < count && reader.ok()) {
    const std::string_view name = reader.sized();
    if (!buckets.empty() && name <= buckets.back().name) reader.fail();
    buckets.push_back({std::string(name), reader.varint()});
  }
  if (!reader.finished() || buckets.empty())
    return Error{ErrorCode::invalid_argument, "the body must list 1 to " +
                                                  std::to_string(scan_buckets_max) +
                                                  " distinct buckets in ascending order"};
  return buckets;
}

std::string encode_record_page(const RecordPage& page) {
  std::string bytes;
  const bool has_buckets = !page.buckets.empty();
  const bool has_regions = has_buckets || !page.missed_regions.empty();
  const std::uint64_t version = has_regions ? record_page_regions_version : record_page_version;
  put_varint(bytes, has_buckets ? record_page_buckets_version : version);
  put_sized(bytes, page.cursor);
  put_fixed(bytes, page.token);
  put_varint(bytes, page.missed.size());
  for (const std::string& node : page.missed) put_sized(bytes, node);
  if (has_regions) put_varint(bytes, page.missed_regions.size());
  for (const std::string& region : page.missed_regions) put_sized(bytes, region);
  if (has_buckets) put_varint(bytes, page.buckets.size());
  for (const BucketRecords& bucket : page.buckets) {
    put_varint(bytes, bucket.index);
    put_varint(bytes, bucket.dropped ? 1 : 0);
    put_sized(bytes, bucket.records);
  }
  put_sized(bytes, page.records);
  return bytes;
}

Result<RecordPage> decode_record_page(std::string bytes) {
  Reader reader(bytes);
  const std::uint64_t version = reader.varint();
  const bool has_buckets = version == record_page_buckets_version;
  const bool has_regions = has_buckets || version == record_page_regions_version;
  if (reader.ok() && version != record_page_version && !has_regions)
    return Error{ErrorCode::unsupported, "the node sent a page of version " +
                                             std::to_string(version) + "; use a newer ouro"};
  RecordPage page;
  page.cursor = reader.sized();
  page.token = reader.fixed<std::uint64_t>();
  const std::uint64_t missed = reader.varint_up_to(missed_nodes_max);
  while (page.missed.size() < missed && reader.ok()) page.missed.emplace_back(reader.sized());
  const std::uint64_t regions = has_regions ? reader.varint_up_to(missed_nodes_max) : 0;
  while (page.missed_regions.size() < regions && reader.ok())
    page.missed_regions.emplace_back(reader.sized());
  const std::uint64_t buckets = has_buckets ? reader.varint_up_to(scan_buckets_max) : 0;
  while (page.buckets.size() < buckets && reader.ok()) {
    BucketRecords& bucket = page.buckets.emplace_back();
    bucket.index = reader.varint_up_to(scan_buckets_max - 1);
    bucket.dropped = reader.varint_up_to(1) == 1;
    bucket.records = reader.sized();
  }
  const std::size_t size = reader.sized().size();
  if (!reader.finished()) return Error{ErrorCode::corruption, "a page of records does not decode"};
  bytes.erase(0, bytes.size() - size);
  page.records = std::move(bytes);
  return page;
}

}  // namespace ouro
