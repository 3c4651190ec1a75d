#include "kv/backup/bucket_names.hpp"

#include "kv/hints/hint.hpp"
#include "kv/model/archive_row.hpp"
#include "kv/model/fenced_retries.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/tables.hpp"
#include "kv/wire/wire_parts.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t bucket_reply_names_max = 1000;
constexpr std::size_t hint_bytes_per_reply = std::size_t{16} << 20;

Result<BucketReply> hinted_buckets(engine::Db& db, const cluster::View& view,
                                   const std::string& start) {
  BucketReply reply;
  std::set<std::string, std::less<>> names;
  std::size_t visited = 0;
  const auto rows = db.scan(hints_table, {start, std::string()});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (visited >= hint_bytes_per_reply || names.size() == bucket_reply_names_max) {
      reply.next = rows->key();
      break;
    }
    visited += rows->key().size() + rows->value().size();
    const Result<DataKey> key = parse_data_key(hint_data_key(rows->value()));
    if (!key) return key.error();
    const bool internal = key->bucket.starts_with(".ouro-");
    if (!internal && !names.contains(key->bucket) && !view.is_past(key->bucket, key->generation))
      names.emplace(key->bucket);
  }
  if (const Status status = rows->status(); !status) return status.error();
  reply.names.assign(names.begin(), names.end());
  return reply;
}

Result<BucketReply> archived_request_names(engine::Db& db, const BucketQuery& query) {
  constexpr std::size_t rows_per_reply = 100'000;
  BucketReply reply;
  std::size_t visited = 0;
  const auto rows =
      db.scan(clocks_table, {std::max(query.position, std::string(archive_prefix)), std::string()});
  for (rows->seek_to_first(); rows->valid() && rows->key().starts_with(archive_prefix);
       rows->next()) {
    if (visited++ == rows_per_reply || reply.names.size() == bucket_reply_names_max) {
      reply.next = rows->key();
      break;
    }
    const auto value = rows->value();
    const Result<ArchiveRow> row = decode_archive_row(rows->key(), value);
    if (!row) return row.error();
    if (row->bucket == query.archive_of && row->record.opaque)
      reply.names.push_back(fenced_request_name(row->record.request.key, true));
  }
  if (const Status status = rows->status(); !status) return status.error();
  return reply;
}

}  // namespace

Result<BucketReply> local_buckets(engine::Db& db, const cluster::View& view,
                                  const BucketQuery& query) {
  if (!query.archive_of.empty()) return archived_request_names(db, query);
  if (query.hints) return hinted_buckets(db, view, query.position);
  const Result<bool> indexed = is_indexed(db);
  if (!indexed) return indexed.error();
  if (!*indexed) return Error{ErrorCode::busy, "the node is rebuilding its index of buckets"};
  Result<std::vector<std::string>> names =
      buckets_here(db, view, bucket_reply_names_max, query.position);
  if (!names) return names.error();
  BucketReply reply{*std::move(names)};
  if (reply.names.size() == bucket_reply_names_max) reply.next = reply.names.back();
  return reply;
}

void fields(auto& io, BucketQuery& v) {
  io(v.hints, v.position);
  if (io.trailing(!v.archive_of.empty())) io(v.archive_of);
}
void attachment_fields(auto& io, BucketReply& v) {
  io(v.next, at_most(v.names, bucket_reply_names_max));
}

constinit const Rpc<BucketQuery, BucketReply> BucketQuery::rpc{
    wire_parts::extensible_codec<ScanKind::buckets>,
    wire_parts::extensible_codec<ScanKind::buckets_reply>};

}  // namespace ouro::kv
