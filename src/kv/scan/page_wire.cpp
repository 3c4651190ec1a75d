#include "kv/scan/page_wire.hpp"

#include "base/coding.hpp"
#include "kv/model/object.hpp"
#include "kv/wire/wire_parts.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace ouro::kv {
namespace {

using namespace wire_parts;

constexpr std::uint64_t arcs_max = ring::arc_count_max;
constexpr std::uint64_t values_max = sibling_count_max;

std::string text(Reader& reader) { return std::string(reader.sized()); }

void put_key(std::string& out, const PageKey& key) {
  put_sized(out, key.data_key);
  key.rest.encode(out);
  put_varint(out, key.live.size());
  for (const PageValue& value : key.live) put_value(out, value);
}

bool read_key(Reader& reader, const SharedBytes& all, PageKey& key) {
  key.data_key = text(reader);
  if (!reader.ok() || !read_dots(reader, key.rest)) return false;
  key.live.resize(reader.varint_up_to(values_max));
  for (PageValue& value : key.live)
    if (!read_value(reader, all, value)) return false;
  return reader.ok();
}

void put_arc(std::string& out, const ArcPage& page) {
  put_varint(out, page.arc);
  page.seen.encode(out);
  put_sized(out, page.passed.empty() ? std::string() : page.passed.encode());
  put_sized(out, page.end);
  put_varint(out, page.keys.size());
  for (const PageKey& key : page.keys) put_key(out, key);
}

bool read_arc(Reader& reader, const SharedBytes& all, ArcPage& page) {
  page.arc = static_cast<ring::Arc>(reader.varint_up_to(arcs_max));
  if (!reader.ok() || !read_dots(reader, page.seen)) return false;
  const std::string_view passed = reader.sized();
  if (!passed.empty()) {
    Result<Passed> read = Passed::decode(passed);
    if (!read) return false;
    page.passed = std::move(*read);
  }
  page.end = text(reader);
  const std::uint64_t count = reader.varint_up_to(page_keys_max);
  for (std::uint64_t i = 0; i < count; ++i) {
    PageKey key;
    if (!read_key(reader, all, key)) return false;
    if (!page.keys.empty() && key.data_key <= page.keys.back().data_key) return false;
    page.keys.push_back(std::move(key));
  }
  return reader.ok();
}

/// Set in a value's expiry if its stamp lead follows. Values have one from feature level 2 on.
constexpr std::uint64_t stamp_lead_flag = std::uint64_t{1} << 63;

}  // namespace

void put_value(std::string& out, const PageValue& value) {
  put_varint(out, to_integer(value.dot.actor.node));
  put_varint(out, value.dot.actor.boot);
  put_varint(out, value.dot.counter);
  put_fixed(out, value.stamp.packed);
  put_varint(out, value.expires | (value.stamp_lead != 0 ? stamp_lead_flag : 0));
  if (value.stamp_lead != 0) put_varint(out, value.stamp_lead);
  put_varint(out, value.size);
  put_sized(out, value.content_type);
  put_sized(out, value.value);
}

bool read_value(Reader& reader, const SharedBytes& all, PageValue& value) {
  value.dot.actor.node = NodeId(static_cast<std::uint32_t>(reader.varint_up_to(0xffff'ffff)));
  value.dot.actor.boot = static_cast<Boot>(reader.varint_up_to(0xffff'ffff));
  value.dot.counter = reader.varint();
  value.stamp.packed = reader.fixed<std::uint64_t>();
  const std::uint64_t expires = reader.varint();
  value.expires = expires & ~stamp_lead_flag;
  if (expires != value.expires) value.stamp_lead = reader.varint_up_to(value.stamp.microseconds());
  value.size = reader.varint();
  value.content_type = text(reader);
  const std::string_view bytes = reader.sized();
  if (!bytes.empty())
    value.value =
        all.part(static_cast<std::size_t>(bytes.data() - all.view().data()), bytes.size());
  return reader.ok() && well_formed(value.dot);
}

Message encode(const PageOrder& order) {
  std::string meta;
  put_varint(meta, order.epoch);
  put_varint(meta, order.arc_count);
  put_varint(meta, order.n);
  put_sized(meta, order.bucket);
  put_varint(meta, order.generation);
  put_varint(meta, order.arcs.size());
  for (const ring::Arc arc : order.arcs) put_varint(meta, arc);
  for (const std::string* part :
       {&order.start, &order.end, &order.filter.prefix, &order.filter.start, &order.filter.end})
    put_sized(meta, *part);
  put_varint(meta, order.keys);
  put_varint(meta, (order.values ? 1 : 0) + (order.backwards ? 2 : 0) + (order.kept ? 4 : 0));
  return message_of(order.whole ? ScanKind::whole_page : ScanKind::page, std::move(meta));
}

Result<PageOrder> decode_page_order(const Message& message) {
  Reader reader(message.meta);
  PageOrder order;
  order.epoch = reader.varint();
  order.arc_count = static_cast<std::uint32_t>(reader.varint_up_to(arcs_max));
  order.n = static_cast<std::uint32_t>(reader.varint_up_to(family_max));
  order.bucket = text(reader);
  order.generation = reader.varint();
  const std::uint64_t arcs = reader.varint_up_to(arcs_max);
  for (std::uint64_t i = 0; i < arcs && reader.ok(); ++i)
    order.arcs.push_back(static_cast<ring::Arc>(reader.varint_up_to(arcs_max - 1)));
  for (std::string* part :
       {&order.start, &order.end, &order.filter.prefix, &order.filter.start, &order.filter.end})
    *part = text(reader);
  order.keys = static_cast<std::uint32_t>(reader.varint_up_to(page_keys_max));
  const std::uint64_t flags = reader.varint();
  order.values = (flags & 1) != 0;
  order.backwards = (flags & 2) != 0;
  order.kept = (flags & 4) != 0;
  order.whole = is(message, ScanKind::whole_page) && !order.backwards;
  const bool sound = order.keys > 0 && !order.arcs.empty() &&
                     std::ranges::is_sorted(order.arcs, std::ranges::less_equal{}) &&
                     (!order.backwards || order.arcs.size() == 1);
  if (!(is(message, ScanKind::page) || order.whole) || !reader.ok() || !sound)
    return malformed(message);
  return order;
}

Message encode(const LookOrder& order) {
  std::string meta;
  put_varint(meta, order.epoch);
  put_varint(meta, order.arc_count);
  put_varint(meta, order.n);
  put_varint(meta, order.arc);
  put_varint(meta, order.data_keys.size());
  for (const std::string& key : order.data_keys) put_sized(meta, key);
  return message_of(ScanKind::look, std::move(meta));
}

Result<LookOrder> decode_look_order(const Message& message) {
  Reader reader(message.meta);
  LookOrder order;
  order.epoch = reader.varint();
  order.arc_count = static_cast<std::uint32_t>(reader.varint_up_to(arcs_max));
  order.n = static_cast<std::uint32_t>(reader.varint_up_to(family_max));
  order.arc = static_cast<ring::Arc>(reader.varint_up_to(arcs_max - 1));
  const std::uint64_t keys = reader.varint_up_to(page_keys_max);
  for (std::uint64_t i = 0; i < keys && reader.ok(); ++i) order.data_keys.push_back(text(reader));
  if (!is(message, ScanKind::look) || !reader.ok()) return malformed(message);
  return order;
}

// An error has its code and sentence in the metadata; a page is the attachment.
Message encode_reply(const Result<Page>& page) {
  if (!page) return message_of(ScanKind::page_reply, error_bytes(page.error()));
  Message message = message_of(ScanKind::page_reply, std::string(1, '\0'));
  std::string bytes;
  put_varint(bytes, page->arcs.size());
  for (const ArcPage& arc : page->arcs) put_arc(bytes, arc);
  message.attachment.emplace_back(std::move(bytes));
  return message;
}

Result<Page> decode_page(const Message& message) {
  if (!is(message, ScanKind::page_reply)) return malformed(message);
  Reader head(message.meta);
  StrictReader strict(head);
  if (const Status answered = read_error(message, head, strict); !answered) return answered.error();
  if (message.attachment.empty()) return malformed(message);
  const SharedBytes& all = message.attachment.front();
  Reader reader(all.view());
  Page page;
  const std::uint64_t arcs = reader.varint_up_to(arcs_max);
  for (std::uint64_t i = 0; i < arcs; ++i) {
    ArcPage arc;
    if (!read_arc(reader, all, arc)) return malformed(message);
    page.arcs.push_back(std::move(arc));
  }
  if (!reader.ok()) return malformed(message);
  return page;
}

}  // namespace ouro::kv
