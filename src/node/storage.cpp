#include "node/storage.hpp"

#include "engine/maintenance.hpp"
#include "engine/partitioned_tables.hpp"
#include "engine/value_files.hpp"
#include "kv/model/object.hpp"
#include "kv/storage/tables.hpp"
#include "node/directory_layout.hpp"
#include "node/upkeep/key_rotation.hpp"
#include "node/upkeep/startup_repair.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

// Metadata is small: a few kilobytes and a change now and then.
constexpr std::size_t meta_memtable_bytes = std::size_t{4} << 20;
constexpr std::size_t meta_memory_bytes = std::size_t{32} << 20;

std::unique_ptr<ReadPool> make_read_lanes(World& world, std::size_t count) {
  std::vector<std::unique_ptr<Lane>> lanes;
  for (std::size_t lane = 0; lane < count; ++lane)
    lanes.push_back(world.make_lane("read-" + std::to_string(lane)));
  return std::make_unique<ReadPool>(std::move(lanes), world.control().clock());
}

/// Deletes also put rows: clocks, the dot log, names, and records without a live value.
bool is_written_by_deletes(engine::TableId table, std::string_view value) {
  if (table != kv::data_table) return table != kv::hints_table;
  const Result<kv::Object> object = kv::decode_record(SharedBytes(nullptr, value));
  return object && std::ranges::all_of(object->live, &kv::Sibling::removed);
}

Status ensure_durable_directory(FileSystem& files, const std::string& directory) {
  if (const Status made = files.create_directory(directory); !made) return made.error();
  // The directory's own name must last as long as what is acknowledged inside of it.
  // A parent that this user may not read, or that does not support fsync, is the operator's.
  if (const Status synced = files.sync_directory(directory_of(directory));
      !synced && synced.error().code != ErrorCode::denied &&
      synced.error().code != ErrorCode::invalid_argument)
    return synced.error();
  return {};
}

/// Checks the keys of all databases before any is opened, so that a wrong key changes nothing.
Status unlock_storage(Storage& storage, World& world, const NodeConfig& config,
                      const std::function<Status()>& prepare) {
  storage.files = storage.disk = &world.files();
  Result<std::shared_ptr<const Keyring>> keys = std::make_shared<const Keyring>();
  if (config.load_master_keys) keys = config.load_master_keys();
  if (!keys) return keys.error();
  const bool is_new = !world.files().exists(config.directory);
  if (is_new)
    if (Status made = ensure_durable_directory(world.files(), config.directory); !made) return made;
  auto pin = world.files().pin_directory(config.directory);
  if (!pin) return pin.error();
  storage.pin = std::move(*pin);
  if (prepare)
    if (Status prepared = prepare(); !prepared) return prepared;
  if (Status checked = check_node_keys(world.files(), config.directory, **keys); !checked)
    return checked;
  if (!is_new)
    if (Status kept = ensure_durable_directory(world.files(), config.directory); !kept) return kept;
  if (!config.load_master_keys) return {};
  storage.encrypted = std::make_shared<engine::EncryptedFileSystem>(world.files(), *std::move(keys),
                                                                    world.loop(0).random());
  storage.files = storage.encrypted.get();
  storage.key_lane = world.make_lane("keys");
  return {};
}

}  // namespace

bool Storage::encrypts() const { return encrypted && encrypted->keyring()->active() != nullptr; }

engine::Db* Storage::database(std::string_view name) const {
  if (name == "strong") return strong_database ? strong_database() : nullptr;
  return name == "meta" ? meta.get() : data.get();
}

std::vector<engine::Db*> Storage::databases() const {
  std::vector<engine::Db*> all;
  for (const char* const name : database_names)
    if (engine::Db* const db = database(name)) all.insert(all.begin(), db);  // meta resumes first
  return all;
}

Lane& Storage::commit_lane_of(std::string_view name) const {
  if (name == "strong") return strong_commit_lane();
  return name == "meta" ? *meta_lane : *commit_lane;
}

Result<std::unique_ptr<engine::Db>> open_meta(FileSystem& files, const std::string& directory,
                                              std::uint64_t identity, Lane& commit,
                                              Lane& background) {
  engine::Options meta;
  meta.directory = directory + "/meta";
  meta.identity = identity;
  meta.tables = {{"system", false}, {"raft", false}};
  meta.memtable_bytes = meta_memtable_bytes;
  meta.memory_bytes = meta_memory_bytes;
  return engine::Db::open(std::move(meta), files, {commit, background, background});
}

void enable_current_formats(engine::Db& db, const NodeConfig& config) {
  engine::enable_partitioned_tables(db);
  engine::enable_value_files(db, config.value_threshold);
  engine::enable_value_dictionaries(db);
}

Result<Storage> Storage::open(World& world, const NodeConfig& config,
                              const std::function<Status()>& prepare) {
  Storage storage;
  if (const Status unlocked = unlock_storage(storage, world, config, prepare); !unlocked)
    return unlocked.error();
  FileSystem& files = *storage.files;

  storage.commit_lane = world.make_lane("commit");
  storage.flush_lane = world.make_lane("flush");
  std::vector<Lane*> compaction;
  for (std::size_t lane = 0; lane < config.compaction_threads; ++lane) {
    storage.compaction_lanes.push_back(world.make_lane("merge-" + std::to_string(lane)));
    compaction.push_back(storage.compaction_lanes.back().get());
  }
  storage.idle_compaction_lane = world.make_lane("compact");
  storage.read_lanes = make_read_lanes(world, config.read_threads);
  storage.meta_lane = world.make_lane("meta-commit");
  storage.meta_background = world.make_lane("meta-compact");
  storage.scrub_lane = world.make_lane("scrub");
  storage.transfer_lane = world.make_lane("transfer");
  storage.plan_lane = world.make_lane("plan");
  storage.upkeep_lane = world.make_lane("reclaim");

  DatabaseOpeners open;
  open.meta = [&, identity = world.loop(0).random().next()] {
    return open_meta(files, config.directory, identity, *storage.meta_lane,
                     *storage.meta_background);
  };
  engine::Options data;
  data.directory = config.directory + "/data";
  data.identity = world.loop(0).random().next();
  data.tables = kv::data_tables(storage.horizon.get());
  data.memtable_bytes = config.memtable_bytes;
  data.memory_bytes = config.memory_bytes;
  data.open_damaged_files = true;
  open.data = [&] {
    return engine::Db::open(data, files, {*storage.commit_lane, *storage.flush_lane, compaction});
  };
  if (const Status opened = open_or_repair(storage, files, config, open); !opened)
    return opened.error();
  // Raft repeats a failed commit and lets another node lead. The home loops count on every commit
  // that was queued.
  engine::maintenance(*storage.meta).manage({});
  engine::maintenance(*storage.data)
      .manage({true, is_written_by_deletes, storage.idle_compaction_lane.get()});
  return storage;
}

}  // namespace ouro::node
