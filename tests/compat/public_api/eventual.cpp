// Keys, scans, watches and typed values of eventual buckets.
#include "tests/compat/public_api/program.hpp"

#include <ouro/client.hpp>

#include <atomic>
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

namespace public_api {
namespace {

using namespace std::chrono_literals;
using sdk::Operation;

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
  sdk::Scan conflicts = bucket.scan({.consistency = "all", .siblings = true});
  expect(conflicts.next().value().value().siblings == 2);
  expect(bucket.update("k", count, {.content_type = "a/b"}).value().values.at(0).data == "2");
  expect(bucket.update("k", [](auto&) { return sdk::Change::keep(); }).value().exists());
  expect(!bucket.update("k", [](auto&) { return sdk::Change::remove(); }).value().exists());
  using Kind = sdk::Change::Kind;
  expect(sdk::Change("v").kind == Kind::put && sdk::Change("v").data == "v");
  expect(sdk::Change::keep().kind == Kind::keep && sdk::Change::remove().kind == Kind::remove);
  bucket.remove("k", {.durability = "os"}).value();
}

void use_batches_and_scans(const sdk::Bucket& bucket) {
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
  expect(all == "acd" && rest == members.end() && members.missed().empty());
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

void use_renewal(const sdk::Bucket& bucket) {
  bucket.patch("cart", R"({"a":1})").value();
  bucket.patch("cart", R"({"b":2})", {.ttl = 3600s, .keep_ttl = false, .renew = true}).value();
  const sdk::Value value = bucket.get("cart").value().values.at(0);
  expect(value.data == R"({"a":1,"b":2})" && value.expires.has_value());
}

void use_removals(const sdk::Bucket& bucket) {
  bool may_return = true;
  bucket.remove("k", {}, &may_return).value();
  expect(!may_return && !sdk::OperationResult().may_return);
}

}  // namespace

void use_eventual_buckets(const sdk::Client& client) {
  const sdk::Bucket bucket = client.bucket("cpp");
  use_keys(bucket);
  use_batches_and_scans(bucket);
  use_watches(bucket, client.bucket("cpp-strong"));
  use_removals(bucket);
  const auto create = [&](const std::string& type) {
    return client.create_bucket("cpp-" + type, {{"type", type}, {"watch", true}}).value();
  };
  const sdk::Bucket documents = create("document");
  use_documents(documents);
  use_renewal(documents);
  use_counters(create("counter"));
  use_sets(create("set"));
  use_expiry_and_watched_values(create("value"));
  expect(client.create_bucket("cpp-set", {{"type", "counter"}}).error().code == "bucket_exists");
}

// A node warns of a scan of a bucket that has neither keys nor properties, but not of every one.
void use_warnings(sdk::ClientOptions options) {
  std::atomic<int> warnings = 0;
  options.log = [&warnings](sdk::LogLevel level, std::string_view message) {
    if (level == sdk::LogLevel::warning && message.contains("cpp-unused")) ++warnings;
  };
  const sdk::Client client = sdk::Client::open(options).value().with_timeout(120s);
  const auto scan = [&client] { expect(!client.bucket("cpp-unused").scan().next().value()); };
  for (int i = 0; warnings == 0 && i < 100'000; ++i) scan();
  scan();
  expect(warnings == 1);
}

}  // namespace public_api
