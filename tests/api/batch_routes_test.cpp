#include "api/keys/from_json.hpp"
#include "tests/api/bench.hpp"

namespace batch_routes_test {

using namespace ouro;
using namespace ouro::api;
using Json = nlohmann::json;

namespace {

kv::FoundValue value(std::string bytes) {
  return {SharedBytes(std::move(bytes)), "text/plain", "tag", 1'000'000, 0, {}};
}

kv::Found found(std::vector<kv::FoundValue> values) {
  kv::Found found;
  found.context = "ctx";
  found.values = std::move(values);
  return found;
}

/// The result of a batch of one.
Json result(Bench& bench, const std::string& operation) {
  return bench.post("/v1/batch", "{\"ops\":[" + operation + "]}")["results"][0];
}

}  // namespace

TEST_CASE("an operation of a batch is read as the request that it stands for") {
  Bench bench;
  bench.post("/v1/batch", R"({"ops":[
    {"op":"put","bucket":"b","key":"k/ü","value":"text","content_type":"a/b","context":"seen","w":2},
    {"op":"get","bucket":"b","key_base64":"/w==","r":"1"},
    {"op":"delete","bucket":"b","key":"?&"}]})");
  REQUIRE(bench.coordinator.had_put.has_value());
  const kv::Put& put = *bench.coordinator.had_put;
  CHECK(put.name.bucket == "b");
  CHECK(put.name.key == "k/ü");
  CHECK(put.value.view() == "text");
  CHECK(put.content_type == "a/b");
  CHECK(put.context == "seen");
  CHECK(put.w == 2u);
  CHECK(bench.coordinator.got->name.key == "\xff");
  CHECK(bench.coordinator.got->r == 1u);
  CHECK(bench.coordinator.removed->name.key == "?&");
}

TEST_CASE("the operations of a retried batch are retries, and may be too old", "[sessions]") {
  Bench bench;
  kv::Failure failure;
  failure.code = kv::FailureCode::attempt_too_old;
  failure.birth = 1'700'000'000'000'001;
  bench.coordinator.written = failure;
  const HttpResponse response = bench.ask(
      HttpMethod::post, "/v1/batch",
      R"({"ops":[{"op":"put","bucket":"b","key":"k","value":"v","idempotency_key":"once"}]})",
      {{"Content-Type", "application/json"}, {"Ouro-Retry", "1"}});
  CHECK(bench.coordinator.had_put.value().terms.attempt == kv::Attempt::retry);
  CHECK_FALSE(response.fields.find("Ouro-Time").empty());
  const Json rejected = Json::parse(response.body.view())["results"][0];
  CHECK(rejected["code"] == "attempt_too_old");
  CHECK(rejected["birth"] == failure.birth);
}

TEST_CASE("a result says what a single answer would have said") {
  Bench bench;
  const std::string get = R"({"op":"get","bucket":"b","key":"k"})";
  bench.coordinator.found = found({value("\xff")});
  const Json bytes = result(bench, get);
  CHECK(bytes["status"] == 200);
  CHECK(bytes["value_base64"] == "/w==");
  CHECK(bytes["content_type"] == "text/plain");
  CHECK(bytes["etag"] == "tag");
  CHECK(bytes["context"] == "ctx");
  bench.coordinator.found = found({value("one"), value("two")});
  const Json siblings = result(bench, get);
  CHECK(siblings["status"] == 300);
  CHECK(siblings["values"][1]["value"] == "two");
  bench.coordinator.found = found({});
  const Json nothing = result(bench, get);
  CHECK(nothing["status"] == 404);
  CHECK(nothing["code"] == "not_found");
  CHECK(nothing["context"] == "ctx");

  kv::Failure failure;
  failure.code = kv::FailureCode::timeout;
  failure.indeterminate = true;
  bench.coordinator.written = failure;
  const Json late = result(bench, R"({"op":"put","bucket":"b","key":"k","value":"v"})");
  CHECK(late["status"] == 504);
  CHECK(late["code"] == "timeout");
  CHECK(late["indeterminate"] == true);
}

TEST_CASE("what is wrong with one operation is told in its place, and the others are carried out") {
  Bench bench;
  const Json results = bench.post("/v1/batch", R"({"ops":[7,{"op":"fetch","bucket":"b","key":"k"},
    {"op":"get","bucket":"no such/name","key":"k"},{"op":"get","bucket":"b"},
    {"op":"put","bucket":"b","key":"k","value":"v"},
    {"op":"put","bucket":"b","key":"k","value_base64":"!"},
    {"op":"put","bucket":"b","key":"k","colour":"red"},
    {"op":"get","bucket":"b","key":"k","r":9}]})")["results"];
  const std::vector<std::string> codes{
      "bad_operation", "bad_operation", "bad_bucket",   "key_missing", "",
      "bad_operation", "bad_parameter", "bad_parameter"};
  REQUIRE(results.size() == codes.size());
  for (std::size_t i = 0; i < codes.size(); ++i) {
    CAPTURE(i);
    CHECK(results[i].value("code", "") == codes[i]);
    CHECK(results[i]["status"] == (codes[i].empty() ? 201 : 400));
  }
  CHECK(bench.coordinator.had_put->value.view() == "v");
}

TEST_CASE("a batch answers no more than a few MiB, and says which keys to ask for again") {
  Bench bench;
  bench.coordinator.found = found({value(std::string(batch_answers_max / 2, 'x'))});
  std::string operations;
  for (const char* const key : {"1", "2", "3", "4"})
    operations += std::string(R"({"op":"get","bucket":"b","key":")") + key + "\"},";
  operations += R"({"op":"put","bucket":"b","key":"5","value":"v"})";
  const Json results = bench.post("/v1/batch", "{\"ops\":[" + operations + "]}")["results"];
  for (const std::size_t at : {0u, 1u}) CHECK(results[at]["status"] == 200);
  for (const std::size_t at : {2u, 3u}) {
    CHECK(results[at]["status"] == 503);
    CHECK(results[at]["code"] == "batch_full");
    CHECK(results[at]["retryable"] == true);
  }
  CHECK(results[4]["status"] == 201);
  CHECK(bench.coordinator.got->name.key == "3");  // what comes behind is not even read
}

namespace {

/// The last first: whoever needs an order must not leave it to the batcher.
class Backwards final : public kv::Batcher {
 public:
  Task<kv::Outcome<void>> run(std::vector<Task<void>> operations) override {
    for (; !operations.empty(); operations.pop_back()) co_await std::move(operations.back());
    co_return kv::Outcome<void>();
  }
};

}  // namespace

TEST_CASE("operations of one key are carried out in their order") {
  Bench bench;
  Backwards backwards;
  Handler handler{bench.services({.batcher = &backwards})};
  HttpRequest request;
  request.head.method = HttpMethod::post;
  request.head.target = "/v1/batch";
  request.body = SharedBytes(std::string(
      R"({"ops":[{"op":"put","bucket":"b","key":"k","value":"first"},
                 {"op":"put","bucket":"b","key_base64":"aw==","value":"last","w":1}]})"));
  request.received = bench.clock.now();
  REQUIRE(sim::run(bench.scheduler, bench.life, handler.answer(request), 1min).has_value());
  CHECK(bench.coordinator.had_put->value.view() == "last");
}

TEST_CASE("a batch that is none, too large or refused is answered as a whole") {
  Bench bench;
  for (const char* const body : {"", "[]", "{", "{}", R"({"ops":7})"})
    CHECK(bench.ask(HttpMethod::post, "/v1/batch", body).status == 400);
  std::string many = R"({"ops":[0)";
  for (int i = 0; i < 1000; ++i) many += ",0";
  CHECK(bench.ask(HttpMethod::post, "/v1/batch", many + "]}").status == 413);
  const std::string half(kv::batch_size_max / 2 + 1, 'x');
  const std::string put = R"({"op":"put","bucket":"b","key":"k","value":")" + half + "\"}";
  CHECK(bench.ask(HttpMethod::post, "/v1/batch", "{\"ops\":[" + put + "," + put + "]}").status ==
        413);
  CHECK_FALSE(bench.coordinator.had_put.has_value());
  bench.batcher.refusal.emplace();
  bench.batcher.refusal->code = kv::FailureCode::overloaded;
  CHECK(bench.ask(HttpMethod::post, "/v1/batch", R"({"ops":[]})").status == 503);
}

namespace {

class LiteralTogether final : public kv::Together {
 public:
  Task<kv::Outcome<kv::Written>> put_record(kv::Put /*request*/) override {
    co_return kv::Failure();
  }
  Task<kv::ManyWritten> write_together(std::vector<kv::Write> writes, Instant,
                                       TraceContext) override {
    kv::ManyWritten outcomes;
    for (const kv::Write& write : writes) {
      const std::string key = std::visit([](const auto& each) { return each.name.key; }, write);
      asked.push_back(key);
      kv::Written written;
      written.etag = "of " + key;
      outcomes.emplace_back(std::move(written));
    }
    co_return outcomes;
  }

  std::vector<std::string> asked;
};

constexpr std::string_view some_together = R"({"ops":[
  {"op":"put","bucket":"b","key":"one","value":"1"},
  {"op":"put","bucket":"b","key":"twice","value":"1"},
  {"op":"put","bucket":"b","key":"keyed","value":"1","idempotency_key":"i"},
  {"op":"put","bucket":"b","key":"twice","value":"2"},
  {"op":"put","bucket":"b","key":"terms","value":"1","w":1},
  {"op":"put","bucket":"b","key":"wrong","value":"1","ttl":"x"},
  {"op":"delete","bucket":"b","key":"gone"}]})";

Json ask_together(Bench& bench, LiteralTogether& together, unsigned status = 200) {
  Handler handler{bench.services({.together = &together})};
  HttpRequest request;
  request.head.method = HttpMethod::post;
  request.head.target = "/v1/batch";
  request.body = SharedBytes(std::string(some_together));
  request.received = bench.clock.now();
  const auto response = sim::run(bench.scheduler, bench.life, handler.answer(request), 1min);
  REQUIRE(response.has_value());
  CHECK(response->status == status);
  return Json::parse(response->body.view())["results"];
}

}  // namespace

TEST_CASE("plain writes of different keys go together, all else by itself") {
  Bench bench;
  LiteralTogether together;
  bench.coordinator.written = kv::Written();
  bench.coordinator.written->etag = "by itself";
  const Json results = ask_together(bench, together);
  CHECK(together.asked == std::vector<std::string>{"gone", "keyed", "one"});
  const auto etag = [&](std::size_t at) { return results.at(at).value("etag", ""); };
  CHECK(etag(0) == "of one");
  CHECK(etag(2) == "of keyed");
  for (const std::size_t at : {1u, 3u, 4u}) CHECK(etag(at) == "by itself");
  CHECK(results[5]["code"] == "bad_ttl");
  CHECK(results[6]["status"] == 404);
}

TEST_CASE("a batch that cannot begin carries out none of its writes") {
  Bench bench;
  LiteralTogether together;
  bench.batcher.refusal.emplace();
  bench.batcher.refusal->code = kv::FailureCode::overloaded;
  ask_together(bench, together, 503);
  CHECK(together.asked.empty());
}

}  // namespace batch_routes_test
