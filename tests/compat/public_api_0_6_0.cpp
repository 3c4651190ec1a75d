// A program written against what Ouro 0.6.0 adds to the installed headers. It must keep compiling,
// linking and passing without edits: a change that breaks it breaks users' programs too.
//
//   public_api_0_6_0 NODE SECURITY_DIR EMPTY_DIR
//
// Designated initializers fix the names and the order of fields.
#include "client/client.hpp"

#include <ouro/client.hpp>
#include <ouro/engine.hpp>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace public_api_0_6_0 {

using namespace ouro;
using namespace std::chrono_literals;
using Kind = sdk::Event::Kind;

void expect(bool holds, int line = __builtin_LINE()) {
  if (!holds) throw std::runtime_error("line " + std::to_string(line));
}

template <class T>
T value_of(Result<T> result) {
  if (!result) throw std::runtime_error(to_string(result.error()));
  return std::move(*result);
}

sdk::Event next_event(sdk::Watch& watch) { return watch.next(120s).value().value(); }

/// Returns the time of the last change.
sdk::CommitTime use_watches(const sdk::Bucket& strong) {
  strong.put("k", "first").value();
  const sdk::WatchOptions options{.since = "0",
                                  .values = true,
                                  .old = true,
                                  .marks = true,
                                  .reconnect = true,
                                  .since_time = {}};
  sdk::Watch watch = strong.watch(options).value();
  expect(next_event(watch).kind == Kind::put);
  expect(next_event(watch).kind == Kind::listed);
  strong.put("k", "second", {.ttl = 3600s}).value();
  sdk::Event change = next_event(watch);
  while (change.kind == Kind::resolved) change = next_event(watch);
  expect(change.old.value().data == "first" && change.cause == "write");
  expect(change.expires.has_value() && !change.txn.empty());
  expect(next_event(watch).kind == Kind::resolved);
  sdk::Watch replay = strong.watch({.since_time = change.time}).value();
  expect(next_event(replay).txn == change.txn);
  return change.time.value();
}

void use_history(const sdk::Bucket& strong, sdk::CommitTime changed) {
  const sdk::History history = strong.history().value();
  const sdk::HistoryExtent& extent = history;
  expect(extent.oldest.value() <= changed && extent.bytes > 0 && !extent.cut_short);
  const sdk::ShardHistory& shard = history.shards.at(0);
  expect(shard.shard == 0 && shard.first <= shard.last && !shard.parent);
  expect(shard.bytes == extent.bytes);
}

void use_sdk(const std::string& node, const std::string& security) {
  const sdk::ClientOptions options{.nodes = node,
                                   .ca_file = security + "/ca.crt",
                                   .attempt_timeout = 30s,
                                   .token_file = security + "/admin.token"};
  const sdk::Client client = sdk::Client::open(options).value().with_timeout(120s);
  const sdk::BucketProperties properties{
      {"conflict", "strong"}, {"shards", 1}, {"history", 3600}, {"old_values", true}};
  const sdk::Bucket strong = client.create_bucket("cpp6-strong", properties).value();
  use_history(strong, use_watches(strong));
}

void use_connections(const std::string& node, const std::string& security) {
  net::HttpClientRequest request;
  request.host = node.substr(0, node.find(':'));
  request.port = static_cast<std::uint16_t>(std::stoi(node.substr(request.host.size() + 1)));
  request.target = "/livez";
  request.tls.emplace().ca_file = security + "/ca.crt";
  net::HttpClient connection;
  request.may_connect = false;
  expect(!connection.is_connected() && !connection.send(request).has_value());
  request.may_connect = true;
  expect(value_of(connection.send(request)).status == 200 && connection.is_connected());
}

void use_pins(const std::string& directory) {
  net::PosixFileSystem original;
  const std::unique_ptr<FileLock> pin = value_of(original.pin_directory(directory));
  net::PosixFileSystem copy = original;
  FileSystem& files = copy;
  expect(pin != nullptr && files.verify_pins().has_value());
  expect(files.create_new(directory + "/once").has_value());
  expect(files.create_new(directory + "/once").error().code == ErrorCode::exists);
}

void use_dictionaries(const std::string& directory) {
  net::PosixFileSystem files;
  net::ThreadLane commit("commit", net::LaneClass::urgent);
  net::ThreadLane flush("flush", net::LaneClass::urgent);
  net::ThreadLane merge("merge", net::LaneClass::urgent);
  engine::Options options;
  options.directory = directory;
  engine::TableSpec& table = options.tables.emplace_back();
  table.name = "rows";
  table.split = [](std::string_view, std::string_view) {
    return std::optional(engine::ValueSplit());
  };
  const engine::Lanes lanes(commit, flush, std::vector<Lane*>{&merge});
  const std::unique_ptr<engine::Db> db = value_of(engine::Db::open(options, files, lanes));
  engine::enable_value_files(*db, 100);
  engine::enable_value_dictionaries(*db);
  const std::string value(1000, '.');
  engine::Batch batch;
  batch.put(0, "key", value);
  expect(db->commit_sync(std::move(batch), engine::Durability::disk).has_value());
  expect(db->flush_sync().has_value() && db->stats().value_files == 1);
  expect(value_of(db->get(0, "key")).value().view() == value);
}

}  // namespace public_api_0_6_0

int main(int argc, char** argv) try {
  public_api_0_6_0::expect(argc == 4);
  public_api_0_6_0::use_sdk(argv[1], argv[2]);
  public_api_0_6_0::use_connections(argv[1], argv[2]);
  public_api_0_6_0::use_pins(argv[3]);
  public_api_0_6_0::use_dictionaries(std::string(argv[3]) + "/db");
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "failed: %s\n", error.what());
  return 1;
}
