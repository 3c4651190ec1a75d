#include "backup/operations/table_definitions.hpp"

#include "backup/format/table_list.hpp"
#include "backup/operations/bucket_types.hpp"
#include "runtime/backup_formats.hpp"

#include <cstddef>
#include <utility>

namespace ouro::backup {
namespace {

/// A strong bucket has one segment.
bool has_chunks(const BucketBackup& bucket) {
  return !bucket.segments.empty() && !bucket.segments.front().chunks.empty();
}

/// Error not_found if the bucket has no schema record.
Result<std::vector<SavedTable>> read_schema_record(Repository& repository,
                                                   const BucketBackup& bucket,
                                                   const MasterKey* key) {
  Error absent{ErrorCode::not_found, "it has no schema record"};
  if (!has_chunks(bucket)) return absent;
  const auto chain = repository.read_chain(bucket.segments.front().chunks.front(), key);
  if (!chain) return chain.error();
  RecordIterator first(chain->records);
  if (!first.next() || first.record().key != schema_record_key) return absent;
  return parse_table_list(first.record().values.front().bytes);
}

bool has_undefined_items(const BucketBackup& bucket) {
  return bucket.info.tables_unknown && has_chunks(bucket);
}

std::string lacks_definitions(const BucketInfo& bucket) {
  return "bucket " + bucket.name +
         ": the backup has no table definitions that can be read, as when a command before 0.5.0 "
         "has backed up nodes of 0.5.0";
}

}  // namespace

Status load_table_definitions(Repository& repository, Manifest& manifest, const MasterKey* key) {
  for (BucketBackup& bucket : manifest.buckets) {
    if (!bucket.info.strong || !bucket.info.tables.empty() || !holds_tables(bucket.info)) continue;
    Result<std::vector<SavedTable>> tables = read_schema_record(repository, bucket, key);
    if (!tables && !is_damage(tables.error())) return tables.error();
    // A damaged chunk is reported when all chunks are read.
    bucket.info.tables_unknown = !tables && !manifest.lists_tables;
    if (tables) bucket.info.tables = *std::move(tables);
  }
  return {};
}

std::vector<std::string> missing_definitions(std::span<const BucketBackup> buckets) {
  std::vector<std::string> problems;
  for (const BucketBackup& bucket : buckets)
    if (has_undefined_items(bucket)) problems.push_back(lacks_definitions(bucket.info));
  return problems;
}

Status check_definitions(std::span<const BucketBackup> sources,
                         std::span<const BucketState> targets) {
  for (std::size_t i = 0; i < sources.size(); ++i) {
    // Even a bucket without items may have had tables.
    const bool loses_tables = sources[i].info.tables_unknown && !targets[i].info.tables.empty();
    if (loses_tables || has_undefined_items(sources[i])) return unknown_tables(sources[i].info);
  }
  return {};
}

Error unknown_tables(const BucketInfo& bucket) {
  return {ErrorCode::corruption, lacks_definitions(bucket) +
                                     "; nothing was changed. Select other buckets with --bucket, "
                                     "or another backup with --backup"};
}

}  // namespace ouro::backup
