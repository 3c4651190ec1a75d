// Memory that clients hold by reading slowly.
#include "api/http/unsent.hpp"

#include "tests/api/bench.hpp"

#include <string>
#include <vector>

namespace ouro::api::unsent_test {
namespace {

constexpr std::size_t large = Unsent::small + 1;

/// Text that cannot be packed to less than half.
std::string letters(std::size_t size) {
  SeededRandom random(1);
  std::string text(size, ' ');
  for (char& each : text) each = static_cast<char>('a' + random.next() % 26);
  return text;
}

/// A node with room for one large answer.
struct Slow : Bench {
  Slow() { put_value(large); }

  void put_value(std::size_t size) {
    coordinator.found->values = {
        {SharedBytes(std::string(size, 'x')), "text/plain", "tag", 0, 0, {}}};
  }
  HttpResponse ask(HttpMethod method, std::string_view target, std::string body = {},
                   std::vector<std::pair<std::string_view, std::string_view>> fields = {}) {
    return Bench::ask(narrow, method, target, std::move(body), std::move(fields));
  }

  Handler narrow{services(), large};
};

TEST_CASE("answers that clients have not taken leave no room for others that are large") {
  Slow node;
  HttpResponse first = node.ask(HttpMethod::get, "/v1/kv/b/k");
  REQUIRE(first.status == 200);
  node.put_value(large);
  const HttpResponse second = node.ask(HttpMethod::get, "/v1/kv/b/k");
  CHECK(second.status == 503);
  CHECK(second.body.view().find("overloaded") != std::string_view::npos);
  node.put_value(Unsent::small);
  CHECK(node.ask(HttpMethod::get, "/v1/kv/b/k").status == 200);
  node.put_value(large);
  first.body = SharedBytes();  // it has left
  CHECK(node.ask(HttpMethod::get, "/v1/kv/b/k").status == 200);
}

TEST_CASE("a value that many clients are sent is in memory once, and counts once") {
  Slow node;
  const HttpResponse first = node.ask(HttpMethod::get, "/v1/kv/b/k");
  const HttpResponse second = node.ask(HttpMethod::get, "/v1/kv/b/k");
  CHECK(second.status == 200);
  CHECK(second.body.view().data() == first.body.view().data());
}

TEST_CASE("what was packed on its way waits for its client like anything else") {
  Slow node;
  const std::string text = letters(8 * large);
  node.coordinator.found->values[0].value = SharedBytes(text);
  HttpResponse first = node.ask(HttpMethod::get, "/v1/kv/b/k", {}, {{"Accept-Encoding", "gzip"}});
  REQUIRE(first.body.size() > large);
  REQUIRE(first.body.size() < text.size());
  node.put_value(large);
  CHECK(node.ask(HttpMethod::get, "/v1/kv/b/k").status == 503);
  first.body = SharedBytes();
  // So does a piece of a stream.
  node.lister.pages = {kv::Listing()};
  node.lister.pages[0]->items.resize(1);
  node.lister.pages[0]->items[0].key = text;
  first = node.ask(HttpMethod::get, "/v1/kv/b", {},
                   {{"Accept", "application/x-ndjson"}, {"Accept-Encoding", "gzip"}});
  REQUIRE(first.stream);
  const auto piece = sim::run(node.scheduler, node.life, first.stream->next(), 1h);
  REQUIRE((**piece).size() < text.size());
  CHECK(node.ask(HttpMethod::get, "/v1/kv/b/k").status == 503);
}

TEST_CASE("a write is answered as ever while others are slow, only not with the value") {
  Slow node;
  const HttpResponse held = node.ask(HttpMethod::get, "/v1/kv/b/k");
  const std::string value(large, 'x');
  const HttpResponse written =
      node.ask(HttpMethod::put, "/v1/kv/b/k", value, {{"Prefer", "return=representation"}});
  CHECK(written.status == 201);
  CHECK(written.body.empty());
}

/// One that has begun to send a list of large pages.
struct Listed : Slow {
  Listed() {
    kv::Listing page;
    page.items.resize(1);
    page.items[0].key = std::string(large, 'k');
    page.more = true;
    page.cursor = "here";
    lister.pages.assign(4, page);
    lines = ask(HttpMethod::get, "/v1/kv/b", {}, {{"Accept", "application/x-ndjson"}});
    REQUIRE(lines.stream);
  }
  SharedBytes next() { return **sim::run(scheduler, life, lines.stream->next(), 1h); }

  HttpResponse lines;
};

TEST_CASE("a list waits for slow clients, too: as a whole, or where it has come to") {
  Listed node;
  const SharedBytes first = node.next();
  CHECK(first.size() > large);
  CHECK(node.ask(HttpMethod::get, "/v1/kv/b").status == 503);
  const auto last = nlohmann::json::parse(node.next().view());
  CHECK(last["problem"]["code"] == "overloaded");
  CHECK(last["problem"]["cursor"] == "here");
}

TEST_CASE("a list goes on once its client, or another, has taken enough") {
  Listed node;
  SharedBytes first = node.next();
  const auto second = sim::start(node.scheduler, node.life, node.lines.stream->next());
  node.scheduler.run_for(2s);
  CHECK_FALSE(second->has_value());
  first = SharedBytes();
  node.scheduler.run_for(1s);
  REQUIRE(second->has_value());
  CHECK((**second)->size() > large);
}

TEST_CASE("an answer may be taken after the node's interface has ended") {
  SharedBytes body;
  {
    const Unsent unsent(large);
    body = unsent.count(SharedBytes(std::string(large, 'x')));
  }
  CHECK(body.size() == large);
}

}  // namespace
}  // namespace ouro::api::unsent_test
