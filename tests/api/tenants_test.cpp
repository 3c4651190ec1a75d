// Usage by bucket and user, and fair shares.
#include "api/http/guard.hpp"
#include "api/http/meter.hpp"
#include "api/monitoring/usage/size_report.hpp"
#include "cluster/state/command_codec.hpp"
#include "runtime/http_deferral.hpp"
#include "tests/api/bench.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api::tenants_test {
namespace {

using namespace std::chrono_literals;

/// A loop with one tenant, which sends 20,000 requests a second unless it is paced.
struct Paced {
  /// Returns its rate at the end.
  double run(Duration time, const kv::LoadReport& peers) {
    double rate = 0;
    for (const Instant end = now + time; now < end; now += kv::FairShare::window) {
      rate = heavy.is_paced() ? std::min(20'000.0, 1e9 / static_cast<double>(heavy.spacing.count()))
                              : 20'000;
      heavy.turns = static_cast<std::uint64_t>(rate / 4);
      heavy.work = heavy.turns * request_operations * kv::operation_work;
      heavy.end_window(kv::FairShare::window);
      kv::LoadReport load = share.report(tenants);
      load.add(peers);
      share.adjust(now, tenants, load);
    }
    return rate;
  }

  Instant now{1h};
  std::uint64_t request_operations = 1;
  kv::Tenant heavy{.is_user = true};
  kv::FairShare::Tenants tenants{{"heavy", &heavy}};
  kv::FairShare share;
};

TEST_CASE("a heavy tenant is paced while a light one waits behind it on another node",
          "[tenants]") {
  Paced loop;
  loop.run(3s, {});
  const double rate = loop.run(3s, {{{"light", 100}}, 0.9});
  CHECK(rate < 11'000);
  CHECK(rate > 4'000);
  SECTION("the light one leaves") { CHECK(loop.run(1s, {{}, 0.9}) > 19'999); }
  SECTION("the queue ends") { CHECK(loop.run(6s, {{{"light", 100}}, 0}) > 19'999); }
}

TEST_CASE("a tenant is not paced alone, beside its equal, or without a queue", "[tenants]") {
  const std::vector<kv::LoadReport> peers{
      {{}, 1}, {{{"equal", 15'000}}, 1}, {{{"probe", 1}}, 1}, {{{"light", 100}}, 0.1}};
  for (const kv::LoadReport& load : peers) CHECK(Paced().run(5s, load) > 19'999);
}

TEST_CASE("a heavy bucket keeps its rate, and only its large requests take turns", "[tenants]") {
  Paced loop;
  loop.heavy.is_user = false;
  CHECK(loop.run(5s, {{{"light", 10}}, 1}) > 19'999);
  CHECK_FALSE(loop.heavy.takes_turns());
  loop.request_operations = 1000;
  CHECK(loop.run(5s, {{{"light", 10}}, 1}) > 19'999);
  CHECK(loop.heavy.turn_size == kv::slice_operations);
  loop.run(1s, {{}, 1});
  CHECK_FALSE(loop.heavy.takes_turns());
}

TEST_CASE("rare long stalls count as a queue for as long as they last", "[tenants]") {
  kv::FairShare share;
  for (int i = 1; i <= 100; ++i) share.sample(i % 10 == 5 ? 250ms : 0ms);
  CHECK(share.report({}).queued > 0.45);
  CHECK(share.report({}).queued < 0.65);
}

TEST_CASE("turns are evenly spaced, and no request waits longer than it may", "[tenants]") {
  kv::Tenant tenant{.spacing = 100ms};
  const Instant now{1h};
  for (const Duration wait : {0ms, 100ms, 200ms, 250ms, 250ms})
    CHECK((tenant.reserve_turn(now, 250ms) == now + wait));
  CHECK((tenant.reserve_turn(now + 300ms, 250ms) == now + 300ms));
}

struct Metered : Bench {
  Metered() : Bench(kv::Door::Limits{.requests = 8}) {}

  auto get(std::string_view target) {
    HttpRequest& request = requests.emplace_back();
    request.head.method = HttpMethod::get;
    request.head.target = target;
    request.received = clock.now();
    request.head.route = guard.admit(request.head).route;
    return sim::start(scheduler, life, guard.answer(request));
  }

  Guard guard{handler, door, clock, nullptr, &meter};
  std::deque<HttpRequest> requests;
};

unsigned status_in(const auto& pending) {
  return pending->value_or(HttpHandler::Admission().refusal).status;
}

TEST_CASE("a tenant that fills the node gets 429, and another is served at once", "[tenants]") {
  Metered node;
  node.door.set_tenants(2);
  std::deque<kv::Door::Visit> inside;
  while (node.door.open()) inside.emplace_back(node.door, &node.meter.bucket("heavy")->tenant);
  const auto heavy = node.get("/v1/kv/%68eavy/k"), light = node.get("/v1/kv/light/k");
  node.scheduler.run_for(10ms);
  CHECK(status_in(light) == 404);
  node.scheduler.run_for(1s);
  CHECK(status_in(heavy) == 429);
}

TEST_CASE("a light request passes heavy ones, which then run without pauses", "[tenants]") {
  Metered node;
  Account& account = *node.meter.bucket("heavy");
  account.tenant.turn_size = kv::slice_operations;
  LoopSemaphore::Permit current = account.slice.try_acquire(kv::slice_operations);
  const auto first = node.get("/v1/kv/heavy/k"), second = node.get("/v1/kv/heavy/k");
  const auto light = node.get("/v1/kv/light/k");
  node.scheduler.run_for(10ms);
  CHECK((light->has_value() && !first->has_value() && !second->has_value()));
  current.release();
  node.scheduler.run_for(1ms);
  CHECK((status_in(first) == 404 && status_in(second) == 404));
  CHECK(account.usage.delayed == 2);
}

TEST_CASE("a paced tenant waits, and its large body stays unread meanwhile", "[tenants]") {
  Metered node;
  node.meter.bucket("heavy")->tenant = {
      .spacing = 100ms, .next_turn = node.clock.now() + 100ms, .turn_size = 1};
  HttpRequest put;
  put.head.method = HttpMethod::put;
  put.head.target = "/v1/kv/heavy/k";
  put.head.content_length = Guard::large_body + 1;
  const HttpHandler::Admission first = node.guard.admit(put.head);
  REQUIRE(first.refusal.status == http_undecided);
  put.head.route = first.route;
  const auto turn = sim::start(node.scheduler, node.life, node.guard.answer(put));
  const auto heavy = node.get("/v1/kv/heavy/k"), light = node.get("/v1/kv/light/k");
  node.scheduler.run_for(90ms);
  CHECK((light->has_value() && !heavy->has_value() && !turn->has_value()));
  node.scheduler.run_for(120ms);
  CHECK(heavy->has_value());
  CHECK(status_in(turn) == http_undecided);
  CHECK(node.guard.admit(put.head).refusal.status == 0);
}

TEST_CASE("a paced request waits for up to a quarter of its timeout", "[tenants]") {
  Metered node;
  node.meter.bucket("heavy")->tenant = {
      .spacing = 1s, .next_turn = node.clock.now() + 10s, .turn_size = 1};
  const auto heavy = node.get("/v1/kv/heavy/k?timeout=4000");
  node.scheduler.run_for(900ms);
  CHECK_FALSE(heavy->has_value());
  node.scheduler.run_for(200ms);
  CHECK(status_in(heavy) == 404);
}

TEST_CASE("the series are bounded, miss no request, and come to name the busiest", "[tenants]") {
  UsageTable table;
  UsageCounts counts;
  for (int i = 0; i < 5000; ++i) counts[std::to_string(i)].requests = 1;
  counts["zebra"].requests = 100;
  table.add(Instant(1h), counts);
  std::uint64_t sum = 0;
  for (const auto& [name, usage] : table.series()) sum += usage.requests;
  CHECK(sum == 5100);
  table.add(Instant(1h + 2s), counts);
  table.add(Instant(1h + 4s), counts);
  CHECK(table.series().size() == UsageTable::series_max + 1);
  CHECK(table.series().at("zebra").requests == 100);
  CHECK(table.rates().size() == UsageTable::rates_max + 1);
  CHECK(static_cast<int>(table.rates().at("zebra").requests) == 50);
}

TEST_CASE("a bucket's size counts each key once, and does not fall while parts are missing",
          "[tenants]") {
  const Bench node;
  const auto view = node.metadata.view();
  const auto report = [&](std::size_t index, double bytes, double share) {
    return NodeDocument{
        view->nodes()[index].name, 0, size_report_json({{"b", 1, bytes, share}}, *view), {}};
  };
  const auto size = [&](const std::vector<NodeDocument>& nodes) {
    return sum_size_reports(nodes, *view, {{"b", {1, 500}}}).at("b").bytes;
  };
  CHECK(size({report(0, 300, 1), report(1, 300, 1), report(2, 0, 0)}) == 300);
  CHECK(size({report(0, 300, 0.25)}) == 500);
  CHECK(size({report(0, 600, 0.25)}) == 600);
  CHECK(size({{view->nodes()[0].name, 0, R"({"parts":[["b","x"]]})", {}}}) == 500);
}

TEST_CASE("quotas and limits in bytes survive the log, and need feature level 5", "[tenants]") {
  cluster::SetBucket set{"b", {}};
  set.properties.quota = std::uint64_t{1} << 40;
  cluster::ChangeAccess access;
  access.users["u"] = cluster::User{{"r"}, 7, std::uint64_t{1} << 33};
  const auto logged = [](cluster::CommandBody body) {
    const cluster::Command command{std::move(body), {}};
    CHECK_FALSE(cluster::check_level(command, 4).has_value());
    CHECK(cluster::check_level(command, 5).has_value());
    const auto decoded = cluster::decode_command(cluster::encode_command(command));
    REQUIRE(decoded.has_value());
    return decoded->body;
  };
  CHECK((std::get<cluster::SetBucket>(logged(set)).properties == set.properties));
  CHECK((std::get<cluster::ChangeAccess>(logged(access)).users == access.users));
}

}  // namespace
}  // namespace ouro::api::tenants_test
