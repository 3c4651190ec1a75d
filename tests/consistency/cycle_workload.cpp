// Each key names its successor in one ring. Clients read four neighbors one at a time, and swap the
// middle two in a transaction that compares the ETags they read. The keys must stay one ring.
#include "tests/consistency/rest_client.hpp"

#include <set>

namespace ouro::consistency {
namespace {

class CycleWorkload final : public Workload {
 public:
  explicit CycleWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override {
    Json body;
    body["compare"][0] = {{"key", link(0)}, {"exists", false}};
    for (std::uint64_t i = 0; i < links; ++i)
      body["then"].push_back({{"op", "put"}, {"key", link(i)}, {"value", link((i + 1) % links)}});
    const RestResponse response = co_await client_.send_until_answered(client_.transaction(body));
    client_.has_status(response, {200});
  }

  Task<bool> step(unsigned) override { return client_.random().one_in(5) ? inspect() : rotate(); }

  Task<void> verify() override {
    const Values ring = co_await client_.final_snapshot("ring/");
    check_ring(ring);
  }

 private:
  static constexpr std::uint64_t links = 10;

  static std::string link(std::uint64_t number) { return "ring/" + std::to_string(number); }

  void check_ring(const Values& ring) {
    std::set<std::string> visited;
    std::string at = link(0);
    while (ring.contains(at) && visited.insert(at).second) at = ring.at(at);
    if (visited.size() != links || at != link(0))
      client_.report("cycle: the keys are not one ring: " + Json(ring).dump());
  }

  Task<bool> inspect() {
    const std::optional<Values> ring = co_await client_.snapshot("ring/");
    if (ring) check_ring(*ring);
    co_return ring.has_value();
  }

  Task<bool> rotate() {
    std::vector<std::string> keys{link(client_.random().below(links))};
    Json body;
    for (int i = 0; i < 3; ++i) {
      const RestResponse read =
          co_await client_.send(client_.request("GET", "kv", "/" + keys.back()));
      if (!client_.has_status(read, {200})) co_return false;
      body["compare"].push_back({{"key", keys.back()}, {"etag", read.etag}});
      keys.push_back(read.body);
    }
    body["then"][0] = {{"op", "put"}, {"key", keys[0]}, {"value", keys[2]}};
    body["then"][1] = {{"op", "put"}, {"key", keys[2]}, {"value", keys[1]}};
    body["then"][2] = {{"op", "put"}, {"key", keys[1]}, {"value", keys[3]}};
    const RestResponse response = co_await client_.send(client_.transaction(body));
    co_return client_.has_status(response, {200});
  }

  RestClient& client_;
};

}  // namespace

std::unique_ptr<Workload> make_cycle_workload(RestClient& client) {
  return std::make_unique<CycleWorkload>(client);
}

}  // namespace ouro::consistency
