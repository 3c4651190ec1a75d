// The C++ client against a real cluster. cpp_client_test.py starts the cluster and a fault proxy,
// and names them in the environment; client_fixture.py and fault_proxy.py describe them.
#include "client/sdk/node_pool.hpp"
#include "tests/integration/sdk_fixture.hpp"
#include "tests/support/catch.hpp"

#include <ouro/client.hpp>

#include <future>
#include <set>

namespace ouro::sdk::sdk_cases {

using namespace std::chrono_literals;
using namespace sdk_fixture;

std::string value_of(const Bucket& bucket, const std::string& key) {
  const Entry entry = bucket.get(key).value();
  return entry.values.size() == 1 ? entry.values[0].data
                                  : std::to_string(entry.values.size()) + " values";
}

Change increment(const Entry& entry) {
  return std::to_string(entry.exists() ? std::stoi(entry.values[0].data) + 1 : 1);
}

TEST_CASE("failover reaches every node, round after round, past one that is excluded") {
  NodePool pool(*client::parse_endpoints("a,b,c"));
  std::string order;
  for (int i = 0; i < 6; ++i) {
    const client::Endpoint node = pool.pick({"http://a:7070"}).value();
    order += node.host;
    pool.report_failure(node);
  }
  CHECK(order == "bcbcbc");
}

TEST_CASE("a retry reaches each node of its region although other calls keep one in use") {
  NodePool pool(*client::parse_endpoints("a,x,b,c"));
  const auto retries = [&pool] {
    std::multiset<std::string> failed_on;
    std::string order;
    for (int i = 0; i < 6; ++i) {
      const client::Endpoint node = pool.pick({}, failed_on).value();
      order += node.host;
      failed_on.insert(node.url());
    }
    return order;
  };
  CHECK(retries() == "axbcax");
  pool.prefer(*client::parse_endpoints("a,b,c"));
  CHECK(retries() == "abcabc");
}

TEST_CASE("requests leave the preferred nodes only after all of them have failed in a row") {
  NodePool pool(*client::parse_endpoints("x,a,y,b"));
  const std::vector<client::Endpoint> near = *client::parse_endpoints("a,b");
  pool.prefer(near);
  std::string order;
  const auto fail = [&] {
    order += pool.nodes().front().host;
    pool.report_failure(pool.nodes().front());
  };
  for (int i = 0; i < 3; ++i) {
    fail();
    pool.report_success();
  }
  CHECK(order == "aba");
  for (int i = 0; i < 3; ++i) fail();
  CHECK(order == "ababax");
  pool.prefer(near);
  CHECK(pool.nodes().front().host == "b");
  CHECK_FALSE(Client::open({.discover = false, .region = "eu"}).has_value());
}

TEST_CASE("discovery skips downgrades and foreign loopback addresses, and forgets old members") {
  const std::vector<client::Endpoint> seeds = *client::parse_endpoints("https://db1");
  NodePool pool(seeds);
  pool.set_members(seeds[0], *client::parse_endpoints("http://db3,https://127.0.0.1,https://db2"));
  CHECK((pool.nodes().size() == 2 && pool.nodes()[1].host == "db2"));
  pool.set_members(seeds[0], {});
  CHECK((pool.nodes().size() == 1 && pool.nodes()[0].host == "db1"));
  const Client remote = Client::open({.nodes = "db1", .token = "secret"}).value();
  CHECK(remote.nodes() == std::vector<std::string>{"https://db1:7070"});
}

TEST_CASE("any bytes are a key and a value, in both kinds of bucket") {
  const std::string key("../a//b c+%&?#\0\xff", 16), data("\0\xfe\r\n", 4);
  for (const char* const bucket_name : {"eventual", "strong", ".."}) {
    CAPTURE(bucket_name);
    const Bucket bucket = direct(bucket_name);
    const Written written =
        bucket
            .put(key, data,
                 {.content_type = "a/b", .meta = {{"by", "zoë"}, {"é", "東"}}, .ttl = 1h})
            .value();
    const Value value = bucket.get(key).value().values.at(0);
    CHECK((value.data == data && value.content_type == "a/b" && value.etag == written.etag));
    CHECK(value.meta == Metadata{{"by", "zoë"}, {"é", "東"}});
    CHECK(bucket.scan({.prefix = "../"}).next().value().value().key == key);
    bucket.remove(key).value();
    bucket.remove(key).value();
    CHECK(!bucket.get(key).value().exists());
  }
}

TEST_CASE("bad input fails at once, and nothing is applied") {
  const Bucket bucket = direct("eventual");
  CHECK(verdict(Client::open({.nodes = "a b"})) == "not applied: invalid_argument");
  CHECK(verdict(Client::open({.timeout = 0s})) == "not applied: invalid_argument");
  CHECK(verdict(bucket.put("", "v")) == "not applied: key_missing");
  CHECK(verdict(bucket.put("k", "v", {.content_type = "a\r\nIf-Match: *"})) ==
        "not applied: invalid_argument");
  CHECK(verdict(bucket.add("k", 1)) == "not applied: cas_needs_strong");
  CHECK(verdict(bucket.update("k", increment, {.if_absent = true})) ==
        "not applied: invalid_argument");
  const Operation conditional = Operation::put("k", "v", {.if_absent = true});
  CHECK(verdict(direct("strong").batch({conditional})[0]).starts_with("not applied"));
  CHECK(verdict(direct("strong").transact({.then = {conditional}})) == "not applied: bad_body");
  CHECK(verdict(bucket.batch({Operation::put("k", "v", {.content_type = "\xff"})})[0]) ==
        "not applied: invalid_argument");
}

TEST_CASE("the client verifies the node, and authenticates with a token or a certificate") {
  const auto put = [](const ClientOptions& options) {
    return verdict(Client::open(options).value().bucket("eventual").put("tls", "v"));
  };
  ClientOptions options = direct_options();
  options.token += "\n";
  CHECK(put(options) == "ok");
  options.token.clear();
  CHECK(put(options) == "not applied: unauthenticated");
  options.cert_file = setting("CERT");
  options.key_file = setting("KEY");
  CHECK(put(options) == "ok");
  options.ca_file = setting("OTHER_CA");
  CHECK(put(options) == "not applied: untrusted");
}

TEST_CASE("requests share a connection, and each write has its own idempotency key") {
  const Bucket bucket = proxied("eventual");
  for (int i = 0; i < 5; ++i) bucket.put("reused", "v").value();
  CHECK(seen() == "5 1 5");
}

TEST_CASE("a write whose responses are lost is applied once") {
  const Bucket bucket = proxied("strong", 60s);
  script("drop lose cut gateway internal refuse");
  CHECK(bucket.add("once", 1).value() == 1);
  script("drop");
  CHECK(bucket.transact({.then = {Operation::add("once", 1)}}).value().succeeded);
  script("drop");
  CHECK(verdict(bucket.put("created", "v", {.if_absent = true})) == "ok");
  CHECK(seen() == "2 2 1");
  CHECK(value_of(bucket, "once") == "2");
}

TEST_CASE("after an indeterminate attempt, no failure is reported as not applied") {
  const Bucket bucket = proxied("strong");
  for (const std::string first : {"drop", "lose", "cut", "gateway", "internal", "unknown"}) {
    CAPTURE(first);
    script(first + " refuse forbid");
    CHECK(verdict(bucket.put("lost", "v")) == "outcome unknown: forbidden");
  }
  script("refuse forbid");
  CHECK(verdict(bucket.put("lost", "v")) == "not applied: forbidden");
  script("drop forbid");
  CHECK(verdict(bucket.get("lost")) == "not applied: forbidden");
  script("drop read_only");
  CHECK(verdict(bucket.remove("lost")) == "outcome unknown: read_only");
  script("pass drop forbid");
  CHECK(verdict(bucket.update("lost", increment)) == "outcome unknown: forbidden");
  script("garble");
  CHECK(verdict(bucket.add("lost", 1)) == "outcome unknown: bad_response");

  const Bucket hurried = proxied("strong", 1s);
  script("hang*");
  CHECK(verdict(hurried.put("lost", "v")) == "outcome unknown: timeout");
  script("lose refuse*");
  CHECK(verdict(hurried.put("lost", "v")).starts_with("outcome unknown"));
}

TEST_CASE("the key of an unknown outcome settles it, and value() throws by kind") {
  const Bucket bucket = proxied("strong");
  script("drop forbid*");
  const Outcome<std::int64_t> first = bucket.add("settled", 5);
  const WriteOptions again{.idempotency_key = first.error().idempotency_key};
  CHECK(verdict(bucket.add("settled", 5, again)) == "outcome unknown: forbidden");
  std::string thrown;
  for (const Outcome<std::int64_t>& outcome : {first, bucket.add("settled", 5)}) {
    try {
      outcome.value();
    } catch (const OutcomeUnknown&) {
      thrown += "unknown ";
    } catch (const NotApplied&) {
      thrown += "not applied";
    }
  }
  CHECK(thrown == "unknown not applied");
  script("pass*");
  CHECK(bucket.add("settled", 5, again).value() == 5);
}

TEST_CASE("update merges siblings, keeps the content type, and can keep or remove the key") {
  const Bucket bucket = direct("eventual");
  const std::string context = bucket.get("merged").value().context;
  for (const char* const part : {"a", "b"})
    bucket.put("merged", part, {.content_type = "a/b", .context = context}).value();
  const auto keep = [](const Entry&) { return Change::keep(); };
  CHECK(bucket.update("merged", keep).value().values.size() == 2);
  const auto merge = [&bucket](const Entry& entry) {
    bucket.put("merged", "unseen", {.context = entry.context}).value();
    const auto& [low, high] = std::minmax(entry.values.at(0).data, entry.values.at(1).data);
    return low + high;
  };
  bucket.update("merged", merge).value();
  std::set<std::string> left;
  const Entry after = bucket.get("merged").value();
  for (const Value& value : after.values) left.insert(value.data + " " + value.content_type);
  CHECK(left == std::set<std::string>{"ab a/b", "unseen application/octet-stream"});
  bucket.update("merged", [](const Entry&) { return Change::remove(); }).value();
  CHECK(value_of(bucket, "merged") == "0 values");
}

TEST_CASE("update runs again after a conflict, even one whose response was lost") {
  const Bucket bucket = proxied("strong"), rival = direct("strong");
  script("drop pass drop pass drop", "PUT");
  int calls = 0;
  const auto contested = [&](const Entry& entry) {
    if (++calls < 3) rival.add("contested", 10).value();
    return increment(entry);
  };
  bucket.update("contested", contested).value();
  CHECK(calls == 3);
  CHECK(value_of(bucket, "contested") == "21");
}

TEST_CASE("a batch has any length, keeps the order per key, and has one outcome per operation") {
  const Bucket bucket = direct("batches");
  std::vector<Operation> operations(1001, Operation::get(""));
  for (std::size_t i = 1; i < operations.size(); ++i) operations[i].key = std::to_string(i);
  for (const Operation& each : {Operation::put("\xff", "\xfe"), Operation::get("\xff"),
                                Operation::remove("\xff"), Operation::get("\xff")})
    operations.push_back(each);
  const std::vector<Outcome<OperationResult>> outcomes = bucket.batch(operations);
  CHECK(verdict(outcomes.at(0)).starts_with("not applied"));
  CHECK(outcomes.at(1000).value().status == 404);
  CHECK(outcomes.at(1002).value().values.at(0).data == "\xfe");
  CHECK(outcomes.at(1004).value().status == 404);
}

TEST_CASE("each operation of a batch remembers an indeterminate attempt") {
  const Bucket bucket = proxied("strong");
  const auto run = [&bucket](const std::string& actions, const std::string& key) {
    script(actions);
    std::string verdicts;
    for (const auto& outcome :
         bucket.batch({Operation::put(key, "v"), Operation::get("b"), Operation::remove(key)}))
      verdicts.append(verdict(outcome)).append("; ");
    return verdicts;
  };
  const std::string unknown = "outcome unknown: forbidden; ", refused = "not applied: forbidden; ";
  CHECK(run("drop item_refuse item_unknown", "b1") == "ok; ok; ok; ");
  CHECK(run("item_refuse item_forbid", "b2") == refused + refused + "ok; ");
  CHECK(run("item_unknown item_forbid", "b3") == unknown + refused + "ok; ");
  CHECK(run("drop item_forbid", "b4") == unknown + refused + "ok; ");
  CHECK(run("item_unknown forbid", "b5") == unknown + refused + refused);
  script("drop");
  CHECK(bucket.batch({Operation::put("b6", "v")})[0].value().status == 201);
}

TEST_CASE("a transaction runs one of its branches") {
  const Bucket bucket = direct("strong");
  const std::string etag = bucket.put("t", "\xff").value().etag;
  const Transaction transaction{
      .compare = {Compare::etag("t", "==", etag), Compare::value("t", "==", "\xff"),
                  Compare::exists("u", false), Compare::number("n", "<", 1)},
      .then = {Operation::append("t", "!"), Operation::put("u", ""), Operation::add("n", 2)},
      .otherwise = {Operation::get("t"), Operation::remove("u")}};
  CHECK(bucket.transact(transaction).value().results.at(2).values.at(0).data == "2");
  const TransactionResult second = bucket.transact(transaction).value();
  CHECK(!second.succeeded);
  CHECK(second.compared == std::vector<bool>(4, false));
  CHECK(second.results.at(0).values.at(0).data == "\xff!");
}

TEST_CASE("a scan pages, reports a failure once, and continues after it") {
  const Bucket bucket = proxied("eventual");
  for (const std::string key : {"s/a", "s/b", "s/c", "s/d"}) bucket.put(key, key).value();
  Scan scan = bucket.scan({.start = "s/b", .end = "s/z", .values = true, .page_size = 1});
  script("pass drop forbid");
  std::string order;
  for (int pass = 0; pass < 2; ++pass)
    for (const Outcome<Item>& item : scan) order.append(item ? item->value.data : " failed ");
  CHECK(order == "s/b failed s/cs/d");
  CHECK(bucket.scan({.prefix = "s/", .reverse = true}).next().value().value().key == "s/d");
  const std::string seen = bucket.get("s/c").value().context;
  for (const char* const value : {"1", "2"}) REQUIRE(bucket.put("s/c", value, {.context = seen}));
  CHECK(bucket.scan({.prefix = "s/", .siblings = true}).next().value().value().key == "s/c");
}

TEST_CASE("a watch continues from a snapshot or a cursor, and over lost responses") {
  const Bucket bucket = proxied("strong");
  bucket.put("w/old", "v").value();
  Scan snapshot = bucket.scan({.prefix = "w/", .snapshot = true});
  CHECK(snapshot.next().value().value().key == "w/old");
  bucket.put("w/new", "v").value();
  script("drop pass drop", "GET /v1/watch");
  Watch watch = bucket.watch({.prefix = "w/", .since = snapshot.since()}).value();
  CHECK(watch.next(30s).value().value().key == "w/new");
  CHECK(!watch.next(0s).value());
  bucket.remove("w/old").value();
  Watch resumed = bucket.watch({.prefix = "w/", .since = watch.cursor()}).value();
  const Event event = resumed.next(30s).value().value();
  CHECK((event.kind == Event::Kind::remove && event.key == "w/old"));
}

TEST_CASE("a watch ends when its bucket is dropped") {
  const Bucket bucket = proxied("dropped");
  Watch watch = bucket.watch().value(), idle = bucket.watch().value();
  std::future<std::string> ended =
      std::async(std::launch::async, [&watch] { return verdict(watch.next(60s)); });
  raw("POST", "/control/admin", "DELETE\n/v1/buckets/dropped");
  CHECK(ended.get() == "not applied: watch_ended");
  CHECK(verdict(idle.next(60s)) == "not applied: watch_ended");
}

TEST_CASE("a lock excludes others, and its fence stops a holder that has lost it") {
  const Bucket bucket = proxied("strong");
  const Lock first = Lock::acquire(bucket, "job", {.ttl = 300s}).value();
  first.fenced().put("holder", "first", {.lease = first.lease()}).value();
  CHECK(verdict(Lock::acquire(bucket, "job", {.wait = 0s})) == "not applied: lock_held");
  CHECK(verdict(Lock::acquire(bucket, "job", {.wait = 1s})) == "not applied: lock_held");
  script("drop", "POST /v1/locks");
  CHECK(verdict(Lock::acquire(bucket, "job", {.wait = 1s})) == "outcome unknown: lock_held");
  raw("DELETE", "/v1/leases/strong/" + first.lease());
  {
    const Lock second = Lock::acquire(bucket, "job", {.ttl = 300s, .wait = 0s}).value();
    CHECK(second.token() > first.token());
    CHECK(verdict(first.fenced().update("holder", increment)) == "not applied: fenced");
    CHECK(verdict(first.fenced().transact({.then = {Operation::put("holder", "late")}})) ==
          "not applied: fenced");
    CHECK(verdict(first.fenced().batch({Operation::put("holder", "late")})[0]) ==
          "not applied: invalid_argument");
    CHECK((!first.held() && second.held()));
  }
  CHECK(value_of(bucket, "holder") == "0 values");
  CHECK(verdict(Lock::acquire(bucket, "job", {.wait = 0s})) == "ok");
}

TEST_CASE("renewals move on from a node that hangs, and without one the lock is lost") {
  const Bucket alone = proxied("strong"), connected = proxied("strong", 30s, true);
  const Lock cut_off = Lock::acquire(alone, "cut-off", {.ttl = 6s}).value();
  const Lock kept = Lock::acquire(connected, "kept", {.ttl = 6s}).value();
  script("hang*", "PUT /v1/leases");
  CHECK(cut_off.wait_until_lost(60s));
  CHECK(!kept.wait_until_lost(3s));
  CHECK(verdict(kept.fenced().put("kept", "v")) == "ok");
}

TEST_CASE("counters, scans, watches and locks carry on when the only given node is killed") {
  ClientOptions options = direct_options();
  options.timeout = 90s;
  const Client client = Client::open(options).value();
  const Bucket strong = client.bucket("strong"), eventual = client.bucket("eventual");
  const Lock lock = Lock::acquire(strong, "survivor", {.ttl = 30s}).value();
  REQUIRE(client.nodes().size() == 3);
  std::vector<Watch> watches{strong.watch({.prefix = "kill/"}).value(),
                             eventual.watch({.prefix = "kill/"}).value()};
  Scan scan = eventual.scan({.prefix = "kill/", .page_size = 1});
  constexpr int rounds = 12;
  const auto work = [&](int worker) {
    for (int round = 0; round < rounds; ++round) {
      if (worker == 0 && round == rounds / 2) {
        scan.next().value();
        raw("POST", "/control/kill");
      }
      const std::string key = "kill/" + std::to_string(100 * (worker + 1) + round);
      eventual.put(key, "v").value();
      strong.put(key, "v", {.if_absent = true}).value();
      lock.fenced().add("added", 1).value();
      strong.update("updated", increment).value();
    }
  };
  std::future<void> other = std::async(std::launch::async, work, 1);
  work(0);
  other.get();
  CHECK(value_of(strong, "added") == std::to_string(2 * rounds));
  CHECK(value_of(strong, "updated") == std::to_string(2 * rounds));
  CHECK(scan.next().value().value().key == "kill/101");
  CHECK(lock.held());
  for (Watch& watch : watches) {
    std::set<std::string> keys;
    while (keys.size() < 2 * rounds) keys.insert(watch.next(60s).value().value().key);
    CHECK(*keys.begin() == "kill/100");
  }
  options.timeout = 300ms;
  CHECK(verdict(Client::open(options).value().bucket("strong").put("k", "v")) ==
        "not applied: unreachable");
  raw("POST", "/control/restart");
}

}  // namespace ouro::sdk::sdk_cases
