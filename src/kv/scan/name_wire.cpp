#include "kv/scan/name_wire.hpp"

#include "base/coding.hpp"
#include "kv/model/object.hpp"
#include "kv/scan/page_wire.hpp"
#include "kv/wire/wire.hpp"
#include "kv/wire/wire_parts.hpp"

#include <bit>
#include <utility>

namespace ouro::kv {
namespace {

using namespace wire_parts;

bool read_key(Reader& reader, const SharedBytes& all, NamedKey& key) {
  key.name = std::string(reader.sized());
  key.arc = static_cast<ring::Arc>(reader.varint_up_to(ring::arc_count_max - 1));
  key.digest = reader.fixed<std::uint64_t>();
  // How many values are told, and one more; 0: none, for they were not asked for.
  const std::uint64_t values = reader.varint_up_to(sibling_count_max + 1);
  key.full = values > 0;
  if (!reader.ok()) return false;
  if (key.full) key.live.resize(values - 1);
  for (PageValue& value : key.live)
    if (!read_value(reader, all, value)) return false;
  return reader.ok();
}

}  // namespace

Message encode(const NameOrder& order) {
  std::string meta;
  put_varint(meta, order.epoch);
  put_varint(meta, order.arc_count);
  put_varint(meta, order.n);
  put_varint(meta, order.generation);
  put_varint(meta, order.keys);
  put_varint(meta, (order.values ? 1 : 0) + (order.backwards ? 2 : 0));
  for (const std::string* part :
       {&order.bucket, &order.arcs.bits(), &order.full.bits(), &order.start, &order.end})
    put_sized(meta, *part);
  return message_of(ScanKind::names, std::move(meta));
}

Result<NameOrder> decode_name_order(const Message& message) {
  Reader reader(message.meta);
  NameOrder order;
  order.epoch = reader.varint();
  order.arc_count = static_cast<std::uint32_t>(reader.varint_up_to(ring::arc_count_max));
  order.n = static_cast<std::uint32_t>(reader.varint_up_to(family_max));
  order.generation = reader.varint();
  order.keys = static_cast<std::uint32_t>(reader.varint_up_to(page_keys_max));
  const std::uint64_t flags = reader.varint();
  order.values = (flags & 1) != 0;
  order.backwards = (flags & 2) != 0;
  order.bucket = std::string(reader.sized());
  order.arcs = ArcMask::of(std::string(reader.sized()));
  order.full = ArcMask::of(std::string(reader.sized()));
  order.start = std::string(reader.sized());
  order.end = std::string(reader.sized());
  const std::size_t mask_size = (order.arc_count + 7) / 8;
  const bool sound = order.keys > 0 && std::has_single_bit(order.arc_count) &&
                     order.arcs.bits().size() == mask_size && order.full.bits().size() == mask_size;
  if (!is(message, ScanKind::names) || !reader.ok() || !sound) return malformed(message);
  return order;
}

Message encode_names(const Result<NamePage>& page) {
  if (!page) return message_of(ScanKind::names_reply, error_bytes(page.error()));
  Message message = message_of(ScanKind::names_reply, std::string(1, '\0'));
  std::string bytes;
  put_sized(bytes, page->end);
  put_varint(bytes, page->keys.size());
  for (const NamedKey& key : page->keys) {
    put_sized(bytes, key.name);
    put_varint(bytes, key.arc);
    put_fixed(bytes, key.digest);
    put_varint(bytes, key.full ? key.live.size() + 1 : 0);
    for (const PageValue& value : key.live) put_value(bytes, value);
  }
  message.attachment.emplace_back(std::move(bytes));
  return message;
}

Result<NamePage> decode_names(const Message& message) {
  if (is(message, MessageKind::refused))
    return Error{ErrorCode::unsupported, "a node does not support scans in key order yet"};
  if (!is(message, ScanKind::names_reply)) return malformed(message);
  Reader head(message.meta);
  StrictReader strict(head);
  if (const Status answered = read_error(message, head, strict); !answered) return answered.error();
  if (message.attachment.empty()) return malformed(message);
  const SharedBytes& all = message.attachment.front();
  Reader reader(all.view());
  NamePage page;
  page.end = std::string(reader.sized());
  const std::uint64_t count = reader.varint_up_to(page_keys_max);
  for (std::uint64_t i = 0; i < count; ++i) {
    NamedKey key;
    if (!read_key(reader, all, key)) return malformed(message);
    if (!page.keys.empty() && key.name <= page.keys.back().name) return malformed(message);
    page.keys.push_back(std::move(key));
  }
  if (!reader.ok()) return malformed(message);
  return page;
}

}  // namespace ouro::kv
