// A program written against the public headers of Ouro 0.1.0. It must keep compiling, linking and
// passing without edits: a change that breaks it breaks users' programs too.
#include "client/client.hpp"
#include "engine/db.hpp"
#include "kv/coordinator.hpp"
#include "net/posix_file_system.hpp"
#include "net/thread_lane.hpp"
#include "ring/ring.hpp"
#include "runtime/coroutine.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>

#include <array>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace {

using namespace ouro;
using namespace std::chrono_literals;

void expect(bool holds, const std::string& what) {
  if (!holds) throw std::runtime_error(what);
}

template <class T>
T value_of(Result<T> result) {
  if (!result) throw std::runtime_error(to_string(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

// Requests need a running node, so they are only compiled here; tests/client runs them.
template <class Client>
concept SendsRequests = requires(Client client, client::Options options, std::string text) {
  { client.get("bucket", "key", options) } -> std::same_as<Result<client::Answer>>;
  { client.put("bucket", "key", text, options) } -> std::same_as<Result<client::Answer>>;
  { client.remove("bucket", "key", options) } -> std::same_as<Result<client::Answer>>;
  { client.fetch("/v1/ring", 1s) } -> std::same_as<Result<client::Answer>>;
  { client.post("/v1/batch", text, 1s) } -> std::same_as<Result<client::Answer>>;
  { client.send("PUT", "/", text, {{"A", "b"}}, 1s) } -> std::same_as<Result<client::Answer>>;
};
static_assert(SendsRequests<client::Client>);

void use_client() {
  std::vector<client::Endpoint> nodes = value_of(client::parse_endpoints("a,http://b:8080"));
  expect(nodes.at(0).url() == "http://a:7070", "client::Endpoint::url");
  expect(nodes.at(1).host == "b" && nodes.at(1).port == 8080, "client::parse_endpoints");
  const client::Client client(std::move(nodes));

  client::Options options;
  options.w = 2;
  expect(client::key_target("b", "a key", options) == "/v1/kv/b/a%20key?w=2", "client::key_target");
  expect(client::locate_target("b", "k") == "/v1/ring/locate/b/k", "client::locate_target");
  options.r = 1;
  options.consistency = "all";
  options.timeout = 1s;
  options.context = "context";
  options.content_type = "text/plain";
  options.ttl_seconds = 60;

  client::Answer response;
  response.body = response.content_type = response.context = response.etag = "text";
  response.replicas = response.code = response.detail = "text";
  response.retryable = response.indeterminate = false;
  response.status = 204;
  expect(response.ok(), "client::Answer::ok");
}

void write_and_read(engine::Db& db) {
  engine::Batch first;
  first.put(0, "a", "1");
  first.put(0, "b", "2");
  expect(first.count() == 2 && !first.empty() && first.size() >= 4, "engine::Batch");
  const engine::Sequence sequence = value_of(db.commit_sync(first, engine::Durability::disk));
  const std::shared_ptr<const engine::Snapshot> snapshot = db.snapshot();
  expect(snapshot->sequence() == sequence, "engine::Db::snapshot");

  engine::Batch second;
  second.remove(0, "a");
  std::promise<bool> committed;
  std::future<bool> outcome = committed.get_future();
  value_of(db.commit(std::move(second), engine::Durability::os,
                     [done = std::move(committed)](const Result<engine::Sequence>& result) mutable {
                       done.set_value(result.has_value());
                     }));
  expect(outcome.get() && !value_of(db.get(0, "a")).has_value(), "engine::Db::commit");

  std::array<engine::Lookup, 1> lookups{{{0, "a", std::nullopt}}};
  value_of(db.get(lookups, {snapshot.get(), ReadMode::blocking, true}));
  expect(lookups[0].value.value_or(SharedBytes()).view() == "1", "engine::Db::get");

  const std::unique_ptr<engine::Iterator> rows = db.scan(0, engine::Range{"a", "z"});
  std::string found;
  for (rows->seek_to_first(); rows->valid(); rows->next())
    found.append(rows->key()).append(rows->value());
  expect(found == "b2" && rows->status().has_value(), "engine::Db::scan");
}

void maintain(engine::Db& db, const TemporaryDirectory& directory) {
  value_of(db.flush_sync());
  value_of(db.compact_sync());
  value_of(db.checkpoint(directory / "checkpoint"));
  const engine::RangeExport exported = value_of(db.export_range(0, {}, directory / "export"));
  value_of(db.drop_range(0, {}));
  const engine::IngestReport ingested = value_of(db.ingest(1, directory / "export"));
  expect(exported.entries == 1 && ingested.entries == 1, "engine::Db::export_range and ingest");
  const engine::VerifyReport verified = value_of(db.verify());
  expect(verified.files > 0 && verified.damage.empty(), "engine::Db::verify");
  const engine::ScrubProgress scrubbed = db.scrub(1024);
  expect(scrubbed.bytes > 0 && scrubbed.damage.empty(), "engine::Db::scrub");
  const engine::Pressure pressure = db.pressure();
  expect(pressure.permille < 1000, "engine::Db::pressure: " + pressure.reason);
  const engine::Stats stats = db.stats();
  expect(stats.commits >= 2 && stats.flushes > 0 && stats.table_files > 0, "engine::Db::stats");
}

void use_engine() {
  const TemporaryDirectory directory;
  net::PosixFileSystem files;
  net::ThreadLane commit("commit", net::LaneClass::foreground);
  net::ThreadLane background("flush", net::LaneClass::foreground);
  engine::Options options;
  options.directory = directory / "db";
  options.identity = 1;
  options.tables = {{"first", false}, {"second", false}};
  options.memtable_bytes = std::size_t{1} << 20;
  options.memory_bytes = std::size_t{16} << 20;
  const std::unique_ptr<engine::Db> db =
      value_of(engine::Db::open(options, files, engine::Lanes(commit, background, background)));
  write_and_read(*db);
  maintain(*db, directory);
}

void use_ring() {
  const NodeId a{1};
  const NodeId b{2};
  const NodeId c{3};
  const ring::Ring ring(7, {a, b, c, a}, {{a, "x", 1}, {b, "x", 1}, {c, "y", 2}});
  expect(ring.epoch() == 7 && ring.arc_count() == 4, "ring::Ring");
  expect(ring.owners()[2] == c && ring.members()[2].weight == 2, "ring::Ring::members");
  expect(ring.preference_list(0, 2) == std::vector{a, c}, "ring::Ring::preference_list");
  expect(ring.fallbacks(0, 2) == std::vector{b}, "ring::Ring::fallbacks");
  expect(ring.arcs_of(a) == std::vector<ring::Arc>{0, 3}, "ring::Ring::arcs_of");
  expect(ring.arc_of(ring::first_token(2, 4)) == 2, "ring::Ring::arc_of");
  // Stored keys are found by their token, so the hash may never change.
  const ring::Token token = ring::token_of(0x5eed, "carts", ring::placement_part("ann/1", "/"));
  expect(token == 1648781147484242621U, "ring::token_of: " + std::to_string(token));
}

// An implementation outside Ouro: a new pure virtual function would make it abstract.
class OneValueCoordinator final : public kv::Coordinator {
 public:
  Task<kv::Outcome<kv::Found>> get(kv::Get request, kv::Journey* /*journey*/) override {
    kv::Found found;
    found.values = values_;
    found.answered = found.primaries = found.replicas = request.r.value_or(1);
    co_return found;
  }

  Task<kv::Outcome<kv::Written>> put(kv::Put request, kv::Journey* journey) override {
    kv::FoundValue value{request.value, request.content_type, "etag", 0, 0, request.meta};
    values_.push_back(std::move(value));
    if (journey != nullptr) journey->storage = 1ms;
    kv::Written written;
    written.acknowledged = request.w.value_or(1);
    co_return written;
  }

  Task<kv::Outcome<kv::Written>> remove(kv::Remove request, kv::Journey* /*journey*/) override {
    kv::Failure failure{kv::FailureCode::quorum_not_met, request.name.key, true, false, 1, 2};
    co_return failure;
  }

 private:
  std::vector<kv::FoundValue> values_;
};

// Requests are initialised by position, as aggregates: new fields belong at their ends.
Task<bool> call(kv::Coordinator* coordinator) {
  const kv::KeyName name{"bucket", "key"};
  const kv::WriteTerms terms{1, cluster::Durability::disk, false, "request-1"};
  kv::Put put{name, SharedBytes("v"), "text/plain", std::nullopt, 2, Instant{}, terms, 60, "meta"};
  kv::Get get{name, 3, Instant{}, 1};
  kv::Remove remove{name, "context", 2, Instant{}, terms};
  kv::Journey journey;
  const kv::Outcome<kv::Written> written = co_await coordinator->put(std::move(put), &journey);
  const kv::Outcome<kv::Found> found = co_await coordinator->get(std::move(get));
  const kv::Outcome<kv::Written> removed = co_await coordinator->remove(std::move(remove));
  co_return written->acknowledged == 2 && found->answered == 3 &&
      found->values.at(0).meta == "meta" && removed.error().retryable&& removed.error().needed == 2;
}

void use_coordinator() {
  OneValueCoordinator coordinator;
  asio::io_context context;
  bool passed = false;
  asio::co_spawn(context, call(&coordinator),
                 [&passed](const std::exception_ptr& error, bool ok) { passed = !error && ok; });
  context.run();
  expect(passed, "kv::Coordinator");
}

}  // namespace

int main() try {
  use_client();
  use_engine();
  use_ring();
  use_coordinator();
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "failed: %s\n", error.what());
  return 1;
}
