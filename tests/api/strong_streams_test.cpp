// Lists, watches and updates by query of a strong bucket, over a service of literals.
#include "kv/model/index/query.hpp"
#include "strong/service.hpp"
#include "tests/api/bench.hpp"
#include "tests/api/refusing_service.hpp"

#include <deque>
#include <memory>
#include <string>
#include <vector>

namespace ouro::api::strong_streams_test {
namespace {

using strong::FailureCode;
using strong::Outcome;
using strong::Target;
using Batches = std::deque<Outcome<std::vector<strong::Change>>>;

class LiteralStrongFeed final : public strong::Feed {
 public:
  explicit LiteralStrongFeed(Batches& batches) : batches_(batches) {}
  Task<Batches::value_type> next(Instant) override {
    if (batches_.empty()) co_return std::vector<strong::Change>();
    Batches::value_type batch = std::move(batches_.front());
    batches_.pop_front();
    co_return batch;
  }
  void wake() override {}
  strong::FeedMarks take_marks() override { return {}; }
  std::string cursor() const override { return "here"; }

 private:
  Batches& batches_;
};

class LiteralService final : public strong::RefusingService {
 public:
  Task<Outcome<strong::Listing>> list(Target, strong::List list) override {
    asked.push_back(std::move(list));
    co_return pages.at(asked.size() - 1);
  }
  Task<Outcome<std::unique_ptr<strong::Feed>>> watch(Target, strong::Watch) override {
    co_return std::unique_ptr<strong::Feed>(std::make_unique<LiteralStrongFeed>(batches));
  }

  Task<Outcome<strong::TxnResult>> execute(Target, strong::Txn txn) override {
    tried += txn.compare.at(0).key;
    co_return outcomes.at(tried.size() - 1);
  }
  Task<Outcome<kv::QueryPage>> query(Target, strong::IndexQuery query) override {
    kv::QueryPage page;
    for (const char key : candidates.at(query.cursor.size())) page.items.push_back({{key}, "", ""});
    if (query.cursor.size() + 1 < candidates.size()) page.cursor = query.cursor + "+";
    co_return page;
  }
  Task<Outcome<strong::Reserved>> reserve(Target, std::string, strong::Reserve request) override {
    reservations.push_back(std::move(request));
    if (reservations.size() > grants.size()) co_return strong::Failure();
    const strong::Reserved reserved{grants[reservations.size() - 1]};
    co_return reserved;
  }

  std::vector<strong::Reserve> reservations;
  std::vector<std::vector<std::uint32_t>> grants;  ///< Further reservations fail.
  std::vector<strong::List> asked;
  std::vector<Outcome<strong::Listing>> pages;
  Batches batches;
  std::vector<std::string> candidates;  ///< The pages of a query, with a letter for each key.
  std::vector<Outcome<strong::TxnResult>> outcomes;
  std::string tried;  ///< The keys of the transactions.
};

strong::TxnResult patched() {
  return {true, {true}, {{}, {.value = {1, SharedBytes(std::string("{}"))}}}};
}

struct StrongBench {
  StrongBench() {
    cluster::ViewParts parts = three_nodes().parts();
    parts.defaults.conflicts = cluster::Conflicts::strong;
    parts.indexes["b"] = {{.name = "i", .fields = {"n"}, .id = 1}};
    bench.metadata.set(cluster::View(std::move(parts)));
  }

  HttpResponse get(std::string_view target, std::string_view accept = "*/*") {
    return bench.ask(handler, HttpMethod::get, target, {}, {{"Accept", accept}});
  }
  HttpResponse update() {
    return bench.ask(handler, HttpMethod::post, "/v1/update/b/i", R"({"patch":{},"limit":2})", {});
  }
  std::string next(const HttpResponse& response) {
    const auto piece = sim::run(bench.scheduler, bench.life, response.stream->next(), 1min);
    REQUIRE((piece && *piece));
    return std::string((*piece)->view());
  }

  Bench bench;
  LiteralService service;
  Handler handler{bench.services({.strong = &service})};
};

const std::string cursor_here = "id: here\nevent: cursor\ndata: {\"cursor\":\"here\"}\n\n";

}  // namespace

TEST_CASE("a strong stream has ids where the feed has cursors, and cursors as heartbeats") {
  StrongBench strong;
  strong.service.batches = {std::vector<strong::Change>{{"a", true, 1}, {"b", false, 0, "next"}}};
  const HttpResponse response = strong.get("/v1/watch/b");
  CHECK(strong.next(response) == cursor_here);
  CHECK(strong.next(response) ==
        "event: put\ndata: {\"key\":\"a\",\"etag\":\"0000000000000001\"}\n\n"
        "id: next\nevent: delete\ndata: {\"key\":\"b\"}\n\n");
  CHECK(strong.next(response) == cursor_here + ": still here\n\n");
}

TEST_CASE("a final failure ends a strong stream, and only a dropped bucket is no error to a poll") {
  for (const FailureCode code : {FailureCode::not_strong, FailureCode::cursor_too_old}) {
    StrongBench strong;
    strong.service.batches.assign(2, strong::Failure{code, "why"});
    const HttpResponse response = strong.get("/v1/watch/b");
    strong.next(response);
    CHECK(strong.next(response) == "event: end\ndata: {\"detail\":\"why\"}\n\n");
    CHECK(strong.next(response).empty());
    const HttpResponse poll = strong.get("/v1/watch/b?feed=longpoll");
    if (code == FailureCode::cursor_too_old)
      CHECK(poll.status == 410);
    else
      CHECK(poll.body.view() ==
            "{\"events\":[],\"resync\":false,\"ended\":\"why\",\"cursor\":\"here\"}\n");
  }
}

TEST_CASE("a strong watch that cannot learn of changes fails with quorum_not_met") {
  StrongBench strong;
  strong.service.batches.assign(2, strong::Failure{FailureCode::no_leader, "why"});
  const HttpResponse response = strong.get("/v1/watch/b");
  strong.next(response);
  const std::string last = strong.next(response);
  CHECK(last.starts_with(cursor_here + "event: error\ndata: {"));
  CHECK(last.contains(R"("code":"quorum_not_met","detail":"why","retryable":true)"));
  CHECK(strong.next(response).empty());
  const HttpResponse poll = strong.get("/v1/watch/b?feed=longpoll");
  CHECK(poll.status == 503);
  CHECK(nlohmann::json::parse(poll.body.view())["code"] == "quorum_not_met");
}

TEST_CASE("an unconfirmed expiry is a retryable 503 that applied nothing") {
  StrongBench strong;
  strong.service.pages = {strong::Failure{FailureCode::expiry_unconfirmed, "why"}};
  const HttpResponse response = strong.get("/v1/kv/b");
  const auto problem = nlohmann::json::parse(response.body.view());
  CHECK((response.status == 503 && problem["code"] == "expiry_unconfirmed"));
  CHECK((problem["retryable"] == true && problem["indeterminate"] == false));
}

TEST_CASE("a streamed list of a strong bucket waits out overload after its first page") {
  StrongBench strong;
  strong.service.pages = {strong::Listing{{{"a"}}, true, "after-a"},
                          strong::Failure{FailureCode::overloaded, "busy"},
                          strong::Listing{{{"b"}}, true, "after-b"}};
  const HttpResponse response = strong.get("/v1/kv/b?limit=2", "application/x-ndjson");
  CHECK(strong.next(response).starts_with(R"({"key":"a")"));
  const std::string rest = strong.next(response);
  CHECK(rest.starts_with(R"({"key":"b")"));
  CHECK(rest.ends_with("\n{\"more\":true,\"cursor\":\"after-b\"}\n"));
  CHECK(strong.next(response).empty());
  CHECK(strong.service.asked.back().cursor == "after-a");
  CHECK(strong.service.asked.back().limit == 1);
}

TEST_CASE("an update skips keys that no longer match, and changes none twice") {
  StrongBench strong;
  strong.service.candidates = {"ab", "", "bcd"};
  strong.service.outcomes = {strong::TxnResult{false}, patched(), patched()};
  const HttpResponse response = strong.update();
  CHECK(strong.service.tried == "abc");
  CHECK(response.body.view().starts_with(R"({"items":[{"key":"b",)"));
  CHECK(response.body.view().ends_with("\"unknown\":[],\"more\":true}\n"));
}

TEST_CASE("an update tries reserved keys last, and reports more unless it has tried them") {
  StrongBench strong;
  strong.service.candidates = {"abc"};
  strong.service.grants = {{1, 2}, {2}};
  const strong::TxnResult lost{false};
  strong.service.outcomes = {patched(), patched(), patched(), lost, lost};
  CHECK(strong.update().body.view().ends_with("\"more\":true}\n"));
  CHECK(strong.service.tried == "bc");
  CHECK(strong.update().body.view().ends_with("\"more\":false}\n"));
  CHECK(strong.service.tried == "bccab");
}

TEST_CASE("an update that fails releases its reservations") {
  StrongBench strong;
  strong.service.candidates = {"abc"};
  strong.service.grants = {{0, 2}};
  strong.service.outcomes = {strong::Failure{FailureCode::unique_violation, "why"}};
  CHECK(strong.update().status == 409);
  const std::vector<std::uint64_t>& proposed = strong.service.reservations.at(0).candidates;
  CHECK(strong.service.reservations.at(1).released == std::vector{proposed.at(0), proposed.at(2)});
}

TEST_CASE("an update ends at a failure, which is its response only if it has changed nothing") {
  StrongBench strong;
  strong.service.candidates = {"abc"};
  const strong::Failure refused{FailureCode::no_leader, "why"};
  strong.service.outcomes = {refused, patched(), refused,
                             strong::Failure{FailureCode::timeout, "why", true}};
  CHECK(strong.update().status == 503);
  CHECK(strong.update().body.view() ==
        R"({"items":[{"key":"a","etag":"0000000000000001","document":{}}],"unknown":[],)"
        R"("more":true,"stopped":{"status":503,"code":"no_leader","detail":"why"}})"
        "\n");
  CHECK(strong.update().body.view() == "{\"items\":[],\"unknown\":[\"a\"],\"more\":true}\n");
  CHECK(strong.service.tried == "aaba");
}

}  // namespace ouro::api::strong_streams_test
