// Indexes, queries, aggregates and updates by query.
#include "tests/compat/public_api/program.hpp"

#include <ouro/client.hpp>

#include <string>
#include <vector>

namespace public_api {
namespace {

void use_pages(const sdk::Bucket& orders) {
  sdk::QueryOptions options{.index = "top",
                            .where = R"({"by":"ann"})",
                            .prefix = "t/",
                            .reverse = false,
                            .fields = std::vector<std::string>{"total"},
                            .limit = 1,
                            .page_size = 1,
                            .cursor = "",
                            .consistency = "all"};
  sdk::Query first = orders.query(options);
  const sdk::Match match = first.next().value().value();
  expect(match.key == "t/3" && match.document == R"({"total":3})" && match.siblings == 1);
  expect(match.etag == orders.get("t/3").value().values.at(0).etag);
  const sdk::Query::Iterator after_limit = first.begin();
  expect(after_limit == first.end() && first.missed().empty());

  options.cursor = first.cursor();
  options.limit.reset();
  std::string rest;
  for (const sdk::Outcome<sdk::Match>& each : orders.query(options)) rest += each.value().key;
  expect(rest == "t/2t/1");
  std::string missed;
  expect(orders.count({.index = "top", .prefix = "t/"}, &missed).value() == 3 && missed.empty());
  expect(orders.count({.where = R"({"total":{"gt":1}})"}).value() == 2);
}

void use_indexes(const sdk::Bucket& orders) {
  for (const std::string total : {"1", "2", "3"})
    orders.put("t/" + total, R"({"by":"ann","total":)" + total + "}").value();
  const sdk::Index index{.name = "top", .fields = {"by", "-total"}, .delimiter = "/"};
  expect(orders.create_index(index).value().index.fields == index.fields);
  use_pages(orders);
  const sdk::IndexStatus status = orders.index("top").value();
  expect(status.ready && status.percent == 100 && status.waiting_for.empty());
  expect(orders.indexes().value().at(0).index.delimiter == "/");
  orders.drop_index("top").value();
  expect(orders.index("top").error().code == "unknown_index");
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

}  // namespace

void use_queries(const sdk::Client& client) {
  use_indexes(client.bucket("cpp-orders"));
  use_aggregates(client.bucket("cpp-totals"));
  const sdk::BucketProperties properties{{"conflict", "strong"}, {"shards", 2}, {"shard_mib", 64}};
  const sdk::Bucket users = client.create_bucket("cpp-users", properties).value();
  use_unique_indexes(users);
  use_updates(users);
}

}  // namespace public_api
