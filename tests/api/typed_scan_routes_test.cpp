// Scans, watches and key reports of typed buckets, as HTTP.
#include "kv/model/types/member_key.hpp"
#include "tests/api/bench.hpp"

namespace ouro::api::typed_scan_routes_test {
namespace {

using cluster::BucketType;
using nlohmann::json;

kv::Listing set_names() {
  kv::Listing listing;
  listing.items.emplace_back().key = "cart";
  listing.keys_only = true;
  return listing;
}

TEST_CASE("a scan of a set bucket has only names, and states the type", "[types]") {
  Bench bench;
  bench.set_type(BucketType::set);
  bench.lister.pages.emplace_back(set_names());
  const HttpResponse page = bench.ask(HttpMethod::get, "/v1/kv/users?values=1");
  CHECK(page.fields.find("Ouro-Type") == "set");
  CHECK(json::parse(page.body.view())["items"].dump() == R"([{"etag":"","key":"cart"}])");

  bench.lister.pages.emplace_back(set_names());
  const HttpResponse lines =
      bench.ask(HttpMethod::get, "/v1/kv/users", {}, {{"Accept", "application/x-ndjson"}});
  CHECK(lines.fields.find("Ouro-Type") == "set");
  REQUIRE(lines.stream != nullptr);
  const auto piece = sim::run(bench.scheduler, bench.life, lines.stream->next(), 1min);
  REQUIRE((piece && *piece));
  CHECK((*piece)->view() == "{\"key\":\"cart\",\"etag\":\"\"}\n");

  bench.set_type(BucketType::value);
  CHECK(bench.ask(HttpMethod::get, "/v1/kv/users").fields.find("Ouro-Type").empty());
}

TEST_CASE("the event of a set names its member, also the empty one", "[types]") {
  Bench bench;
  std::vector<kv::ChangeEvent>& events = bench.watcher.told->changes.emplace_back().events;
  events.push_back({"cart", true, 1, "tag", "", {}, "milk"});
  events.push_back({"cart", false, 0, "", "", {}, ""});
  CHECK(bench.json("/v1/watch/users?feed=longpoll")["events"] == json::parse(R"([
    {"event":"put","key":"cart","member":"milk","etag":"tag"},
    {"event":"delete","key":"cart","member":""}])"));
}

TEST_CASE("a key report takes a member only in a set bucket", "[types]") {
  Bench bench;
  CHECK(bench.ask(HttpMethod::get, "/v1/debug/key/users/cart?member=milk").status == 409);
  bench.set_type(BucketType::set);
  CHECK(bench.ask(HttpMethod::get, "/v1/debug/key/users/cart?member=%FF").status == 400);
  CHECK_FALSE(bench.forensics.asked.has_value());
  const json report = bench.json("/v1/debug/key/users/cart?member=milk");
  CHECK(bench.forensics.asked->key == kv::member_key("cart", "milk"));
  CHECK(report["key"] == "cart");
  CHECK(report["member"] == "milk");
}

}  // namespace
}  // namespace ouro::api::typed_scan_routes_test
