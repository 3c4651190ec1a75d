// Transactions, locks, leases and the history of strong buckets.
#include "tests/compat/public_api/program.hpp"

#include <ouro/client.hpp>

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <vector>

namespace public_api {
namespace {

using namespace std::chrono_literals;
using sdk::Compare;
using sdk::Operation;

void use_transactions(const sdk::Bucket& strong) {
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

void use_fields(const sdk::Bucket& strong) {
  strong.patch("fig", R"({"state":"listed"})").value();
  expect(strong.add_to_field("fig", "stock.faro", 3, {}).value() == 3);
  const Compare::Operand listed = std::string("listed");
  const sdk::Transaction sale{.compare = {Compare::field_exists("fig", "sold", false),
                                          Compare::field_value("fig", "state", "==", listed),
                                          Compare::field_number("fig", "stock.faro", ">=", 1)},
                              .then = {Operation::add_to_field("fig", "stock.faro", -1, {}),
                                       Operation::patch("fig", R"({"state":null})")}};
  expect(sale.compare[0].field == "sold" && sale.then[0].field == "stock.faro");
  expect(strong.transact(sale).value().succeeded);
  expect(strong.get("fig").value().values.at(0).data == R"({"stock":{"faro":2}})");
  sdk::Scan scan = strong.scan({.reverse = true});
  expect(scan.next().value().value().key == "fig" && scan.missed().empty());
}

void use_decimals(const sdk::Bucket& strong) {
  expect(strong.add_decimal("price", "0.1").value() == "0.1");
  expect(strong.add_decimal("account", "10.5", "balance", {}).value() == "10.5");
  const sdk::Transaction sale{.compare = {Compare::decimal("price", "==", "0.1"),
                                          Compare::decimal("account", ">=", "0.1", "balance"),
                                          Compare::where("account", R"({"balance":{"lt":11}})")},
                              .then = {Operation::add_decimal("account", "-0.1", "balance", {})}};
  expect(sale.then[0].decimal == "-0.1" && strong.transact(sale).value().succeeded);
  expect(strong.get("account").value().values.at(0).data == R"({"balance":10.4})");
}

sdk::Event next_event(sdk::Watch& watch) { return watch.next(120s).value().value(); }

/// Returns the time of the last change.
sdk::CommitTime use_changes(const sdk::Bucket& strong) {
  using Kind = sdk::Event::Kind;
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

}  // namespace

void use_strong_buckets(const sdk::Client& client) {
  const sdk::Bucket strong = client.bucket("cpp-strong");
  use_transactions(strong);
  use_locks(strong);
  use_failures(strong);
  use_ranges(strong);
  client.close();  // it connects again
  use_leases(strong);
  const sdk::Bucket fields =
      client.create_bucket("cpp-fields", {{"conflict", "strong"}, {"shards", 2}}).value();
  use_fields(fields);
  use_decimals(fields);
  const sdk::BucketProperties properties{
      {"conflict", "strong"}, {"shards", 1}, {"history", 3600}, {"old_values", true}};
  const sdk::Bucket ledger = client.create_bucket("cpp-ledger", properties).value();
  use_history(ledger, use_changes(ledger));
}

}  // namespace public_api
