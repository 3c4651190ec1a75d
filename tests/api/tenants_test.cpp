// Usage by bucket and user, and fair shares.
#include "api/http/guard.hpp"
#include "api/http/meter.hpp"
#include "api/monitoring/usage/size_report.hpp"
#include "cluster/state/command_codec.hpp"
#include "tests/api/bench.hpp"

#include <chrono>
#include <cmath>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api::tenants_test {
namespace {

using namespace std::chrono_literals;

struct Metered : Bench {
  Metered() : Bench(kv::AdmissionController::Limits{.window_min = 8, .window_max = 8}) {}

  auto get(std::string_view target) {
    HttpRequest& request = requests.emplace_back();
    request.head.method = HttpMethod::get;
    request.head.target = target;
    request.received = clock.now();
    request.head.route = guard.admit(request.head).route;
    return sim::start(scheduler, life, guard.answer(request));
  }

  Guard guard{handler, admission, clock, nullptr, &meter};
  std::deque<HttpRequest> requests;
};

unsigned status_in(const auto& pending) {
  return pending->value_or(HttpHandler::Admission().refusal).status;
}

TEST_CASE("a tenant that fills the node gets 429, and another is served at once", "[tenants]") {
  Metered node;
  node.admission.set_tenants(2);
  const auto filling = node.admission.try_admit({&node.meter.bucket("heavy")->tenant, {}, {8, 0}});
  const auto heavy = node.get("/v1/kv/%68eavy/k"), light = node.get("/v1/kv/light/k");
  node.scheduler.run_for(10ms);
  CHECK(status_in(light) == 404);
  node.scheduler.run_for(5s);
  CHECK(status_in(heavy) == 429);
}

TEST_CASE("a light request passes heavy ones, which then run without pauses", "[tenants]") {
  Metered node;
  node.queue.set_step_time(10ms);
  std::vector<decltype(node.get(""))> heavy(6);
  for (auto& each : heavy) each = node.get("/v1/kv/heavy/k");
  node.scheduler.run_for(15ms);
  const auto light = node.get("/v1/kv/light/k");
  node.scheduler.run_for(15ms);
  CHECK(status_in(light) == 404);
  const auto last = node.get("/v1/kv/heavy/k");
  node.scheduler.run_for(30ms);
  CHECK_FALSE(last->has_value());
  node.scheduler.run_for(20ms);
  CHECK(status_in(last) == 404);
  CHECK(node.meter.bucket("heavy")->usage.delayed == 1);
  CHECK(node.meter.bucket("light")->usage.delayed == 0);
}

TEST_CASE("a watch waits for the work of its own tenant only", "[tenants]") {
  Metered node;
  node.queue.set_step_time(10ms);
  const WorkScope scope(node.meter.bucket("heavy")->work_class);
  for (int i = 0; i < 10; ++i) node.queue.push([] {});
  const auto heavy = node.get("/v1/watch/heavy?feed=x"), light = node.get("/v1/watch/light?feed=x");
  node.scheduler.run_for(50ms);
  CHECK(light->has_value());
  CHECK_FALSE(heavy->has_value());
  node.scheduler.run_for(100ms);
  CHECK(heavy->has_value());
}

TEST_CASE("a request without a tenant waits only for its own class", "[tenants]") {
  const std::vector<std::pair<const char*, WorkClass>> requests{
      {"/v1/buckets", WorkClass::administration},
      {"/v1/backup/records/b?limit=x", WorkClass::backups},
      {"/v1/leases/b/1?timeout=x", WorkClass::none},
      {"/livez", WorkClass::none}};
  for (const auto& [target, own] : requests) {
    for (const WorkClass busy : {WorkClass::administration, WorkClass::backups}) {
      CAPTURE(target, busy);
      Metered node;
      node.queue.set_step_time(10ms);
      const WorkScope scope(busy);
      for (int i = 0; i < 10; ++i) node.queue.push([] {});
      const auto response = node.get(target);
      node.scheduler.run_for(own == WorkClass::none ? 1ms : 50ms);
      CHECK(response->has_value() == (own != busy));
      node.scheduler.run_for(100ms);
      CHECK(response->has_value());
    }
  }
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

TEST_CASE("the total size counts each key once, and says when parts are missing", "[tenants]") {
  const Bench node;
  const auto view = node.metadata.view();
  const auto report = [&](std::size_t index, std::vector<BucketPart> parts) {
    return NodeDocument{
        view->nodes()[index].name, 0, size_report_json(std::move(parts), *view), {}};
  };
  const std::vector<BucketPart> both{{"a", 1, 300, 1, 3}, {"b", 1, 50, 1, 5}};
  const TotalSize whole = total_size({report(0, both), report(1, both)}, *view);
  CHECK(std::lround(whole.keys) == 8);
  CHECK(std::lround(whole.bytes) == 350);
  CHECK_FALSE(whole.partial);
  CHECK(total_size({report(0, {{"a", 1, 0, 0, 0}})}, *view).partial);
  NodeDocument other{view->nodes()[1].name, 0, {}, "unreachable"};
  CHECK(total_size({report(0, both), other}, *view).partial);
}

TEST_CASE("quotas and limits in bytes survive the log", "[tenants]") {
  cluster::SetBucket set{"b", {}};
  set.properties.quota = std::uint64_t{1} << 40;
  cluster::ChangeAccess access;
  access.users["u"] = cluster::User{{"r"}, 7, std::uint64_t{1} << 33};
  const auto logged = [](cluster::CommandBody body) {
    const cluster::Command command{std::move(body), {}};
    const auto decoded = cluster::decode_command(cluster::encode_command(command));
    REQUIRE(decoded.has_value());
    return decoded->body;
  };
  CHECK((std::get<cluster::SetBucket>(logged(set)).properties == set.properties));
  CHECK((std::get<cluster::ChangeAccess>(logged(access)).users == access.users));
}

}  // namespace
}  // namespace ouro::api::tenants_test
