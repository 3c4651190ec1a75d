// A program written against what Ouro 0.4.0 adds to the installed headers. It must keep compiling,
// linking and passing without edits: a change that breaks it breaks users' programs too.
//
//   public_api_0_4_0 NODE SECURITY_DIR EMPTY_DIR
//
// Designated initializers fix the names and the order of fields.
#include "client/client.hpp"

#include <ouro/client.hpp>
#include <ouro/engine.hpp>

#include <chrono>
#include <cstdio>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace public_api_0_4_0 {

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

void use_queries(const sdk::Bucket& orders) {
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
  use_queries(orders);
  const sdk::IndexStatus status = orders.index("top").value();
  expect(status.ready && status.percent == 100 && status.waiting_for.empty());
  expect(orders.indexes().value().at(0).index.delimiter == "/");
  orders.drop_index("top").value();
  expect(orders.index("top").error().code == "unknown_index");
}

void use_renewal(const sdk::Bucket& bucket) {
  bucket.patch("cart", R"({"a":1})").value();
  bucket.patch("cart", R"({"b":2})", {.ttl = 3600s, .keep_ttl = false, .renew = true}).value();
  const sdk::Value value = bucket.get("cart").value().values.at(0);
  expect(value.data == R"({"a":1,"b":2})" && value.expires.has_value());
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

void use_sets(const sdk::Bucket& sets) {
  sets.add_members("k", {"a"}).value();
  sdk::Members members = sets.members("k");
  expect(members.next().value() == "a" && members.missed().empty());
}

void use_sdk(const std::string& node, const std::string& security) {
  const sdk::ClientOptions options{.nodes = node,
                                   .ca_file = security + "/ca.crt",
                                   .attempt_timeout = 30s,
                                   .token_file = security + "/admin.token",
                                   .region = "",
                                   .max_connections = 2};
  const sdk::Client client = sdk::Client::open(options).value().with_timeout(120s);
  use_indexes(client.bucket("cpp4"));
  use_renewal(client.create_bucket("cpp4-document", {{"type", "document"}}).value());
  use_sets(client.create_bucket("cpp4-set", {{"type", "set"}}).value());
  const sdk::Bucket strong =
      client.create_bucket("cpp4-strong", {{"conflict", "strong"}, {"shards", 2}}).value();
  use_renewal(strong);
  use_fields(strong);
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
  std::future<std::string> from_copy = std::async(std::launch::async, [client, options]() mutable {
    return value_of(client.get("cpp4", "t/1", options)).body;
  });
  const std::string body = value_of(client.get("cpp4", "t/1", options)).body;
  expect(body == R"({"by":"ann","total":1})" && from_copy.get() == body);

  net::HttpClientRequest request;
  request.method = "GET";
  request.host = endpoint.host;
  request.port = endpoint.port;
  request.target = "/livez";
  request.timeout = 30s;
  request.tls.emplace().ca_file = security + "/absent.crt";
  expect(net::is_tls_file_error(net::fetch(request).error()));
}

void use_engine(const std::string& directory) {
  net::PosixFileSystem files;
  net::ThreadLane commit("commit", net::LaneClass::urgent);
  net::ThreadLane flush("flush", net::LaneClass::urgent);
  net::ThreadLane merge("merge", net::LaneClass::urgent);
  net::ThreadLane idle("compact", net::LaneClass::bulk);
  expect(net::lane_class("merge") == net::LaneClass::urgent);
  engine::Options options;
  options.directory = directory;
  options.tables.resize(1);
  options.tables[0].name = "rows";
  const engine::Lanes lanes(commit, flush, std::vector<Lane*>{&merge});
  const engine::MaintenancePolicy policy{.may_use_reserve = {}, .idle_compaction = &idle};
  const std::unique_ptr<engine::Db> db = value_of(engine::Db::open(options, files, lanes));
  engine::maintenance(*db).manage(policy);
  expect(engine::maintenance(*db).renew_logs().has_value());
}

}  // namespace public_api_0_4_0

int main(int argc, char** argv) try {
  public_api_0_4_0::expect(argc == 4);
  public_api_0_4_0::use_sdk(argv[1], argv[2]);
  public_api_0_4_0::use_low_level_clients(argv[1], argv[2]);
  public_api_0_4_0::use_engine(std::string(argv[3]) + "/db");
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "failed: %s\n", error.what());
  return 1;
}
