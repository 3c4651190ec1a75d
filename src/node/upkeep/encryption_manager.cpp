#include "node/upkeep/encryption_manager.hpp"

#include "api/monitoring/documents/node_documents.hpp"
#include "node/upkeep/key_rotation.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration key_scan_interval_min = std::chrono::seconds(5);
constexpr Duration key_scan_interval_per_file = std::chrono::milliseconds(10);
/// More files than this cannot be scanned within the time that a status request has.
constexpr std::size_t files_scanned_on_request_max = 2000;
constexpr Duration requested_scan_time_max = api::NodeDocuments::peer_time * 4 / 5;
constexpr unsigned key_requests_max = 16;
constexpr Duration key_request_poll = std::chrono::milliseconds(5);
/// A replaced file stays until its last reader is done, so a rewrite waits this long for progress.
constexpr Duration rewrite_stall_max = std::chrono::seconds(60);
constexpr Duration rewrite_pause = std::chrono::milliseconds(200);

std::shared_ptr<const Keyring> keyring_of(const Storage& storage) {
  return storage.encrypted ? storage.encrypted->keyring() : std::make_shared<const Keyring>();
}

std::string active_key_text(const Keyring& keyring) {
  return keyring.active() != nullptr ? key_id_text(keyring.active_id()) : std::string();
}

Error shutting_down() { return {ErrorCode::closed, "the node is shutting down"}; }

}  // namespace

EncryptionManager::EncryptionManager(Loop& loop, const Storage& storage, const NodeConfig& config)
    : Worker("encryption", loop),
      loop_(loop),
      storage_(storage),
      directory_(config.directory),
      load_keys_(config.load_master_keys) {
  status_.active_key = active_key_text(*keyring_of(storage));
}

void EncryptionManager::start() {
  if (storage_.encrypted) Worker::start();
}

Task<void> EncryptionManager::close() {
  co_await Worker::close();
  while (requests_ > 0) co_await sleep_until(loop_.clock(), loop_.clock().now() + key_request_poll);
}

Task<bool> EncryptionManager::refresh() {
  const bool waits = files_scanned_ <= files_scanned_on_request_max;
  if (closing() || requests_ >= (waits ? key_requests_max : 1)) co_return !waits;
  const auto ended = std::make_shared<bool>(false);
  requests_ += 2;  // this call and its scan, of which either can end last
  spawn(scan_on_request(ended));
  Clock& clock = loop_.clock();
  const Instant until = clock.now() + requested_scan_time_max;
  while (waits && !*ended && clock.now() < until)
    co_await sleep_until(clock, clock.now() + key_request_poll);
  --requests_;
  co_return *ended || !waits;
}

Task<void> EncryptionManager::scan_on_request(std::shared_ptr<bool> ended) {
  static_cast<void>(co_await scan());  // the status has the error
  *ended = true;
  --requests_;
}

Task<Status> EncryptionManager::reload_keys() {
  if (!storage_.encrypted) co_return Status();
  if (closing()) co_return shutting_down();
  if (requests_ >= key_requests_max)
    co_return Error{ErrorCode::busy, "too many reloads of the master keys are waiting; try again"};
  auto work = [&files = *storage_.encrypted, load = load_keys_,
               directory = directory_]() -> Status {
    Result<std::shared_ptr<const Keyring>> keys = load();
    if (!keys) return keys.error();
    return replace_keyring(files, directory, *std::move(keys));
  };
  ++requests_;
  auto loading = on_lane<void>(*storage_.key_lane, work);
  const Status loaded = co_await std::move(loading);
  const std::string before = status_.active_key;
  status_.key_error = loaded ? std::string() : loaded.error().message;
  status_.active_key = active_key_text(*keyring_of(storage_));
  if (listener_) listener_(api::is_fully_encrypted(status_));
  if (!loaded)
    spdlog::error("msg=\"master keys were not reloaded\" cause={:?}", status_.key_error);
  else if (status_.active_key != before)
    spdlog::info("msg=\"master key rotated\" active_key={}",
                 key_id_text(keyring_of(storage_)->active_id()));
  wake();
  --requests_;
  co_return loaded;
}

void EncryptionManager::start_rewrite() {
  rewrite_requested_ = true;
  status_.rewrite = storage_.encrypted ? api::RewriteState::running : api::RewriteState::failed;
  status_.rewrite_error =
      storage_.encrypted
          ? ""
          : "no master key is configured; restart the node with --encryption-key-file or "
            "--encryption-key-command";
  wake();
}

Task<WorkerStep> EncryptionManager::step() {
  if (status_.rewrite == api::RewriteState::running) {
    rewrite_requested_ = false;
    const Status rewritten = co_await rewrite_all();
    // The keys may have changed since it loaded them.
    if (rewrite_requested_) co_return WorkerStep::progress();
    status_.rewrite = rewritten ? api::RewriteState::done : api::RewriteState::failed;
    status_.rewrite_error = rewritten ? std::string() : rewritten.error().message;
    if (rewritten)
      spdlog::info("msg=\"all files use the active master key\"");
    else
      spdlog::error("msg=\"files were not rewritten\" cause={:?}", status_.rewrite_error);
    co_return WorkerStep::of(rewritten, Duration());
  }
  const Result<std::vector<NodeFile>> scanned = co_await scan();
  if (status_.rewrite == api::RewriteState::running) co_return WorkerStep::progress();
  if (!scanned) co_return WorkerStep::of(scanned.error(), scan_interval());
  co_return WorkerStep::idle(scan_interval());
}

Task<Result<std::vector<NodeFile>>> EncryptionManager::scan() {
  auto work = [&disk = *storage_.disk, directory = directory_] {
    return list_node_files(disk, directory);
  };
  auto listing = on_lane<std::vector<NodeFile>>(*storage_.scrub_lane, work);
  Result<std::vector<NodeFile>> files = co_await std::move(listing);
  status_.scan_error = files ? std::string() : files.error().message;
  if (!files) co_return files;
  const std::shared_ptr<const Keyring> keyring = keyring_of(storage_);
  files_scanned_ = files->size();
  status_.keys = summarize_key_usage(*files, *keyring);
  if (listener_) listener_(api::is_fully_encrypted(status_));
  const auto is_current = [&](const NodeFile& each) {
    return each.file.key == keyring->active_id();
  };
  std::erase_if(*files, is_current);
  co_return files;
}

// A flush or compaction that began under the old key adds its files later, hence the rounds.
Task<Status> EncryptionManager::rewrite_all() {
  const Status loaded = co_await reload_keys();
  if (!loaded) co_return loaded;
  std::size_t fewest = SIZE_MAX;
  Instant progressed = loop_.clock().now();
  while (!closing()) {
    Result<std::vector<NodeFile>> outdated = co_await scan();
    if (!outdated) co_return outdated.error();
    if (outdated->empty()) {
      auto work = [&disk = *storage_.disk, directory = directory_] {
        return sync_node_directories(disk, directory);
      };
      auto syncing = on_lane<void>(*storage_.upkeep_lane, work);
      co_return co_await std::move(syncing);
    }
    if (outdated->size() < fewest) {
      fewest = outdated->size();
      progressed = loop_.clock().now();
    } else if (loop_.clock().now() - progressed > rewrite_stall_max) {
      co_return Error{ErrorCode::busy,
                      outdated->front().file.path +
                          " was not replaced: it is corrupt, or a long scan still reads it; see "
                          "`ouro doctor`, and run the rewrite again"};
    }
    const Status rewritten = co_await rewrite_each(*std::move(outdated));
    if (!rewritten) co_return rewritten;
    co_await rest(rewrite_pause);
  }
  co_return shutting_down();
}

// An error does not end the round, so that one bad file does not keep all others outdated.
Task<Status> EncryptionManager::rewrite_each(std::vector<NodeFile> files) {
  Status outcome;
  Instant scanned = loop_.clock().now();
  for (const NodeFile& each : files) {
    engine::Db* const db = storage_.database(each.database);
    if (closing() || db == nullptr) continue;
    auto work = [&encrypted = *storage_.encrypted, db, file = each.file] {
      return rewrite_stored_file(encrypted, *db, file);
    };
    auto rewriting = on_lane<void>(*storage_.upkeep_lane, work);
    const Status rewritten = co_await std::move(rewriting);
    note_activity();
    if (!rewritten) outcome = rewritten;
    if (loop_.clock().now() - scanned < scan_interval()) continue;
    static_cast<void>(co_await scan());
    scanned = loop_.clock().now();
  }
  co_return outcome;
}

Duration EncryptionManager::scan_interval() const {
  return std::max(key_scan_interval_min,
                  key_scan_interval_per_file * static_cast<int>(files_scanned_));
}

}  // namespace ouro::node
