// The record of an object: a head, then the values.
#include "base/check.hpp"
#include "base/hash.hpp"
#include "kv/model/object.hpp"
#include "kv/model/strict_reader.hpp"
#include "kv/request.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace ouro::kv {

namespace {

constexpr char record_version = 2;
/// The same with Sibling::stamp_lead. Written only for a record in which a value has one.
constexpr char dated_record_version = 3;
/// In the time at which a value expires: it is what a delete left.
constexpr std::uint64_t removed_flag = std::uint64_t{1} << 63;
constexpr std::uint64_t head_seed = 0x6f626a656374;  // sets heads apart from other hashed bytes

std::uint32_t checksum_of(std::string_view head) {
  return static_cast<std::uint32_t>(hash64(head, head_seed));
}

Error damaged(std::string_view what) {
  return {ErrorCode::corruption, "object record: " + std::string(what)};
}

void put_dot(std::string& out, const Dot& dot) {
  put_varint(out, to_integer(dot.actor.node));
  put_varint(out, dot.actor.boot);
  put_varint(out, dot.counter);
}

Dot read_dot(StrictReader& strict) {
  constexpr std::uint64_t max32 = std::numeric_limits<std::uint32_t>::max();
  Dot dot;
  dot.actor.node = NodeId(static_cast<std::uint32_t>(strict.number(max32)));
  dot.actor.boot = static_cast<Boot>(strict.number(max32));
  dot.counter = strict.number(counter_max);
  if (!well_formed(dot)) strict.refuse();
  return dot;
}

bool has_stamp_lead(const Object& object) {
  return std::ranges::any_of(object.live, [](const Sibling& s) { return s.stamp_lead != 0; });
}

void put_sibling(std::string& out, const Sibling& sibling, bool dated) {
  check(well_formed(sibling.dot));
  check(sibling.content_type.size() <= content_type_size_max);
  check(sibling.meta.size() <= meta_size_max);
  check(sibling.idempotency_key.size() <= idempotency_key_size_max);
  check(sibling.value.size() <= value_size_max);
  put_dot(out, sibling.dot);
  put_fixed(out, sibling.stamp.packed);
  if (dated) put_varint(out, sibling.stamp_lead);
  put_varint(out, sibling.expires | (sibling.removed ? removed_flag : 0));
  put_sized(out, sibling.content_type);
  put_sized(out, sibling.meta);
  put_sized(out, sibling.idempotency_key);
  put_varint(out, sibling.value.size());
}

/// Behind everything else, and only where there are any: most records have none.
void put_receipts(std::string& out, const Object& object) {
  for (std::size_t i = 0; i < object.live.size(); ++i) {
    const std::vector<Receipt>& receipts = object.live[i].receipts;
    if (receipts.empty()) continue;
    check(receipts.size() <= receipts_max);
    put_varint(out, i);
    put_varint(out, receipts.size());
    for (const Receipt& receipt : receipts) {
      put_fixed(out, receipt.key);
      put_fixed(out, receipt.content);
      put_fixed(out, receipt.time);
      put_dot(out, receipt.dot);
    }
  }
}

/// False for what put_receipts() does not write.
bool read_receipts(Reader& reader, Object& object) {
  StrictReader strict(reader);
  for (std::uint64_t next = 0; strict.ok() && !reader.finished();) {
    const std::uint64_t index = strict.number(sibling_count_max);
    const std::uint64_t count = strict.number(receipts_max);
    if (!strict.ok() || index < next || index >= object.live.size() || count == 0) return false;
    next = index + 1;
    for (std::uint64_t left = count; left > 0; --left) {
      Receipt receipt;
      receipt.key = reader.fixed<std::uint64_t>();
      receipt.content = reader.fixed<std::uint64_t>();
      receipt.time = reader.fixed<std::uint32_t>();
      receipt.dot = read_dot(strict);
      object.live[index].receipts.push_back(receipt);
    }
  }
  return strict.ok();
}

/// Reads all but the value, and its size into `value_size`.
Sibling read_sibling(Reader& reader, StrictReader& strict, bool dated, std::size_t& value_size) {
  Sibling sibling;
  sibling.dot = read_dot(strict);
  sibling.stamp.packed = reader.fixed<std::uint64_t>();
  if (dated) sibling.stamp_lead = strict.number(sibling.stamp.microseconds());
  const std::uint64_t expires = strict.number(std::numeric_limits<std::uint64_t>::max());
  sibling.expires = expires & ~removed_flag;
  sibling.removed = (expires & removed_flag) != 0;
  sibling.content_type = strict.text(content_type_size_max);
  sibling.meta = strict.text(meta_size_max);
  sibling.idempotency_key = strict.text(idempotency_key_size_max);
  value_size = strict.number(value_size_max);
  return sibling;
}

/// Fills `object` from a head whose checksum was right; its values are cut from `values`.
Status read_head(std::string_view head, SharedBytes values, bool dated, Object& object) {
  Reader reader(head);
  StrictReader strict(reader);
  const std::uint64_t count = strict.number(sibling_count_max);
  for (std::uint64_t i = 0; i < count; ++i) {
    std::size_t size = 0;
    Sibling sibling = read_sibling(reader, strict, dated, size);
    if (!strict.ok()) return damaged("a value's description is malformed");
    if (!object.live.empty() && sibling.dot <= object.live.back().dot)
      return damaged("values are out of order");
    if (size > values.size()) return damaged("a value is truncated");
    sibling.value = values.part(0, size);
    values = values.part(size);
    object.live.push_back(std::move(sibling));
  }
  if (!strict.ok()) return damaged("the number of values is malformed");
  if (dated && !has_stamp_lead(object)) return damaged("version 3 without a stamp lead");
  Result<DotSet> rest = DotSet::decode(reader);
  if (!rest) return damaged(rest.error().message);
  if (!read_receipts(reader, object)) return damaged("the data after the dead dots is malformed");
  if (!values.empty()) return damaged("bytes follow the values");
  object.rest = std::move(*rest);
  return {};
}

}  // namespace

std::vector<SharedBytes> encode_record(const Object& object) {
  check(object.live.size() <= sibling_count_max);
  const bool dated = has_stamp_lead(object);
  constexpr std::size_t usual_head_size = 96;
  std::string head;
  head.reserve(usual_head_size);
  put_varint(head, object.live.size());
  for (std::size_t i = 0; i < object.live.size(); ++i) {
    check(i == 0 || object.live[i - 1].dot < object.live[i].dot);
    put_sibling(head, object.live[i], dated);
  }
  object.rest.encode(head);
  put_receipts(head, object);

  std::string front(1, dated ? dated_record_version : record_version);
  put_fixed(front, checksum_of(head));
  put_varint(front, head.size());
  head.insert(0, front);

  std::vector<SharedBytes> pieces;
  pieces.reserve(1 + object.live.size());
  pieces.emplace_back(std::move(head));
  for (const Sibling& sibling : object.live) pieces.push_back(sibling.value);
  return pieces;
}

std::uint64_t last_expiry(std::string_view record) {
  Reader reader(record);
  StrictReader strict(reader);
  const auto version = reader.fixed<char>();
  const auto checksum = reader.fixed<std::uint32_t>();
  const std::string_view head = strict.text(record.size());
  const bool dated = version == dated_record_version;
  if (!strict.ok() || (version != record_version && !dated)) return 0;

  Reader parts(head);
  StrictReader strict_parts(parts);
  std::uint64_t last = 0;
  for (std::uint64_t left = strict_parts.number(sibling_count_max); left > 0; --left) {
    std::size_t size = 0;
    const std::uint64_t expires = read_sibling(parts, strict_parts, dated, size).expires;
    if (expires == 0 || !strict_parts.ok()) return 0;
    last = std::max(last, expires);
  }
  const Result<DotSet> rest = DotSet::decode(parts);
  return rest && rest->empty() && checksum_of(head) == checksum ? last : 0;
}

Result<Object> decode_record(const SharedBytes& record) {
  Reader reader(record.view());
  StrictReader strict(reader);
  const auto version = reader.fixed<char>();
  const auto checksum = reader.fixed<std::uint32_t>();
  if (!reader.ok()) return damaged("shorter than its fixed part");
  const bool dated = version == dated_record_version;
  if (version != record_version && !dated)
    return Error{ErrorCode::unsupported, "object record: version " + std::to_string(int{version}) +
                                             ", but this build supports only versions 2 and 3"};
  const std::string_view head = strict.text(record.size());
  if (!strict.ok()) return damaged("the head is truncated");
  if (checksum_of(head) != checksum) return damaged("the head does not match its checksum");
  Object object;
  const SharedBytes values = record.part(record.size() - reader.rest().size());
  const Status status = read_head(head, values, dated, object);
  if (!status) return status.error();
  return object;
}

}  // namespace ouro::kv
