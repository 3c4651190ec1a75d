#include "kv/feed/feed_messages.hpp"

#include "base/coding.hpp"
#include "kv/wire/wire_parts.hpp"

#include <utility>

namespace ouro::kv {
namespace {

using namespace wire_parts;

constexpr std::uint64_t arcs_max = ring::arc_count_max;
constexpr std::uint64_t keys_max = 65'536;

/// Clocks may be larger than metadata has room for.
std::string_view attached(const Message& message) {
  return message.attachment.empty() ? std::string_view() : message.attachment.front().view();
}

ring::Arc read_number(Reader& reader) {
  return static_cast<ring::Arc>(reader.varint_up_to(arcs_max - 1));
}

void put_news(std::string& out, const ArcNews& news) {
  put_varint(out, news.arc);
  put_varint(out, (news.more ? 1 : 0) + (news.ended ? 2 : 0));
  news.seen.encode(out);
  news.others.encode(out);
  put_varint(out, news.keys.size());
  for (const ChangedKey& key : news.keys) {
    put_sized(out, key.data_key);
    key.dots.encode(out);
  }
}

bool read_news(Reader& reader, ArcNews& news) {
  news.arc = read_number(reader);
  const std::uint64_t flags = reader.varint();
  news.more = (flags & 1) != 0;
  news.ended = (flags & 2) != 0;
  if (!reader.ok() || !read_dots(reader, news.seen) || !read_dots(reader, news.others))
    return false;
  const std::uint64_t keys = reader.varint_up_to(keys_max);
  for (std::uint64_t i = 0; i < keys; ++i) {
    ChangedKey key;
    key.data_key = reader.sized();
    if (!reader.ok() || !read_dots(reader, key.dots)) return false;
    news.keys.push_back(std::move(key));
  }
  return reader.ok();
}

}  // namespace

Message encode(const ActivityOrder& order) {
  std::string meta;
  put_fixed(meta, order.run);
  put_varint(meta, order.after);
  return message_of(FeedKind::activity, std::move(meta));
}

Result<ActivityOrder> decode_activity_order(const Message& message) {
  Reader reader(message.meta);
  ActivityOrder order;
  order.run = reader.fixed<std::uint64_t>();
  order.after = reader.varint();
  if (!is(message, FeedKind::activity) || !reader.ok()) return malformed(message);
  return order;
}

Message encode_reply(const Activity& activity) {
  std::string meta;
  put_fixed(meta, activity.run);
  put_varint(meta, activity.last);
  put_varint(meta, activity.arcs.size());
  for (const ring::Arc arc : activity.arcs) put_varint(meta, arc);
  return message_of(FeedKind::activity_reply, std::move(meta));
}

Result<Activity> decode_activity(const Message& message) {
  Reader reader(message.meta);
  Activity activity;
  activity.run = reader.fixed<std::uint64_t>();
  activity.last = reader.varint();
  const std::uint64_t arcs = reader.varint_up_to(arcs_max);
  for (std::uint64_t i = 0; i < arcs && reader.ok(); ++i)
    activity.arcs.push_back(read_number(reader));
  if (!is(message, FeedKind::activity_reply) || !reader.ok()) return malformed(message);
  return activity;
}

Message encode(const ChangesOrder& order) {
  std::string meta;
  put_varint(meta, order.epoch);
  put_varint(meta, order.arc_count);
  put_varint(meta, order.n);
  put_sized(meta, order.bucket);
  put_varint(meta, order.generation);
  put_sized(meta, order.prefix);
  put_varint(meta, order.clocks_only ? 1 : 0);
  Message message = message_of(FeedKind::changes, std::move(meta));
  std::string bytes;
  put_varint(bytes, order.arcs.size());
  for (const ArcTold& arc : order.arcs) {
    put_varint(bytes, arc.arc);
    arc.told.encode(bytes);
  }
  message.attachment.emplace_back(std::move(bytes));
  return message;
}

Result<ChangesOrder> decode_changes_order(const Message& message) {
  Reader reader(message.meta);
  ChangesOrder order;
  order.epoch = reader.varint();
  order.arc_count = static_cast<std::uint32_t>(reader.varint_up_to(arcs_max));
  order.n = static_cast<std::uint32_t>(reader.varint_up_to(family_max));
  order.bucket = reader.sized();
  order.generation = reader.varint();
  order.prefix = reader.sized();
  order.clocks_only = reader.varint() != 0;
  if (!is(message, FeedKind::changes) || !reader.ok()) return malformed(message);
  Reader arcs(attached(message));
  const std::uint64_t count = arcs.varint_up_to(arcs_max);
  for (std::uint64_t i = 0; i < count; ++i) {
    ArcTold arc;
    arc.arc = read_number(arcs);
    if (!arcs.ok() || !read_dots(arcs, arc.told)) return malformed(message);
    order.arcs.push_back(std::move(arc));
  }
  if (!arcs.ok()) return malformed(message);
  return order;
}

Message encode_reply(const Result<std::vector<ArcNews>>& news) {
  if (!news) return message_of(FeedKind::changes_reply, error_bytes(news.error()));
  Message message = message_of(FeedKind::changes_reply, std::string(1, '\0'));
  std::string bytes;
  put_varint(bytes, news->size());
  for (const ArcNews& arc : *news) put_news(bytes, arc);
  message.attachment.emplace_back(std::move(bytes));
  return message;
}

Result<std::vector<ArcNews>> decode_news(const Message& message) {
  if (!is(message, FeedKind::changes_reply)) return malformed(message);
  Reader head(message.meta);
  StrictReader strict(head);
  if (const Status answered = read_error(message, head, strict); !answered) return answered.error();
  Reader reader(attached(message));
  std::vector<ArcNews> news;
  const std::uint64_t arcs = reader.varint_up_to(arcs_max);
  for (std::uint64_t i = 0; i < arcs; ++i) {
    ArcNews arc;
    if (!read_news(reader, arc)) return malformed(message);
    news.push_back(std::move(arc));
  }
  if (!reader.ok()) return malformed(message);
  return news;
}

}  // namespace ouro::kv
