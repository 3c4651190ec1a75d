#include "kv/backup/bucket_names.hpp"

#include "kv/hints/hint.hpp"
#include "kv/scan/page_wire.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/tables.hpp"
#include "kv/wire/wire_parts.hpp"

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

}  // namespace

Result<BucketReply> local_buckets(engine::Db& db, const cluster::View& view,
                                  const BucketQuery& query) {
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

Message encode(const BucketQuery& query) {
  std::string meta;
  put_varint(meta, query.hints ? 1 : 0);
  put_sized(meta, query.position);
  return wire_parts::message_of(ScanKind::buckets, std::move(meta));
}

Result<BucketQuery> decode_bucket_query(const Message& message) {
  Reader reader(message.meta);
  BucketQuery query;
  query.hints = reader.varint_up_to(1) == 1;
  query.position = reader.sized();
  if (!wire_parts::is(message, ScanKind::buckets) || !reader.ok())
    return wire_parts::malformed(message);
  return query;
}

Message encode_bucket_reply(const Result<BucketReply>& reply) {
  if (!reply)
    return wire_parts::message_of(ScanKind::buckets_reply, wire_parts::error_bytes(reply.error()));
  std::string bytes;
  put_sized(bytes, reply->next);
  put_varint(bytes, reply->names.size());
  for (const std::string& name : reply->names) put_sized(bytes, name);
  Message message = wire_parts::message_of(ScanKind::buckets_reply, std::string(1, '\0'));
  message.attachment.emplace_back(std::move(bytes));
  return message;
}

Result<BucketReply> decode_bucket_reply(const Message& message) {
  if (!wire_parts::is(message, ScanKind::buckets_reply)) return wire_parts::malformed(message);
  Reader head(message.meta);
  StrictReader strict(head);
  if (const Status told = wire_parts::read_error(message, head, strict); !told) return told.error();
  const SharedBytes bytes = wire_parts::attachment_of(message);
  Reader reader(bytes.view());
  BucketReply reply;
  reply.next = reader.sized();
  const std::uint64_t count = reader.varint_up_to(bucket_reply_names_max);
  while (reply.names.size() < count && reader.ok()) reply.names.emplace_back(reader.sized());
  if (!reader.ok()) return wire_parts::malformed(message);
  return reply;
}

}  // namespace ouro::kv
