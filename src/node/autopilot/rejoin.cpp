#include "node/autopilot/rejoin.hpp"

#include "base/fields.hpp"
#include "engine/offline/repair.hpp"
#include "node/bootstrap/identity_rules.hpp"
#include "node/bootstrap/prober.hpp"
#include "node/database_entries.hpp"
#include "node/directory_layout.hpp"
#include "node/join.hpp"
#include "node/recovery.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

namespace ouro::node {

void fields(auto& io, RejoinRequest& v) {
  const auto address = [&io](auto& peer) {
    io(peer.node, at_most(peer.host, cluster::StateLimits::host_bytes), peer.port);
  };
  io(format_byte(1), v.removed, at_most(v.mode, cluster::Rejoin::keep_data),
     sequence_of(v.members, cluster::StateLimits::members, address));
}

namespace {

constexpr std::string_view rejoin_message =
    "this node was removed from the cluster, and restarts to join it as a new node";
constexpr Duration rejoin_probe_timeout = std::chrono::seconds(2);

/// Paths below a root, each with a leading slash. A directory precedes its subdirectories, and the
/// first is the root itself, as "".
struct FileTree {
  std::vector<std::string> directories{}, files{};
};

FileTree list_tree(FileSystem& files, const std::string& root) {
  FileTree tree;
  std::vector<std::string> pending;
  if (files.exists(root)) pending.emplace_back();
  while (!pending.empty()) {
    const std::string path = std::move(pending.back());
    pending.pop_back();
    const Result<std::vector<std::string>> names = files.list(root + path);
    (names ? tree.directories : tree.files).push_back(path);
    if (names)
      for (const std::string& name : *names) pending.emplace_back(path).append("/").append(name);
  }
  return tree;
}

Status remove_tree(FileSystem& files, const std::string& root) {
  FileTree tree = list_tree(files, root);
  tree.files.insert(tree.files.end(), tree.directories.rbegin(), tree.directories.rend());
  for (const std::string& path : tree.files)
    if (Status removed = files.remove(root + path); !removed) return removed;
  return files.sync_directory(directory_of(root));
}

// File by file, because FileSystem renames a directory only within its parent. Files that are not
// the node's stay, because what is moved may be deleted.
Status move_database(FileSystem& files, const std::string& from, const std::string& to) {
  FileTree tree = list_tree(files, from);
  const auto is_other = [](const std::string& path) {
    return !path.empty() && !is_database_entry(path.substr(1, path.find('/', 1) - 1));
  };
  const std::size_t others =
      std::erase_if(tree.directories, is_other) + std::erase_if(tree.files, is_other);
  Status done;
  for (const std::string& path : tree.directories) {
    if (done) done = files.create_directory(to + path);
    if (done) done = files.sync_directory(directory_of(to + path));
  }
  for (const std::string& path : tree.files)
    if (done) done = files.rename(from + path, to + path);
  for (const std::string& path : tree.directories)
    if (done) done = files.sync_directory(to + path);
  return done ? remove_tree(files, others == 0 ? from : from + "/" + engine::lost_directory) : done;
}

Status set_databases_aside(FileSystem& files, const std::string& directory,
                           const RejoinRequest& request) {
  // A process that has written the request may still be running.
  if (files.exists(directory + "/meta/LOCK"))
    if (const auto lock = files.lock(directory + "/meta/LOCK"); !lock) return lock.error();
  const std::string aside = directory + "/removed/" + std::to_string(to_integer(request.removed));
  Status done = files.create_directory(aside);
  if (done) done = files.sync_directory(directory);
  if (done) done = files.sync_directory(directory_of(aside));
  if (done && request.mode == cluster::Rejoin::discard_data)
    done = replace_file(files, aside + ".discard", "");
  for (const char* const database : database_names)
    if (done) done = move_database(files, directory + "/" + database, aside + "/" + database);
  if (done) done = files.rename(directory + "/rejoin", directory + "/rejoined");
  return done ? files.sync_directory(directory) : done;
}

}  // namespace

Error request_rejoin(FileSystem& files, const std::string& directory,
                     const RejoinRequest& request) {
  const Status stored = replace_file(files, directory + "/rejoin", encode_fields(request));
  return stored ? Error{ErrorCode::stale_epoch, std::string(rejoin_message)} : stored.error();
}

bool needs_restart(const Error& error) { return error.message == rejoin_message; }

Task<Error> reconsider_refusal(World& world, const Storage& storage, const NodeConfig& config,
                               Error refusal) {
  const Result<Standing> standing = look(*storage.meta);
  if (!standing) co_return refusal;
  const cluster::Identity& own = standing->identity;
  Result<std::vector<cluster::Contact>> contacts =
      cluster::read_contacts(*storage.meta, system_table);
  if (standing->state) contacts = contacts_of(*standing);
  Prober prober(world.control(), config);
  std::vector<Seed> addresses = co_await prober.resolve_seeds();
  if (contacts)
    for (const cluster::Contact& contact : *contacts)
      add_address(addresses, {contact.host, contact.port});
  // As a node without an id, so that no member takes it for a second run.
  NodeDescription self;
  self.phase = NodePhase::joining;
  self.registration = registration_of(config, own, world.control().random().next());
  const std::vector<PeerReport> reports =
      co_await prober.probe(std::move(addresses), self, rejoin_probe_timeout);
  for (const PeerReport& report : reports)
    if (shares_history(own, report) && report.rejoin != cluster::Rejoin::never) {
      const RejoinRequest request{own.node, report.rejoin, report.members};
      co_return request_rejoin(world.files(), config.directory, request);
    }
  co_return refusal;
}

Status prepare_rejoin(FileSystem& files, NodeConfig& config) {
  const bool requested = files.exists(config.directory + "/rejoin");
  if (!requested && !is_rejoining(files, config.directory)) return {};
  const std::string path = config.directory + (requested ? "/rejoin" : "/rejoined");
  const Result<std::string> bytes = files.read_file(path);
  if (!bytes) return bytes.error();
  RejoinRequest request;
  if (!decode_fields(*bytes, request))
    return Error{ErrorCode::corruption,
                 path + " is corrupt: start with an empty --data-dir and --join"};
  for (const PeerAddress& member : request.members)
    add_address(config.seeds, {member.host, member.port});
  stop_founding(config);
  return requested ? set_databases_aside(files, config.directory, request) : Status();
}

bool is_rejoining(FileSystem& files, const std::string& directory) {
  return files.exists(directory + "/rejoined");
}

Status finish_rejoin(FileSystem& files, const std::string& directory) {
  const std::string removed = directory + "/removed";
  constexpr std::string_view suffix = ".discard";
  Status done;
  for (const std::string& path : list_tree(files, removed).files) {
    const std::size_t after_id = path.find_first_not_of("0123456789", 1);
    if (after_id == 1 || after_id == path.npos || path.substr(after_id) != suffix) continue;
    if (done) done = remove_tree(files, removed + path.substr(0, after_id));
    if (done) done = files.remove(removed + path);
  }
  if (done && list_tree(files, removed).files.empty()) done = remove_tree(files, removed);
  if (done) done = files.remove(directory + "/rejoined");
  return done ? files.sync_directory(directory) : done;
}

}  // namespace ouro::node
