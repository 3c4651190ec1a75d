#include "cli/backup/scratch_database.hpp"

#include "base/keyring.hpp"
#include "engine/db.hpp"
#include "engine/encryption/encrypted_file_system.hpp"
#include "engine/value_files.hpp"
#include "net/disk/posix_file_system.hpp"
#include "net/os/thread_lane.hpp"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

namespace ouro::cli {
namespace {

constexpr std::size_t scratch_memory_bytes = std::size_t{64} << 20;
constexpr std::size_t scratch_batch_bytes = std::size_t{1} << 20;

/// Always io, so that it is not taken for damage of the backup.
Error scratch_error(const std::string& cause) {
  return {ErrorCode::io, "cannot use a temporary database: " + cause +
                             "; set TMPDIR to a directory with room for the changed keys"};
}

class ScratchDatabase final : public backup::Scratch {
 public:
  ScratchDatabase(std::string directory, Random& random)
      : directory_(std::move(directory)),
        files_(disk_, std::make_shared<const Keyring>(*Keyring::parse(generate_key_file(random))),
               random) {}

  ~ScratchDatabase() override {
    db_.reset();
    std::error_code ignored;  // what stays is unreadable
    std::filesystem::remove_all(directory_, ignored);
  }

  Status open(std::uint64_t identity) {
    engine::Options options{directory_, identity, {{"scratch"}}};
    options.memory_bytes = scratch_memory_bytes;
    options.memtables_max = 1;  // the only writer can wait for a flush
    // With value files, compactions do not copy large records again as the database grows.
    options.tables.front().split = [](std::string_view, std::string_view) {
      return std::optional(engine::ValueSplit{});
    };
    auto db = engine::Db::open(std::move(options), files_, {commit_, flush_, compaction_});
    if (!db) return scratch_error(db.error().message);
    db_ = *std::move(db);
    engine::enable_value_files(*db_);
    return {};
  }

  Status put(std::string_view key, std::string_view value) override {
    batch_.put(0, key, value);
    return batch_.size() < scratch_batch_bytes ? Status() : seal();
  }

  Status seal() override {
    if (batch_.empty()) return {};
    const auto written = db_->commit_sync(std::exchange(batch_, {}), engine::Durability::memory);
    return written ? Status() : scratch_error(written.error().message);
  }

  Result<bool> contains(std::string_view key) override {
    const auto value = db_->get(0, key, {.body = no_bytes});
    if (!value) return scratch_error(value.error().message);
    return value->has_value();
  }

  Status scan(const std::string& start, const Visit& visit) override {
    const auto each = db_->scan(0, {start, ""}, {.fill_cache = false});
    each->seek(start);
    while (each->valid() && visit(each->key(), each->value())) each->next();
    const Status read = each->status();
    return read ? read : scratch_error(read.error().message);
  }

 private:
  const std::string directory_;
  net::PosixFileSystem disk_;
  engine::EncryptedFileSystem files_;
  net::ThreadLane commit_{"commit", net::LaneClass::foreground};
  net::ThreadLane flush_{"flush", net::LaneClass::foreground};
  net::ThreadLane compaction_{"compact", net::LaneClass::foreground};
  std::unique_ptr<engine::Db> db_;
  engine::Batch batch_;
};

}  // namespace

Result<std::unique_ptr<backup::Scratch>> open_scratch_database(Random& random) {
  std::error_code error;
  std::string path = (std::filesystem::temp_directory_path(error) / "ouro-restore-XXXXXX").string();
  if (error) return scratch_error(error.message());
  if (::mkdtemp(path.data()) == nullptr)
    return scratch_error(std::generic_category().message(errno));
  auto scratch = std::make_unique<ScratchDatabase>(std::move(path), random);
  if (const Status opened = scratch->open(random.next() | 1); !opened) return opened.error();
  return std::unique_ptr<backup::Scratch>(std::move(scratch));
}

}  // namespace ouro::cli
