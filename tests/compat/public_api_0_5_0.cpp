// A program written against what Ouro 0.5.0 adds to the installed headers. It must keep compiling,
// linking and passing without edits: a change that breaks it breaks users' programs too.
//
//   public_api_0_5_0 NODE SECURITY_DIR EMPTY_DIR
//
// Designated initializers fix the names and the order of fields.
#include <ouro/client.hpp>
#include <ouro/engine.hpp>

#include <chrono>
#include <cstdio>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace public_api_0_5_0 {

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

void use_aggregates(const sdk::Bucket& orders) {
  orders.put("1", R"({"by":"ann","total":0.1})").value();
  orders.put("2", R"({"by":"bob","total":0.2})").value();
  const sdk::AggregateOptions wanted{
      .sum = "total", .min = "total", .max = "total", .group_by = "by"};
  const sdk::Aggregate all = orders.aggregate({}, wanted).value();
  const sdk::Totals& totals = all;
  expect(totals.count == 2 && totals.sum == "0.3" && totals.min == "0.1" && totals.max == "0.2");
  const sdk::Group& last = all.groups.at(1);
  expect(last.value == R"("bob")" && last.sum == "0.2" && all.missed.empty());
}

void use_removals(const sdk::Bucket& orders) {
  bool may_return = true;
  orders.remove("1", {}, &may_return).value();
  expect(!may_return && !sdk::OperationResult().may_return);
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

sdk::IndexStatus build(const sdk::Bucket& bucket, const sdk::Index& index) {
  sdk::IndexStatus status = bucket.create_index(index).value();
  while (!status.ready && !status.failed) status = bucket.index(index.name).value();
  return status;
}

void use_unique_indexes(const sdk::Bucket& strong) {
  strong.put("u/1", R"({"name":"Ann","state":"new"})").value();
  strong.put("u/2", R"({"name":"Bob","state":"new"})").value();
  const sdk::IndexStatus names = build(strong, {.name = "names",
                                                .fields = {"name"},
                                                .delimiter = "",
                                                .ignore_case = {"name"},
                                                .unique = true,
                                                .prefix = "u/"});
  expect(names.ready && names.index.unique && names.index.prefix == "u/" && !names.oversized);
  expect(strong.put("u/3", R"({"name":"ANN"})").error().code == "unique_violation");
  expect(strong.count({.index = "names", .prefix = "u/", .snapshot = true}).value() == 2);
  const sdk::IndexStatus states =
      build(strong, {.name = "states", .fields = {"state"}, .unique = true});
  expect(states.failed && states.duplicates.size() == 2);
}

void use_updates(const sdk::Bucket& strong) {
  const sdk::Selection last{
      .index = "names", .where = R"({"state":"new"})", .prefix = "u/", .reverse = true, .limit = 1};
  const sdk::Updated updated = strong.update_where(last, R"({"state":"done"})").value();
  expect(updated.items.at(0).key == "u/2" && updated.more);
  expect(updated.unknown.empty() && !updated.stopped);
  expect(strong.remove_where(last).value().items.at(0).key == "u/1");
}

void use_sdk(const std::string& node, const std::string& security) {
  const sdk::ClientOptions options{.nodes = node,
                                   .ca_file = security + "/ca.crt",
                                   .attempt_timeout = 30s,
                                   .token_file = security + "/admin.token",
                                   .max_connections = 2,
                                   .routing = true};
  const sdk::Client client = sdk::Client::open(options).value().with_timeout(120s);
  use_aggregates(client.bucket("cpp5"));
  use_removals(client.bucket("cpp5"));
  const sdk::Bucket strong =
      client
          .create_bucket("cpp5-strong", {{"conflict", "strong"}, {"shards", 2}, {"shard_mib", 64}})
          .value();
  use_decimals(strong);
  use_unique_indexes(strong);
  use_updates(strong);
}

void use_value_files(const std::string& directory) {
  net::PosixFileSystem files;
  net::ThreadLane commit("commit", net::LaneClass::urgent);
  net::ThreadLane flush("flush", net::LaneClass::urgent);
  net::ThreadLane merge("merge", net::LaneClass::urgent);
  engine::Options options;
  options.directory = directory;
  engine::TableSpec& table = options.tables.emplace_back();
  table.name = "rows";
  table.shrink = [](std::string_view, std::string_view) { return std::optional<std::string>(); };
  table.split = [](std::string_view, std::string_view) {
    return std::optional(engine::ValueSplit{.summary = "#", .prefix_size = 4});
  };
  const engine::Lanes lanes(commit, flush, std::vector<Lane*>{&merge});
  const std::unique_ptr<engine::Db> db = value_of(engine::Db::open(options, files, lanes));
  engine::enable_value_files(*db, 100);
  const std::string value = "head" + std::string(1000, '.') + "tail";
  engine::Batch batch;
  batch.put(0, "key", value);
  expect(db->commit_sync(std::move(batch), engine::Durability::disk).has_value());
  expect(db->flush_sync().has_value());
  const auto stats = db->stats();
  expect(stats.value_files == 1 && stats.value_bytes > 0 && stats.value_garbage_bytes == 0);

  const auto read = [&db](ByteSlice body) {
    return std::string(value_of(db->get(0, "key", {.body = body, .bytes_max = 0})).value().view());
  };
  expect(read({}) == value && read(no_bytes) == "#head");
  expect(read({.offset = 0, .size = 4, .from_end = true}) == "#headtail");
}

}  // namespace public_api_0_5_0

int main(int argc, char** argv) try {
  public_api_0_5_0::expect(argc == 4);
  public_api_0_5_0::use_sdk(argv[1], argv[2]);
  public_api_0_5_0::use_value_files(std::string(argv[3]) + "/db");
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "failed: %s\n", error.what());
  return 1;
}
