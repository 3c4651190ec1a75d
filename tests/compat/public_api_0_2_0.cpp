// A program written against the installed headers of Ouro 0.2.0. It must keep compiling, linking
// and passing without edits: a change that breaks it breaks users' programs too.
//
//   public_api_0_2_0 NODE SECURITY_DIR EMPTY_DIR
//
// The node has the watched buckets `cpp` and `cpp-strong`, and clients/admin.crt is in
// SECURITY_DIR. Designated initializers fix the names and the order of fields.
#include "client/client.hpp"

#include <ouro/client.hpp>
#include <ouro/engine.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace public_api_0_2_0 {

using namespace ouro;
using namespace std::chrono_literals;

void expect(bool holds, int line = __builtin_LINE()) {
  if (!holds) throw std::runtime_error("line " + std::to_string(line));
}

template <class T>
T value_of(Result<T> result) {
  if (!result) throw std::runtime_error(to_string(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

void use_keys(const sdk::Bucket& bucket) {
  const sdk::Entry absent = bucket.get("k", sdk::ReadOptions{.consistency = "all"}).value();
  expect(bucket.name() == "cpp" && !absent.exists());
  const sdk::Metadata meta{{"by", "Ana"}};
  const sdk::WriteOptions options{.content_type = "text/plain",
                                  .meta = meta,
                                  .ttl = 3600s,
                                  .context = absent.context,
                                  .consistency = "all",
                                  .durability = "disk",
                                  .if_match = "",
                                  .if_absent = false,
                                  .lease = "",
                                  .idempotency_key = "first"};
  const sdk::Written written = bucket.put("k", "first", options).value();
  const sdk::Value value = bucket.get("k").value().values.at(0);
  expect(value.data == "first" && value.content_type == "text/plain" && value.meta == meta);
  expect(value.etag == written.etag && !written.context.empty());

  bucket.put("k", "second", {.context = absent.context}).value();
  const auto count = [](const sdk::Entry& entry) { return std::to_string(entry.values.size()); };
  expect(bucket.update("k", count, {.content_type = "a/b"}).value().values.at(0).data == "2");
  expect(bucket.update("k", [](auto&) { return sdk::Change::keep(); }).value().exists());
  expect(!bucket.update("k", [](auto&) { return sdk::Change::remove(); }).value().exists());
  using Kind = sdk::Change::Kind;
  expect(sdk::Change("v").kind == Kind::put && sdk::Change("v").data == "v");
  expect(sdk::Change::keep().kind == Kind::keep && sdk::Change::remove().kind == Kind::remove);
  bucket.remove("k", {.durability = "os"}).value();
}

void use_batches_and_scans(const sdk::Bucket& bucket) {
  using sdk::Operation;
  const std::vector<sdk::Outcome<sdk::OperationResult>> results = bucket.batch(
      {Operation::put("scan/a", "a"),
       Operation::put("scan/b", "b", {.ttl = 0s}),
       {.kind = Operation::Kind::put, .key = "scan/c", .value = "c", .amount = 0, .options = {}},
       Operation::put("scan/d", "d"),
       Operation::remove("absent", {}),
       Operation::get("scan/a")});
  const sdk::OperationResult& found = results.at(5).value();
  expect(found.status == 200 && found.values.at(0).data == "a" && !found.context.empty());
  expect(found.etag == results[0].value().etag);
  expect(Operation::get("k").kind == Operation::Kind::get &&
         Operation::remove("k").kind == Operation::Kind::remove);

  sdk::Scan scan = bucket.scan({.prefix = "scan/",
                                .start = "scan/b",
                                .end = "scan/d",
                                .values = true,
                                .reverse = true,
                                .snapshot = false,
                                .page_size = 1,
                                .consistency = "all"});
  const sdk::Item item = scan.next().value().value();
  expect(item.key == "scan/c" && item.value.data == "c" && item.size == 1 && item.siblings == 1);
  sdk::Scan::Iterator rest = scan.begin();
  expect((*rest).value().key == "scan/b");
  rest++;
  expect(rest == scan.end());
  std::string keys;
  for (const sdk::Outcome<sdk::Item>& each : bucket.scan()) keys += each.value().key.back();
  expect(keys == "abcd");
}

void use_watches(const sdk::Bucket& bucket, const sdk::Bucket& strong) {
  sdk::Watch watch = bucket.watch(sdk::WatchOptions{.prefix = "watched/", .since = "now"}).value();
  expect(!watch.cursor().empty());
  const sdk::Written written = bucket.put("watched/k", "v").value();
  const sdk::Event event = watch.next(120s).value().value();
  expect(event.kind == sdk::Event::Kind::put && event.kind != sdk::Event::Kind::resync);
  expect(event.key == "watched/k" && event.etag == written.etag && !event.context.empty());

  strong.put("watched", "v").value();
  sdk::Scan snapshot = strong.scan(sdk::ScanOptions{.snapshot = true});
  expect(snapshot.next().value().has_value());
  strong.remove("watched").value();
  sdk::Watch later = strong.watch({.since = snapshot.since()}).value();
  expect(later.next(120s).value().value().kind == sdk::Event::Kind::remove);
}

void use_transactions(const sdk::Bucket& strong) {
  using sdk::Compare, sdk::Operation;
  const sdk::Written created = strong.put("k", "v", {.if_absent = true}).value();
  const std::string etag = strong.put("k", "w", {.if_match = created.etag}).value().etag;
  expect(strong.add("n", 7).value() == 7);
  const sdk::Transaction transaction{
      .compare = {Compare::exists("k"),
                  Compare::exists("absent", false),
                  Compare::etag("k", "==", etag),
                  Compare::value("k", "!=", "v"),
                  Compare::number("n", ">=", 7),
                  {.key = "n", .target = "number", .op = "<", .operand = std::int64_t{8}}},
      .then = {Operation::add("n", -2), Operation::append("k", "x"), Operation::get("k")},
      .otherwise = {},
      .idempotency_key = "transfer"};
  expect(transaction.then[0].kind == Operation::Kind::add &&
         transaction.then[1].kind == Operation::Kind::append);
  const sdk::TransactionResult result = strong.transact(transaction).value();
  expect(result.succeeded && result.compared == std::vector<bool>(6, true));
  expect(result.results.at(0).values.at(0).data == "5" &&
         result.results.at(2).values.at(0).data == "wx");
}

void use_locks(const sdk::Bucket& strong) {
  sdk::Lock lock =
      sdk::Lock::acquire(strong, "job", sdk::LockOptions{.ttl = 600s, .wait = 120s}).value();
  expect(lock.held() && !lock.wait_until_lost(0ms));
  lock.fenced().put("leased", "v", {.lease = lock.lease()}).value();
  expect(sdk::Lock::acquire(strong, "job", {.wait = 0s}).error().code == "lock_held");
  lock.release().value();
  expect(!lock.held() && !strong.get("leased").value().exists());
  const sdk::Lock successor = sdk::Lock::acquire(strong, "job").value();
  expect(successor.token() > lock.token() &&
         lock.fenced().put("k", "late").error().code == "fenced");
}

template <class Exception>
sdk::Failure thrown_by(const sdk::Outcome<sdk::Written>& outcome) {
  static_assert(std::is_base_of_v<sdk::Exception, Exception> &&
                std::is_base_of_v<std::runtime_error, sdk::Exception>);
  try {
    outcome.value();
  } catch (const Exception& exception) {
    return exception.failure();
  }
  throw std::runtime_error("the write did not fail");
}

void use_failures(const sdk::Bucket& strong) {
  const sdk::Failure rejected =
      thrown_by<sdk::NotApplied>(strong.put("k", "v", {.if_absent = true}));
  expect(rejected.kind == sdk::Failure::Kind::not_applied && !rejected.outcome_unknown());
  expect(rejected.code == "precondition_failed" && rejected.status == 412 &&
         !rejected.message.empty());
  const sdk::Failure unknown = thrown_by<sdk::OutcomeUnknown>(
      strong.put("k", "v", {.if_absent = true, .idempotency_key = "sent before"}));
  expect(unknown.kind == sdk::Failure::Kind::outcome_unknown &&
         unknown.idempotency_key == "sent before");
  expect(sdk::Exception(unknown).what() == sdk::to_string(unknown));
}

void use_sdk(const std::string& node, const client::Credentials& credentials) {
  const sdk::ClientOptions options{.nodes = node,
                                   .token = "",
                                   .ca_file = credentials.ca_file,
                                   .cert_file = credentials.cert_file,
                                   .key_file = credentials.key_file,
                                   .discover = true,
                                   .timeout = 120s,
                                   .attempt_timeout = 30s};
  const sdk::Client client = sdk::Client::open(options).value();
  const sdk::Bucket bucket = client.bucket("cpp");
  const sdk::Bucket strong = client.bucket("cpp-strong");
  use_keys(bucket);
  use_batches_and_scans(bucket);
  use_watches(bucket, strong);
  use_transactions(strong);
  use_locks(strong);
  use_failures(strong);
  expect(client.nodes().at(0) == "https://" + node);
}

void use_low_level_clients(const std::string& node, const client::Credentials& credentials) {
  const client::Endpoint endpoint =
      value_of(client::parse_endpoints(node, [](std::string_view) { return true; })).at(0);
  expect(endpoint.tls);
  client::Client client({endpoint}, credentials);
  client::Options options;
  options.timeout = 30s;
  options.fields = {{"Ouro-Meta-By", "Ana"}};
  expect(value_of(client.put("low", "k", "v", options)).ok());
  options.fields.clear();
  const client::Answer found = value_of(client.get("low", "k", options));
  expect(found.body == "v" && found.field("ouro-meta-by") == "Ana" && !found.fields.empty());
  expect(value_of(client.remove("low", "k", options)).status == 204);
  expect(value_of(client.fetch("/v1/kv/low/k", 30s)).code == "not_found");
  expect(value_of(client.post("/v1/batch", "{", 30s)).code == "bad_body");
  expect(value_of(client.send("GET", "/v1/ring", "", {{"Accept", "*/*"}}, 30s)).ok());

  const net::HttpClientRequest request{
      .method = "GET",
      .host = endpoint.host,
      .port = endpoint.port,
      .target = "/livez",
      .fields = {},
      .body = "",
      .timeout = 30s,
      .tls = net::HttpClientTls{.ca_file = credentials.ca_file, .cert_file = "", .key_file = ""},
      .response_body_max = net::http_response_body_max};
  const net::HttpClientResponse response = value_of(net::HttpClient().send(request));
  expect(response.status == 200 && !response.fields.empty() && !response.field("Date").empty());
  expect(!value_of(net::fetch(request)).body.empty() && net::host_field(request) == node);
}

// An implementation outside Ouro: a new pure virtual function would make it abstract.
class ForwardingLane final : public Lane {
 public:
  void post(Job job) override { thread_.post(std::move(job)); }

 private:
  net::ThreadLane thread_{"compact", net::LaneClass::bulk};
};

void use_files(FileSystem& files, const std::string& directory) {
  const std::string path = directory + "/file";
  value_of(files.create_directory(directory));
  const std::unique_ptr<FileLock> lock = value_of(files.lock(directory + "/LOCK"));
  const std::unique_ptr<WritableFile> output = value_of(files.create(path));
  output->reserve(16);
  value_of(output->append("ab"));
  value_of(output->sync());
  value_of(files.link(path, path + "2"));
  value_of(files.rename(path + "2", path + "3"));
  value_of(files.remove(path + "3"));
  value_of(files.sync_directory(directory_of(path)));
  value_of(files.check_private(directory));
  const std::unique_ptr<RandomFile> input = value_of(files.open(path));
  std::array<char, 1> byte{};
  input->read_ahead(0, 2);
  value_of(input->read(1, byte, ReadMode::blocking));
  expect(byte[0] == 'b' && input->size() >= output->size());
  value_of(replace_file(files, path, "new"));
  expect(value_of(files.read_file(path)) == "new" && value_of(files.file_size(path)) == 3);
  expect(files.exists(path) && value_of(files.list(directory)).size() == 2 &&
         value_of(files.free_space(directory)) > 0);
  const Error error = files.open(path + "3").error();
  expect(error.code == ErrorCode::not_found && name(error.code) == "not_found" &&
         !error.message.empty());
  std::string names;
  using enum ErrorCode;
  for (const ErrorCode code :
       {invalid_argument, exists, denied, corruption, unsupported, io, no_space, would_block, busy,
        closed, unreachable, connection_lost, timeout, stale_epoch, not_leader, untrusted})
    names.append(name(code)).append(" ");
  expect(names ==
         "invalid_argument exists denied corruption unsupported io no_space would_block busy "
         "closed unreachable connection_lost timeout stale_epoch not_leader untrusted ");
}

// public_api.cpp has the calls of Db that 0.1.0 already had; these are the remaining names.
void use_tables(engine::Db& db) {
  static_assert(engine::key_size_max >= 64 << 10 && engine::value_size_max >= 64 << 20 &&
                engine::batch_size_max >= 256 << 20);
  const std::array pieces{SharedBytes("xv").part(1), SharedBytes(nullptr, "w")};
  engine::Batch batch;
  batch.put(0, "k", pieces);
  value_of(batch.check(1));
  std::string encoded;
  batch.encode(encoded, std::array<engine::TableId, 1>{0});
  const engine::Sequence sequence = value_of(db.commit_sync(batch, engine::Durability::memory));
  const engine::Entry entry{
      .key = "k", .sequence = sequence, .kind = engine::EntryKind::put, .value = "vw"};
  expect(!encoded.empty() && entry.sequence > engine::ingested_sequence &&
         entry.kind != engine::EntryKind::remove);
  const auto rows = db.scan(0, {.start = "a", .end = ""},
                            {.snapshot = nullptr, .mode = ReadMode::cached, .fill_cache = false});
  rows->seek(entry.key);
  expect(rows->valid() && rows->value() == entry.value);
  value_of(db.flush_sync());
  const engine::Stats stats = db.stats();
  expect(stats.last_sequence == sequence && stats.table_bytes > 0 &&
         !stats.files_per_level.empty());
  expect(stats.memtable_bytes + stats.commit_groups + stats.log_syncs + stats.log_bytes +
             stats.compactions + stats.compaction_bytes_read + stats.compaction_bytes_written +
             stats.cache_hits + stats.cache_misses + stats.filter_skips + stats.scrubbed_bytes +
             stats.scrub_rounds >
         stats.scrub_damage);
  const engine::VerifyReport verified = value_of(db.verify());
  expect(verified.blocks > 0 && verified.entries > 0);
  [[maybe_unused]] const engine::RangeExport exported{.entries = 0, .bytes = 0, .files = 0};
  [[maybe_unused]] const engine::IngestReport ingested{.entries = 0, .bytes = 0, .files = 0};
  [[maybe_unused]] const engine::ScrubProgress progress{
      .bytes = 0, .round_complete = false, .damage = {}};
}

void use_maintenance(engine::Db& db) {
  engine::Maintenance& maintenance = engine::maintenance(db);
  maintenance.lend_memory(1 << 20);
  value_of(maintenance.resume());
  const std::uint64_t file = maintenance.table_files().at(0);
  const engine::Damage damage = value_of(maintenance.assess(file));
  expect(damage.file == file && damage.table == 0 && !damage.lost);
  const engine::Reclaimed reclaimed = value_of(
      maintenance.reclaim(file, {.garbage_permille = 1000, .garbage_bytes = 1 << 20, .seed = 1}));
  expect(reclaimed.freed_bytes == 0 && reclaimed.sampling_cost < 1 << 30);
  expect(!maintenance.take_scan_cleanup_request());
  value_of(maintenance.quarantine(damage, false));
  value_of(maintenance.renew_logs());
  const engine::Health health = engine::maintenance(std::as_const(db)).health();
  using enum engine::WriteState;
  for (const engine::WriteState other : {disk_full, suspended, failed}) expect(other != accepting);
  expect(health.writes == accepting && !health.cause &&
         health.suspensions + health.reclaimed_bytes == 0);
  expect(health.quarantined_files == 1 && health.damaged.empty());
  [[maybe_unused]] const engine::DamagedFile damaged{.number = file,
                                                     .path = engine::quarantine_directory};
  maintenance.stop_resuming();
  expect(value_of(db.get(0, "k")).value().view() == "vw");
}

void use_engine(FileSystem& files, const std::string& directory) {
  net::ThreadLane commit("commit", net::LaneClass::foreground);
  net::ThreadLane flush("flush", net::lane_class("flush"));
  ForwardingLane compaction;
  expect(net::lane_class("flush") == net::LaneClass::background);
  const engine::TableSpec table{
      .name = "notes",
      .token_order = false,
      .may_drop = [](std::string_view, std::string_view) { return false; },
      .may_forget = [](std::string_view) { return true; }};
  const engine::Options options{.directory = directory,
                                .identity = 1,
                                .tables = {table},
                                .memtable_bytes = 1 << 20,
                                .memtables_max = 4,
                                .block_bytes = 4096,
                                .memory_bytes = 16 << 20,
                                .table_file_bytes = 1 << 20,
                                .wal_segment_bytes = 1 << 20,
                                .manifest_bytes = 1 << 20,
                                .commit_group_bytes = 1 << 20,
                                .filter_bits_per_key = 10,
                                .level0_runs_max = 8,
                                .level0_runs_stop = 24,
                                .level_ratio = 3,
                                .merge_width = 12,
                                .compress = true};
  const engine::Lanes lanes(commit, flush, std::vector<Lane*>{&compaction});
  expect(&lanes.commit == &commit && &lanes.flush == &flush && lanes.compaction.size() == 1);
  const std::unique_ptr<engine::Db> db = value_of(engine::Db::open(options, files, lanes));
  engine::maintenance(*db).manage(
      {.keep_queued_commits = true,
       .may_use_reserve = [](engine::TableId, std::string_view) { return false; }});
  use_tables(*db);
  use_maintenance(*db);
}

void run(const std::string& node, const std::string& security, const std::string& directory) {
  net::PosixFileSystem files;
  use_files(files, directory + "/files");
  use_engine(files, directory + "/db");
  use_sdk(node, {.ca_file = security + "/ca.crt",
                 .cert_file = security + "/clients/admin.crt",
                 .key_file = security + "/clients/admin.key"});
  const std::string token = value_of(files.read_file(security + "/admin.token"));
  use_low_level_clients(
      node, {.ca_file = security + "/ca.crt", .token = token.substr(0, token.find('\n'))});
}

}  // namespace public_api_0_2_0

int main(int argc, char** argv) try {
  public_api_0_2_0::expect(argc == 4);
  public_api_0_2_0::run(argv[1], argv[2], argv[3]);
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "failed: %s\n", error.what());
  return 1;
}
