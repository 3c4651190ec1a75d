#include "cluster/state/identity.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/feature.hpp"
#include "cluster/state/boot_numbers.hpp"
#include "cluster/state/level_guard.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr std::uint8_t identity_format = 2;
/// Adds the founding id. Release 0.1.0 rejects it, and so cannot run in a cluster that has one.
constexpr std::uint8_t founded_identity_format = 3;
/// Later formats have the same fields: see guard_format().
constexpr std::uint8_t identity_format_max = guard_format(feature_level_max);
constexpr std::uint8_t contacts_format = 1;
constexpr std::uint8_t boots_format = 1;
constexpr std::size_t contacts_max = 10'000;
const std::string identity_key = "identity";
const std::string contacts_key = "contacts";
const std::string boots_key = "boots";
const std::string joining_key = "joining";
const std::string refused_key = "refused";
// In the clocks table of the data database, whose other keys begin with other letters.
const std::string mark_key = "instance";

std::string encode(const Identity& identity, std::uint8_t guard = 0) {
  std::uint8_t format = identity.founding != 0 ? founded_identity_format : identity_format;
  format = std::max({format, guard, identity.guard});
  std::string bytes;
  put_fixed(bytes, format);
  put_fixed(bytes, identity.cluster);
  put_fixed(bytes, identity.hash_seed);
  put_fixed(bytes, to_integer(identity.node));
  put_fixed(bytes, identity.instance);
  put_fixed(bytes, identity.boot);
  if (format >= founded_identity_format) put_fixed(bytes, identity.founding);
  return bytes;
}

Result<Identity> decode(std::string_view bytes) {
  Reader reader(bytes);
  const auto version = reader.fixed<std::uint8_t>();
  if (reader.ok() && (version < identity_format || version > identity_format_max))
    return Error{ErrorCode::unsupported, "the data directory's identity has format " +
                                             std::to_string(version) + " and this build reads " +
                                             std::to_string(identity_format) + " to " +
                                             std::to_string(identity_format_max) +
                                             ": start the release of ouro that last ran on it"};
  Identity identity;
  if (version > founded_identity_format) identity.guard = version;
  identity.cluster = reader.fixed<std::uint64_t>();
  identity.hash_seed = reader.fixed<std::uint64_t>();
  identity.node = NodeId(reader.fixed<std::uint32_t>());
  identity.instance = reader.fixed<std::uint64_t>();
  identity.boot = reader.fixed<std::uint32_t>();
  if (version >= founded_identity_format) identity.founding = reader.fixed<std::uint64_t>();
  if (!reader.finished())
    return Error{ErrorCode::corruption, "the data directory's identity record is corrupt"};
  return identity;
}

Status put(engine::Db& db, engine::TableId table, const std::string& key, std::string value) {
  engine::Batch batch;
  batch.put(table, key, std::move(value));
  const auto committed = db.commit_sync(std::move(batch), engine::Durability::disk);
  if (!committed) return committed.error();
  return {};
}

std::string encode(const BootHistory& history) {
  std::string bytes;
  put_fixed(bytes, boots_format);
  put_fixed(bytes, history.clock);
  put_varint(bytes, history.boots.size());
  for (const Boot boot : history.boots) put_fixed(bytes, boot);
  return bytes;
}

// A directory without the row has only counted, up to `last`.
Result<BootHistory> read_boot_history(engine::Db& meta, engine::TableId system, Boot last) {
  const auto stored = meta.get(system, boots_key);
  if (!stored) return stored.error();
  if (!*stored) return BootHistory{0, {last}};
  Reader reader((*stored)->view());
  const auto version = reader.fixed<std::uint8_t>();
  BootHistory history;
  history.clock = reader.fixed<Boot>();
  history.boots.resize(reader.varint_up_to(earlier_boots_max));
  for (Boot& boot : history.boots) boot = reader.fixed<Boot>();
  if (version != boots_format || !reader.finished())
    return Error{ErrorCode::corruption, "the data directory's list of boots is corrupt"};
  return history;
}

Status commit_rows(engine::Db& meta, engine::Batch batch) {
  const auto committed = meta.commit_sync(std::move(batch), engine::Durability::disk);
  return committed ? Status() : Status(committed.error());
}

// 0: there is none.
Result<std::uint64_t> read_mark(engine::Db& data, engine::TableId table) {
  const auto stored = data.get(table, mark_key);
  if (!stored) return stored.error();
  if (!*stored) return std::uint64_t{0};
  Reader reader((*stored)->view());
  const auto mark = reader.fixed<std::uint64_t>();
  if (!reader.finished() || mark == 0)
    return Error{ErrorCode::corruption, "the data directory's marker is corrupt"};
  return mark;
}

}  // namespace

Result<std::optional<Identity>> read_identity(engine::Db& meta, engine::TableId system) {
  const auto stored = meta.get(system, identity_key);
  if (!stored) return stored.error();
  if (!*stored) return std::optional<Identity>();
  const Result<Identity> identity = decode((*stored)->view());
  if (!identity) return identity.error();
  return std::optional(*identity);
}

Status write_identity(engine::Db& meta, engine::TableId system, const Identity& identity) {
  const auto stored = read_identity(meta, system);
  if (!stored) return stored.error();
  if (*stored)
    return Error{ErrorCode::exists,
                 "the data directory already belongs to a node: choose another --data-dir"};
  return put(meta, system, identity_key, encode(identity));
}

Result<Boot> begin_joining(engine::Db& meta, engine::TableId system) {
  const auto stored = meta.get(system, joining_key);
  if (!stored) return stored.error();
  Boot boot = 0;
  if (*stored) {
    Reader reader((*stored)->view());
    boot = reader.fixed<Boot>();
    if (!reader.finished())
      return Error{ErrorCode::corruption, "the data directory's join counter is corrupt"};
  }
  std::string bytes;
  put_fixed(bytes, ++boot);
  const Status written = put(meta, system, joining_key, std::move(bytes));
  if (!written) return written.error();
  return boot;
}

Result<Identity> begin_run(engine::Db& meta, engine::TableId system, std::uint64_t cluster,
                           NodeId node, std::optional<std::uint64_t> wall_us) {
  const auto stored = read_identity(meta, system);
  if (!stored) return stored.error();
  if (!*stored)
    return Error{ErrorCode::not_found, "the data directory does not belong to a node yet"};
  const auto refused = meta.get(system, refused_key);
  if (!refused) return refused.error();
  if (*refused) return Error{ErrorCode::denied, std::string((*refused)->view())};
  Identity identity = **stored;
  if (cluster != 0 && identity.cluster != cluster)
    return Error{ErrorCode::denied,
                 "the data directory belongs to another cluster: choose another --data-dir"};
  if (node != NodeId{} && identity.node != node)
    return Error{ErrorCode::denied, "the data directory belongs to node " +
                                        std::to_string(to_integer(identity.node)) +
                                        ", not to node " + std::to_string(to_integer(node)) +
                                        ": choose another --data-dir"};
  if (identity.boot == std::numeric_limits<Boot>::max())
    return Error{ErrorCode::unsupported,
                 "this node has used up its boot numbers: replace it with a new node"};
  engine::Batch batch;
  // Only a cluster at feature level 2 has a founding id.
  if (wall_us && identity.founding != 0 && identity.boot != 0) {
    Result<BootHistory> history = read_boot_history(meta, system, identity.boot);
    if (!history) return history.error();
    identity.boot = next_boot(identity.boot, *wall_us, *history);
    batch.put(system, boots_key, encode(*history));
    identity.earlier_boots = std::move(history->boots);
  } else {
    ++identity.boot;
  }
  batch.put(system, identity_key, encode(identity));
  if (const Status written = commit_rows(meta, std::move(batch)); !written) return written.error();
  return identity;
}

engine::Batch refusal(engine::TableId system, std::string why) {
  engine::Batch batch;
  batch.put(system, refused_key, std::move(why));
  return batch;
}

engine::Batch founding_update(engine::TableId system, const Identity& identity) {
  engine::Batch batch;
  batch.put(system, identity_key, encode(identity));
  return batch;
}

Status forget_refusal(engine::Db& meta, engine::TableId system) {
  engine::Batch batch;
  batch.remove(system, refused_key);
  return commit_rows(meta, std::move(batch));
}

engine::Batch identity_update(engine::TableId system, const Identity& identity,
                              std::uint32_t feature_level) {
  engine::Batch batch;
  batch.put(system, identity_key, encode(identity, guard_format(feature_level)));
  return batch;
}

Status skip_runs(engine::Db& meta, engine::TableId system, Boot count) {
  const auto stored = read_identity(meta, system);
  if (!stored) return stored.error();
  if (!*stored)
    return Error{ErrorCode::not_found, "the data directory does not belong to a node yet"};
  Identity identity = **stored;
  identity.boot += std::min(count, std::numeric_limits<Boot>::max() - identity.boot);
  // The list of boots is incomplete, so it is no evidence against a registered one any more.
  const Result<BootHistory> history = read_boot_history(meta, system, identity.boot);
  engine::Batch batch;
  batch.put(system, boots_key, encode(BootHistory{history ? history->clock : 0, {}}));
  batch.put(system, identity_key, encode(identity));
  return commit_rows(meta, std::move(batch));
}

Result<std::uint64_t> claim(engine::Db& data, engine::TableId table, std::uint64_t fresh) {
  check(fresh != 0);
  const auto mark = read_mark(data, table);
  if (!mark) return mark.error();
  if (*mark != 0) return *mark;
  if (const Status written = write_claim(data, table, fresh); !written) return written.error();
  return fresh;
}

Status write_claim(engine::Db& data, engine::TableId table, std::uint64_t instance) {
  check(instance != 0);
  std::string bytes;
  put_fixed(bytes, instance);
  return put(data, table, mark_key, std::move(bytes));
}

Status check_claim(engine::Db& data, engine::TableId table, const Identity& identity) {
  const auto mark = read_mark(data, table);
  if (!mark) return mark.error();
  if (*mark == identity.instance) return {};
  return Error{ErrorCode::denied,
               std::string("the directory's data/ is ") +
                   (*mark == 0 ? "empty, although this node has run before"
                               : "from another data directory") +
                   ": if its data is lost, start a node with a new --data-dir and --join, and "
                   "replace this node with it (ouro cluster replace)"};
}

Status write_contacts(engine::Db& meta, engine::TableId system,
                      const std::vector<Contact>& contacts) {
  std::string bytes;
  put_fixed(bytes, contacts_format);
  put_varint(bytes, contacts.size());
  for (const Contact& contact : contacts) {
    put_fixed(bytes, to_integer(contact.node));
    put_sized(bytes, contact.host);
    put_fixed(bytes, contact.port);
  }
  return put(meta, system, contacts_key, std::move(bytes));
}

Result<std::vector<Contact>> read_contacts(engine::Db& meta, engine::TableId system) {
  const auto stored = meta.get(system, contacts_key);
  if (!stored) return stored.error();
  std::vector<Contact> contacts;
  if (!*stored) return contacts;
  Reader reader((*stored)->view());
  const auto version = reader.fixed<std::uint8_t>();
  const std::uint64_t count = reader.varint_up_to(contacts_max);
  for (std::uint64_t i = 0; reader.ok() && i < count; ++i) {
    Contact contact;
    contact.node = NodeId(reader.fixed<std::uint32_t>());
    contact.host = reader.sized();
    contact.port = reader.fixed<std::uint16_t>();
    contacts.push_back(std::move(contact));
  }
  if (version != contacts_format || !reader.finished())
    return Error{ErrorCode::corruption, "the data directory's contact list is corrupt"};
  return contacts;
}

}  // namespace ouro::cluster
