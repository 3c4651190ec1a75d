#include "kv/hints/hint.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "kv/model/object.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/model/strict_reader.hpp"
#include "kv/storage/tables.hpp"

#include <set>
#include <utility>

namespace ouro::kv {
namespace {

constexpr char hint_version = 2;
constexpr std::size_t since_offset = 1;
constexpr std::size_t data_key_size_max = 64 * 1024;
constexpr std::uint64_t names_max = 65'536;

Error damaged(std::string_view what) {
  return {ErrorCode::corruption,
          "table hints: " + std::string(what) + "; run ouro engine verify on this node"};
}

ring::Token token_of(std::string_view data_key) {
  const Result<DataKey> parts = parse_data_key(data_key);
  check(parts.has_value());
  return parts->token;
}

}  // namespace

std::string hint_prefix(NodeId target) {
  std::string key;
  put_big32(key, to_integer(target));
  return key;
}

std::string hint_prefix(NodeId target, std::string_view data_key) {
  std::string key = hint_prefix(target);
  put_big64(key, token_of(data_key));
  put_big64(key, hash64(data_key));
  return key;
}

std::uint32_t owners_name(const cluster::Replicas& owners) {
  std::set<NodeId> nodes(owners.writes.begin(), owners.writes.end());
  nodes.insert(owners.joint.begin(), owners.joint.end());
  std::string bytes;
  for (const NodeId node : nodes) put_fixed(bytes, to_integer(node));
  return static_cast<std::uint32_t>(hash64(bytes));
}

std::string hint_key(const Hint& hint) {
  std::string key = hint_prefix(hint.target, hint.data_key);
  const bool shared = hint.n < cluster::own_families_from;
  key.push_back(static_cast<char>(shared ? hint.n : 0));
  if (!shared) put_big32(key, hint.n);
  put_big32(key, to_integer(hint.dot.actor.node));
  put_big32(key, hint.dot.actor.boot);
  put_big64(key, hint.dot.counter);
  return key;
}

std::string_view hint_run(std::string_view key) {
  return key.substr(0, key.size() - std::min(key.size(), sizeof(Dot::counter)));
}

Result<HintKey> parse_hint_key(std::string_view bytes) {
  Reader reader(bytes);
  HintKey key;
  key.target = NodeId(reader.big32());
  key.token = reader.big64();
  reader.big64();  // the data key's hash: its value has the key itself
  key.n = reader.fixed<std::uint8_t>();
  if (key.n == 0) key.n = reader.big32();
  key.dot.actor.node = NodeId(reader.big32());
  key.dot.actor.boot = reader.big32();
  key.dot.counter = reader.big64();
  if (!reader.finished() || !well_formed(key.dot)) return damaged("a key is malformed");
  return key;
}

std::vector<SharedBytes> encode_hint(const Hint& hint) {
  std::string head(1, hint_version);
  put_fixed(head, hint.since);
  put_fixed(head, hint.owners);
  put_sized(head, hint.data_key);
  hint.frame.context.encode(head);
  DotSet names;
  for (const Dot& dot : hint.frame.names) names.add(dot);
  names.encode(head);
  std::vector<SharedBytes> pieces;
  pieces.emplace_back(std::move(head));
  for (SharedBytes& piece : encode_record(Object{hint.frame.live, {}}))
    pieces.push_back(std::move(piece));
  return pieces;
}

Result<Hint> decode_hint(std::string_view key, const SharedBytes& value) {
  const Result<HintKey> parts = parse_hint_key(key);
  if (!parts) return parts.error();
  Reader reader(value.view());
  StrictReader strict(reader);
  const char version = reader.fixed<char>();
  if (reader.ok() && version != hint_version)
    return Error{ErrorCode::unsupported,
                 "table hints: version " + std::to_string(int{version}) +
                     ", but this build supports only version 2; start a newer ouro"};
  Hint hint;
  hint.target = parts->target;
  hint.n = parts->n;
  hint.dot = parts->dot;
  hint.since = reader.fixed<WallTime>();
  hint.owners = reader.fixed<std::uint32_t>();
  hint.data_key = strict.text(data_key_size_max);
  if (!strict.ok() || !parse_data_key(hint.data_key)) return damaged("a data key is malformed");
  Result<DotSet> context = DotSet::decode(reader);
  if (!context) return damaged(context.error().message);
  hint.frame.context = std::move(*context);
  const Result<DotSet> names = DotSet::decode(reader);
  if (!names || names->dot_count() > names_max) return damaged("a frame's names are malformed");
  for (const Interval& interval : names->intervals())
    for (std::uint64_t counter = interval.first; counter <= interval.last; ++counter)
      hint.frame.names.push_back({interval.actor, counter});
  Result<Object> object = decode_record(value.part(value.size() - reader.rest().size()));
  if (!object) return object.error();
  hint.frame.live = std::move(object->live);
  if (hint_key(hint) != key) return damaged("a row is stored under the wrong key");
  return hint;
}

WallTime hint_since(std::string_view value) {
  Reader reader(value.substr(std::min(value.size(), since_offset)));
  return reader.fixed<WallTime>();
}

std::uint32_t hint_owners(std::string_view value) {
  Reader reader(value.substr(std::min(value.size(), since_offset)));
  reader.fixed<WallTime>();
  return reader.fixed<std::uint32_t>();
}

std::string_view hint_data_key(std::string_view value) {
  Reader reader(value.substr(std::min(value.size(), since_offset)));
  reader.fixed<WallTime>();
  reader.fixed<std::uint32_t>();
  const std::string_view data_key = reader.sized();
  return reader.ok() ? data_key : std::string_view();
}

}  // namespace ouro::kv
