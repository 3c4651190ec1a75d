#include "tests/api/bench.hpp"

namespace watch_routes_test {

using namespace ouro;
using namespace ouro::api;
using Json = nlohmann::json;

namespace {

kv::Changes changes(std::vector<kv::ChangeEvent> events) {
  kv::Changes changes;
  changes.events = std::move(events);
  return changes;
}

std::string next(Bench& bench, const HttpResponse& response) {
  const auto piece = sim::run(bench.scheduler, bench.life, response.stream->next(), 1min);
  REQUIRE((piece && *piece));
  return std::string((*piece)->view());
}

}  // namespace

TEST_CASE("changes come as events, with a cursor at first and then now and then") {
  Bench bench;
  bench.watcher.told->changes = {
      changes({}), changes({{"ann", true, 2, "tag", "ctx"}, {"\xff", false, 0, "", "ctx"}})};
  const HttpResponse response = bench.ask(HttpMethod::get, "/v1/watch/users?prefix=a&since=0");
  CHECK(response.status == 200);
  CHECK(bench.watcher.asked->bucket == "users");
  CHECK(bench.watcher.asked->prefix == "a");
  CHECK(bench.watcher.asked->since == "0");
  CHECK(next(bench, response) == "id: after1\nevent: cursor\ndata: {\"cursor\":\"after1\"}\n\n");
  CHECK(
      next(bench, response) ==
      "event: put\ndata: {\"key\":\"ann\",\"etag\":\"tag\",\"siblings\":2,\"context\":\"ctx\"}\n\n"
      "event: delete\ndata: {\"key_base64\":\"/w==\",\"context\":\"ctx\"}\n\n");
  bench.scheduler.run_for(2s);
  CHECK(next(bench, response).starts_with("id: after3\nevent: cursor\n"));
  CHECK(next(bench, response) ==
        "id: after4\nevent: cursor\ndata: {\"cursor\":\"after4\"}\n\n: still here\n\n");
  CHECK(bench.watcher.told->deadlines.back() == bench.clock.now() + 15s);
}

TEST_CASE("a watch says when changes were lost and when it has ended") {
  Bench bench;
  bench.watcher.told->changes.resize(2);
  bench.watcher.told->changes[0].resync = true;
  bench.watcher.told->changes[1].ended = "the bucket was dropped";
  const HttpResponse response = bench.ask(HttpMethod::get, "/v1/watch/users");
  CHECK(next(bench, response).starts_with("event: resync\n"));
  CHECK(next(bench, response)
            .starts_with("event: end\ndata: {\"detail\":\"the bucket was dropped\"}"));
  CHECK(next(bench, response).empty());
}

TEST_CASE("a watch that is stopped says its last cursor") {
  Bench bench;
  const HttpResponse response = bench.ask(HttpMethod::get, "/v1/watch/users");
  next(bench, response);
  response.stream->stop(HttpStop::shutdown);
  CHECK(bench.watcher.told->woken);
  CHECK(next(bench, response).starts_with("id: after2\nevent: cursor\n"));
  CHECK(next(bench, response).empty());
}

TEST_CASE("a browser goes on where it was, whatever its address says") {
  Bench bench;
  bench.ask(HttpMethod::get, "/v1/watch/users?since=now", {}, {{"Last-Event-ID", "cursor"}});
  CHECK(bench.watcher.asked->since == "cursor");
}

TEST_CASE("a long poll answers with the next changes, or with none") {
  Bench bench;
  bench.watcher.told->changes = {changes({{"ann", true, 1, "tag", "ctx"}})};
  const Json some = bench.json("/v1/watch/users?feed=longpoll&timeout=100&since=x");
  CHECK(some["events"][0]["event"] == "put");
  CHECK(some["events"][0]["key"] == "ann");
  CHECK(some["cursor"] == "after1");
  CHECK(some["resync"] == false);
  CHECK(bench.watcher.told->deadlines[0] == bench.clock.now() + 100ms);
  CHECK(bench.json("/v1/watch/users?feed=longpoll")["events"].empty());
}

TEST_CASE("an event has one value in its own fields, and siblings in a list") {
  Bench bench;
  const kv::FoundValue text{SharedBytes(std::string("x")), "a/b", "one"};
  const kv::FoundValue binary{SharedBytes(std::string("\xff")), "c/d", "two"};
  kv::ChangeEvent single{"ann", true, 1, "one", ""}, several{"bob", true, 2, "two", ""};
  single.values = {text};
  several.values = {binary, text};
  bench.watcher.told->changes = {changes({single, several})};
  CHECK(bench.json("/v1/watch/users?feed=longpoll&values=1")["events"] == Json::parse(R"([
      {"event":"put","key":"ann","etag":"one","value":"x","content_type":"a/b"},
      {"event":"put","key":"bob","etag":"two","siblings":2,"values":[
          {"etag":"two","value_base64":"/w==","content_type":"c/d"},
          {"etag":"one","value":"x","content_type":"a/b"}]}])"));
  CHECK(bench.watcher.asked->values);
}

TEST_CASE("a watch that cannot be is refused") {
  Bench bench;
  CHECK(bench.json("/v1/watch/users?feed=carrier")["code"] == "bad_parameter");
  CHECK(bench.json("/v1/watch/users?timeout=0")["code"] == "bad_parameter");
  bench.watcher.refusal.emplace();
  bench.watcher.refusal->code = kv::FailureCode::cursor_too_old;
  CHECK(bench.ask(HttpMethod::get, "/v1/watch/users?since=old").status == 410);
}

TEST_CASE("a cursor that cannot be issued fails a long poll and is retried by a stream") {
  Bench bench;
  bench.watcher.told->cursor_failure.emplace().code = kv::FailureCode::quorum_not_met;
  CHECK(bench.ask(HttpMethod::get, "/v1/watch/users?feed=longpoll").status == 503);
  const HttpResponse response = bench.ask(HttpMethod::get, "/v1/watch/users");
  CHECK(next(bench, response) == ": still here\n\n");
  bench.watcher.told->cursor_failure.reset();
  bench.scheduler.run_for(2s);
  CHECK(next(bench, response).starts_with("id: after3\n"));
}

TEST_CASE("a stream that cannot learn of changes ends with its events, a cursor and an error") {
  Bench bench;
  bench.watcher.told->changes = {changes({}), changes({{"ann", true, 1, "tag", "ctx"}})};
  bench.watcher.told->changes[1].failure = {kv::FailureCode::quorum_not_met, "cut off", true};
  const HttpResponse response = bench.ask(HttpMethod::get, "/v1/watch/users");
  next(bench, response);
  const std::string last = next(bench, response);
  const std::string before =
      "event: put\ndata: {\"key\":\"ann\",\"etag\":\"tag\",\"context\":\"ctx\"}\n\n"
      "id: after2\nevent: cursor\ndata: {\"cursor\":\"after2\"}\n\nevent: error\ndata: ";
  REQUIRE(last.starts_with(before));
  CHECK(last.ends_with("}\n\n"));
  const Json problem = Json::parse(last.substr(before.size()));
  CHECK(problem["status"] == 503);
  CHECK(problem["code"] == "quorum_not_met");
  CHECK(problem["retryable"] == true);
  CHECK(next(bench, response).empty());
}

TEST_CASE("a long poll that cannot learn of changes returns what it has, or else fails") {
  Bench bench;
  bench.watcher.told->changes = {changes({{"ann", true, 1, "tag", "ctx"}}), changes({})};
  for (kv::Changes& each : bench.watcher.told->changes)
    each.failure = {kv::FailureCode::quorum_not_met, "cut off", true};
  CHECK(bench.json("/v1/watch/users?feed=longpoll")["events"].size() == 1);
  CHECK(bench.json("/v1/watch/users?feed=longpoll")["code"] == "quorum_not_met");
}

TEST_CASE("only a long poll of less than a second is brief") {
  Bench bench;
  bench.json("/v1/watch/users?feed=longpoll&timeout=999");
  CHECK(bench.watcher.asked->brief);
  bench.json("/v1/watch/users?feed=longpoll&timeout=1000");
  CHECK_FALSE(bench.watcher.asked->brief);
  bench.ask(HttpMethod::get, "/v1/watch/users?timeout=1");
  CHECK_FALSE(bench.watcher.asked->brief);
}

}  // namespace watch_routes_test
