#include "api/http/read_only.hpp"

#include "runtime/coroutine.hpp"
#include "sim/run.hpp"
#include "sim/scheduler.hpp"
#include "tests/support/catch.hpp"

#include <atomic>
#include <string>

namespace read_only_test {

using namespace ouro;

namespace {

/// Lets everybody in.
class Open final : public HttpHandler {
 public:
  Admission admit(const HttpHead&) override { return {}; }
  Task<HttpResponse> answer(HttpRequest&) override { co_return HttpResponse(); }
  HttpResponse refuse(unsigned status, std::string_view code, std::string_view) override {
    HttpResponse response;
    response.status = status;
    response.set("Code", std::string(code));
    return response;
  }
};

unsigned refusal(HttpMethod method, std::string_view target, bool read_only = true) {
  Open inner;
  const std::atomic<bool> closed = read_only;
  api::ReadOnly door(inner, closed);
  HttpHead head;
  head.method = method;
  head.target = target;
  return door.admit(head).refusal.status;
}

}  // namespace

TEST_CASE("a node that is read-only takes no change, whatever the path") {
  for (const std::string_view target : {"/v1/kv/b/k", "/v1/cluster/stage", "/v1/cluster/commit",
                                        "/v1/hints/pause", "/ui", "/v1/cluster/plan/x"}) {
    CAPTURE(std::string(target));
    CHECK(refusal(HttpMethod::get, target) == 0);
    CHECK(refusal(HttpMethod::head, target) == 0);
    for (const HttpMethod method :
         {HttpMethod::put, HttpMethod::post, HttpMethod::del, HttpMethod::patch, HttpMethod::other})
      CHECK(refusal(method, target) == 403);
  }
}

TEST_CASE("a read-only node serves only the DynamoDB operations that read") {
  Open inner;
  const std::atomic<bool> closed = true;
  api::ReadOnly node(inner, closed);
  const auto is_denied = [&node](const std::string& operation) {
    const std::string name = "DynamoDB_20120810." + operation;
    HttpHead head;
    head.method = HttpMethod::post;
    head.target = "/";
    head.fields.emplace_back("X-Amz-Target", name);
    return node.admit(head).refusal.body.view().find("AccessDenied") != std::string_view::npos;
  };
  for (const char* const name : {"GetItem", "Query", "TransactGetItems", "DescribeTable"})
    CHECK_FALSE(is_denied(name));
  for (const char* const name :
       {"PutItem", "BatchWriteItem", "TransactWriteItems", "DeleteTable", ""})
    CHECK(is_denied(name));
}

TEST_CASE("questions with a body are answered by a node that is read-only") {
  CHECK(refusal(HttpMethod::post, "/v1/cluster/plan") == 0);
  CHECK(refusal(HttpMethod::post, "/v1/ring/what-if?x=1") == 0);
  CHECK(refusal(HttpMethod::post, "/v1/query/b") == 0);
  CHECK(refusal(HttpMethod::post, "/v1/query/b/index") == 0);
  CHECK(refusal(HttpMethod::post, "/v1/update/b/index") == 403);
  CHECK(refusal(HttpMethod::post, "/v1/backup/scan?limit=1") == 0);
  CHECK(refusal(HttpMethod::post, "/v1/backup/check") == 0);
  CHECK(refusal(HttpMethod::post, "/v1/backup/records/b") == 403);
  CHECK(refusal(HttpMethod::del, "/v1/cluster/plan") == 403);
}

TEST_CASE("answers of a node that is read-only say so") {
  Open inner;
  std::atomic<bool> closed = true;
  api::ReadOnly door(inner, closed);
  sim::Scheduler scheduler(1);
  HttpRequest request;
  const auto answer = [&] {
    return sim::run(scheduler, scheduler.new_life(), door.answer(request), std::chrono::hours(1));
  };
  const auto response = answer();
  REQUIRE(response.has_value());
  CHECK(response->fields.find("Ouro-Access") == "read");
  closed = false;  // while it runs
  CHECK(answer()->fields.empty());
}

TEST_CASE("a door that stands open lets changes through") {
  CHECK(refusal(HttpMethod::put, "/v1/kv/b/k", false) == 0);
}

}  // namespace read_only_test
