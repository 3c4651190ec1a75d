#include "tests/node/saturating_tenant.hpp"

#include "runtime/loop_queue.hpp"
#include "sim/run.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

constexpr const char* flood_meets_fault = "a fault begins while a tenant saturates the nodes";
constexpr const char* flood_keeps = "a saturating tenant keeps what was acknowledged";
constexpr const char* flood_values = "a saturating tenant reads only what it may have written";
constexpr const char* flood_served = "a healthy cluster serves a saturating tenant";

constexpr unsigned flood_bursts = 3, flood_clients = 12;
constexpr Duration flood_job_time = std::chrono::milliseconds(20);
constexpr Duration flood_step_time = std::chrono::milliseconds(2);

void set_step_times(sim::Machine& machine, Duration time) {
  for (std::size_t loop = 0; machine.running() && loop < machine.options().loops; ++loop)
    machine.world().loop(loop).queue().set_step_time(time);
}

void slow_down(sim::Machine& machine) {
  set_step_times(machine, flood_step_time);
  machine.lane_timing().most = std::max(machine.lane_timing().most, flood_job_time);
}

/// A disk that the nemesis has slowed stays slow.
void restore_speed(sim::Machine& machine) {
  set_step_times(machine, Duration());
  if (machine.lane_timing().most == flood_job_time)
    machine.lane_timing().most = machine.options().lane_timing.most;
}

}  // namespace

void SaturatingTenant::create_strong_bucket() {
  if (!active_) return;
  consistency::RestRequest create("PUT", "/v1/buckets/flood",
                                  R"({"conflict":"strong","shards":2})");
  create.timeout = std::chrono::minutes(1);
  const consistency::RestResponse created = transport_.ask(0, create);
  log_.expect(created.status / 100 == 2, flood_served, created.body);
  cluster_.scheduler().run_for(std::chrono::seconds(1));
  strong_ = true;
}

void SaturatingTenant::start(const sim::Nemesis& nemesis, Duration time) {
  if (active_) work_ = transport_.start(work(nemesis, cluster_.clock().now() + time));
}

void SaturatingTenant::run_beside(const std::function<void()>& spawn) const {
  const WorkScope scope(active_ ? WorkClass::first_tenant : current_work_class);
  spawn();
}

void SaturatingTenant::finish() {
  if (work_) transport_.await(work_);
}

Task<void> SaturatingTenant::work(const sim::Nemesis& nemesis, Instant end) {
  Clock& clock = cluster_.clock();
  for (unsigned done = 0; done < flood_bursts; ++done) {
    co_await transport_.delay(std::chrono::milliseconds(random_.below(4000)));
    const Duration lead = std::chrono::microseconds(random_.below(50'000));
    const Instant begin = std::max(clock.now(), nemesis.next_trouble() - lead);
    if (begin >= end) break;
    co_await sleep_until(clock, begin);
    const std::size_t faults = nemesis.log().size();
    co_await burst();
    if (nemesis.log().size() > faults) log_.count(flood_meets_fault);
  }
}

Task<void> SaturatingTenant::burst() {
  for (const NodeId node : cluster_.nodes()) slow_down(cluster_.machine(node));
  std::vector<SimTransport::Running> clients(flood_clients);
  for (SimTransport::Running& client : clients) {
    const bool takes_several_steps = random_.one_in(2 * flood_clients);
    client = transport_.start(write_and_scan(1 + random_.below(takes_several_steps ? 400 : 16)));
  }
  for (const SimTransport::Running& client : clients)
    while (!client->has_value()) co_await transport_.delay(flood_job_time);
  for (const NodeId node : cluster_.nodes()) restore_speed(cluster_.machine(node));
}

// Each key is written once, and is its own value.
Task<void> SaturatingTenant::write_and_scan(std::size_t count) {
  const std::string prefix = std::to_string(fates_.size()) + "-";
  nlohmann::json body;
  for (std::size_t i = 0; i < count; ++i) {
    const std::string key = prefix + std::to_string(i);
    fates_[key] = Fate::unknown;
    body["ops"].push_back({{"op", "put"}, {"bucket", "flood"}, {"key", key}, {"value", key}});
  }
  consistency::RestRequest batch("POST", "/v1/batch", body.dump());
  const auto response = co_await transport_.send(random_.next(), std::move(batch));
  if (response.status == 0) co_return;
  const nlohmann::json outcome = nlohmann::json::parse(response.body);
  for (std::size_t i = 0; i < count; ++i) {
    const nlohmann::json& result = response.status == 200 ? outcome.at("results").at(i) : outcome;
    Fate& fate = fates_[prefix + std::to_string(i)];
    if (result.at("status").get<int>() < 300)
      fate = Fate::stored;
    else if (!result.value("indeterminate", false))
      fate = Fate::rejected;
  }
  co_await scan(prefix);
}

Task<std::optional<SaturatingTenant::Keys>> SaturatingTenant::scan(std::string prefix) {
  const std::string first = "/v1/kv/flood?values=1&prefix=" + prefix;
  Keys found;
  for (std::string target = first;;) {
    consistency::RestRequest request("GET", target);
    const auto response = co_await transport_.send(random_.next(), std::move(request));
    if (response.status != 200) co_return std::nullopt;
    const nlohmann::json page = nlohmann::json::parse(response.body);
    for (const nlohmann::json& item : page.at("items")) {
      const auto key = item.at("key").get<std::string>();
      const bool written = fates_.contains(key) && fates_.at(key) != Fate::rejected;
      const bool once = found.insert(key).second;
      log_.expect(written && once && item.at("value") == item.at("key"), flood_values, key);
    }
    if (!page.at("more").get<bool>()) co_return found;
    target = first + "&cursor=" + page.at("cursor").get<std::string>();
  }
}

std::string SaturatingTenant::first_missing(const Keys& found) const {
  for (const auto& [key, fate] : fates_)
    if (fate == Fate::stored && !found.contains(key)) return key;
  return {};
}

void SaturatingTenant::verify() {
  finish();
  if (fates_.empty()) return;
  std::optional<Keys> found;
  for (int attempt = 0; attempt < 120; ++attempt) {
    const bool is_final = strong_ || cluster_.whole();
    found = sim::run(cluster_.scheduler(), sim::outside, scan(""), std::chrono::hours(1)).value();
    if (found && (is_final || first_missing(*found).empty())) break;
    cluster_.scheduler().run_for(std::chrono::seconds(1));
  }
  log_.expect(found.has_value(), flood_served, "every scan failed");
  if (!found) return;
  const std::string missing = first_missing(*found);
  log_.expect(missing.empty(), flood_keeps, missing);
}

std::vector<std::string> SaturatingTenant::checks() {
  return {flood_meets_fault, flood_keeps, flood_values};
}

}  // namespace ouro::node
