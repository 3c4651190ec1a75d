// A program written against what Ouro 0.3.0 adds to the installed headers. It must keep compiling,
// linking and passing without edits: a change that breaks it breaks users' programs too.
//
//   public_api_0_3_0 NODE SECURITY_DIR EMPTY_DIR
//
// Designated initializers fix the names and the order of fields.
#include "client/client.hpp"

#include <ouro/client.hpp>
#include <ouro/engine.hpp>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace public_api_0_3_0 {

using namespace ouro;
using namespace std::chrono_literals;
using sdk::Compare;
using sdk::Operation;

void expect(bool holds, int line = __builtin_LINE()) {
  if (!holds) throw std::runtime_error("line " + std::to_string(line));
}

template <class T>
T value_of(Result<T> result) {
  if (!result) throw std::runtime_error(to_string(result.error()));
  return std::move(*result);
}

void use_documents(const sdk::Bucket& documents) {
  documents.put("k", R"({"a":1,"b":2})").value();
  const sdk::Written written = documents.patch("k", R"({"a":null})", {.ttl = 0s}).value();
  expect(documents.get("k").value().values.at(0).etag == written.etag);
  const Operation patch = Operation::patch("k", R"({"c":3})", {});
  expect(patch.kind == Operation::Kind::patch);
  const auto results = documents.batch({patch, Operation::get("k")});
  expect(results.at(1).value().values.at(0).data == R"({"b":2,"c":3})");
}

void use_counters(const sdk::Bucket& counters) {
  expect(counters.batch({Operation::add("k", 5, {.ttl = 3600s})}).at(0).has_value());
  expect(counters.add("k", -7).value() == -2);
  expect(counters.put("k", "1").error().code == "wrong_type");
}

void use_sets(const sdk::Bucket& sets) {
  sdk::Watch watch = sets.watch({}).value();
  sets.add_members("k", {"a"}, {.ttl = 3600s}).value();
  expect(watch.next(120s).value().value().member == "a");
  sets.add_members("k", {"b", "c", "d"}).value();
  sets.remove_members("k", {"b"}).value();
  expect(sets.has_member("k", "a", {.consistency = "all"}).value());
  expect(!sets.has_member("k", "b").value());
  sdk::Members members =
      sets.members("k", sdk::MembersOptions{.page_size = 1, .consistency = "all"});
  std::string all = members.next().value().value();
  for (const sdk::Outcome<std::string>& member : members) all += member.value();
  const sdk::Members::Iterator rest = members.begin();
  expect(all == "acd" && rest == members.end());
}

void use_expiry_and_watched_values(const sdk::Bucket& bucket) {
  sdk::Watch watch = bucket.watch({.since = "now", .values = true}).value();
  bucket.put("k", "v", {.ttl = 3600s}).value();
  expect(watch.next(120s).value().value().values.at(0).data == "v");
  watch.close();
  expect(watch.next(120s).error().code == "watch_closed");
  const sdk::Expiry expires = bucket.get("k").value().values.at(0).expires.value();
  bucket.put("k", "w", {.idempotency_key = "", .keep_ttl = true}).value();
  expect(bucket.with_timeout(60s).get("k").value().values.at(0).expires == expires);
}

void use_ranges(const sdk::Bucket& strong) {
  for (const std::string name : {"a", "b", "c"})
    strong.transact({.then = {Operation::append("r/" + name, name, {.ttl = 3600s})}}).value();
  const sdk::KeyRange keys{.prefix = "r/", .start = "r/a", .end = "r/c"};
  const sdk::Transaction reads{
      .then = {Operation::get_range(keys), Operation::get_range_keys(keys)}};
  expect(reads.then[1].range.has_value() && reads.then[1].keys_only);
  const std::vector<sdk::OperationResult> read = strong.transact(reads).value().results;
  expect(read.at(0).count == 2 && read[0].items.at(1).value.data == "b");
  expect(read.at(1).items.at(0).key == "r/a");
  const sdk::Transaction removal{
      .compare = {Compare::range_exists(keys), Compare::range_etag(keys, "==", read[0].etag),
                  Compare::range_count(keys, "<", 3)},
      .then = {Operation::remove_range(keys)}};
  expect(removal.compare[0].range.has_value());
  expect(strong.transact(removal).value().results.at(0).count == 2);
}

void use_leases(const sdk::Bucket& strong) {
  sdk::Lease lease =
      sdk::Lease::grant(strong, sdk::LeaseOptions{.ttl = 600s, .keep_alive = false}).value();
  strong.put("leased", "v", {.lease = lease.id()}).value();
  lease.renew().value();
  expect(lease.held() && !lease.wait_until_lost(0ms));
  lease.revoke().value();
  expect(!lease.held() && !strong.get("leased").value().exists());
}

void use_sdk(const std::string& node, const std::string& security) {
  static_assert(sdk::LogLevel::debug < sdk::LogLevel::info &&
                sdk::LogLevel::info < sdk::LogLevel::warning);
  const auto logged = std::make_shared<std::atomic<int>>(0);
  const sdk::Logger log = [logged](sdk::LogLevel, std::string_view) { ++*logged; };
  const sdk::ClientOptions options{.nodes = node,
                                   .ca_file = security + "/ca.crt",
                                   .attempt_timeout = 30s,
                                   .token_file = security + "/admin.token",
                                   .log = log,
                                   .region = "default"};
  const sdk::Client client = sdk::Client::open(options).value().with_timeout(120s);
  const auto create = [&](const std::string& type) {
    return client.create_bucket("cpp3-" + type, {{"type", type}, {"watch", true}}).value();
  };
  use_documents(create("document"));
  use_counters(create("counter"));
  use_sets(create("set"));
  use_expiry_and_watched_values(create("value"));
  const sdk::BucketProperties properties{{"conflict", "strong"}, {"shards", 2}};
  expect(client.create_bucket("cpp3-set", properties).error().code == "bucket_exists");
  const sdk::Bucket strong = client.create_bucket("cpp3-strong", properties).value();
  use_ranges(strong);
  client.close();
  use_leases(strong);
  expect(*logged > 0);
}

void use_low_level_clients(const std::string& node, const std::string& security) {
  const client::Credentials credentials{.ca_file = security + "/ca.crt",
                                        .cert_file = security + "/clients/admin.crt",
                                        .key_file = security + "/clients/admin.key"};
  const client::Endpoint endpoint =
      value_of(client::parse_endpoints(node, [](std::string_view) { return true; })).at(0);
  client::Client client({endpoint}, credentials);
  client::Options options;
  options.timeout = 30s;
  options.scope = "each";
  expect(value_of(client.get("cpp3-value", "k", options)).body == "w");

  net::HttpClientRequest request;
  request.method = "GET";
  request.host = endpoint.host;
  request.port = endpoint.port;
  request.target = "/livez";
  request.timeout = 30s;
  request.tls.emplace().ca_file = credentials.ca_file;
  request.stall_timeout = 30s;
  request.cancelled = [] { return false; };
  expect(value_of(net::fetch(request)).status == 200);
}

void use_engine(const std::string& directory) {
  std::promise<bool> committed;
  net::PosixFileSystem files;
  net::ThreadLane commit("commit", net::LaneClass::bulk);
  net::ThreadLane flush("flush", net::LaneClass::bulk);
  net::ThreadLane compaction("compact", net::LaneClass::bulk);
  engine::Options options;
  options.directory = directory;
  options.tables.resize(1);
  options.tables[0].name = "rows";
  const engine::Lanes lanes(commit, flush, std::vector<Lane*>{&compaction});
  const std::unique_ptr<engine::Db> db = value_of(engine::Db::open(options, files, lanes));
  engine::Batch batch;
  batch.reserve(16);
  batch.put(0, "k", "v");
  const auto done = [&](const auto& result) { committed.set_value(result.has_value()); };
  std::future<bool> outcome = committed.get_future();
  expect(db->enqueue(std::move(batch), engine::Durability::memory, done).has_value());
  db->start_commits();
  expect(outcome.get());
}

}  // namespace public_api_0_3_0

int main(int argc, char** argv) try {
  public_api_0_3_0::expect(argc == 4);
  public_api_0_3_0::use_sdk(argv[1], argv[2]);
  public_api_0_3_0::use_low_level_clients(argv[1], argv[2]);
  public_api_0_3_0::use_engine(std::string(argv[3]) + "/db");
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "failed: %s\n", error.what());
  return 1;
}
