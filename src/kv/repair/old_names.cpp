#include "kv/repair/old_names.hpp"

#include "kv/repair/bucket_sweep.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/wire/wire_parts.hpp"

#include <string_view>
#include <utility>

namespace ouro::kv {

using namespace wire_parts;

namespace {

constexpr std::uint64_t names_max = 4096;
constexpr std::size_t name_size_max = 256;

void put_names(std::string& meta, const std::vector<std::string>& names) {
  put_varint(meta, names.size());
  for (const std::string& name : names) put_sized(meta, name);
}

bool read_names(Reader& reader, std::vector<std::string>& names) {
  StrictReader strict(reader);
  const std::uint64_t count = strict.number(names_max);
  for (std::uint64_t i = 0; i < count && strict.ok(); ++i)
    names.emplace_back(strict.text(name_size_max));
  return strict.ok() && reader.finished();
}

}  // namespace

Message encode(const OldNamesOrder& order) {
  std::string meta;
  put_fixed(meta, order.epoch);
  put_fixed(meta, order.generation);
  put_names(meta, order.names);
  return message_of(OldNamesKind::ask, std::move(meta));
}

Message encode_reply(const Result<OldNames>& answer) {
  if (!answer) return message_of(OldNamesKind::answer, error_bytes(answer.error()));
  std::string meta(1, 0);
  meta.push_back(answer->swept ? 1 : 0);
  put_names(meta, answer->used);
  return message_of(OldNamesKind::answer, std::move(meta));
}

Result<OldNamesOrder> decode_old_names(const Message& message) {
  Reader reader(message.meta);
  OldNamesOrder order;
  order.epoch = reader.fixed<Epoch>();
  order.generation = reader.fixed<std::uint64_t>();
  if (!is(message, OldNamesKind::ask) || !read_names(reader, order.names))
    return malformed(message);
  return order;
}

Result<OldNames> decode_old_names_reply(const Message& message) {
  if (!is(message, OldNamesKind::answer)) return malformed(message);
  Reader reader(message.meta);
  StrictReader strict(reader);
  if (const Status answered = read_error(message, reader, strict); !answered)
    return answered.error();
  OldNames names;
  const auto swept = reader.fixed<std::uint8_t>();
  if (swept > 1 || !read_names(reader, names.used)) return malformed(message);
  names.swept = swept == 1;
  return names;
}

Result<OldNames> look_for(engine::Db& db, const OldNamesOrder& order) {
  OldNames names;
  const Result<std::uint64_t> swept = swept_up_to(db);
  if (!swept) return swept.error();
  const Result<bool> indexed = is_indexed(db);
  if (!indexed) return indexed.error();
  names.swept = *indexed && *swept >= order.generation;
  for (const std::string& name : order.names) {
    const Result<bool> used = has_places(db, name);
    if (!used) return used.error();
    if (*used) names.used.push_back(name);
  }
  return names;
}

}  // namespace ouro::kv
