// Workers claim or delete waiting jobs by an update through an index. Each claim adds its own mark
// to the job, so a second claim shows even if its response was lost.
#include "tests/consistency/rotating_index.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <vector>

namespace ouro::consistency {
namespace {

class JobWorkload final : public Workload {
 public:
  explicit JobWorkload(RestClient& client)
      : client_(client),
        index_(client, "by-state", {{"fields", Json::array({"state"})}, {"prefix", "job/"}}) {}

  Task<void> prepare() override { co_await index_.make_ready(); }

  Task<bool> step(unsigned) override {
    Random& random = client_.random();
    if (random.one_in(2)) return submit();
    const bool deletes = random.one_in(4);
    return claim(1 + random.below(2), deletes);
  }

  Task<void> settle() override { co_await client_.transport().delay(std::chrono::seconds(2)); }

  Task<void> verify() override {
    co_await index_.make_ready();
    const Duration end = client_.recovery_deadline();
    for (drained_ = false; !drained_ && client_.transport().elapsed() < end;) {
      co_await claim(128, false);
      co_await client_.transport().delay(std::chrono::milliseconds(50));
    }
    const Values jobs = co_await client_.final_snapshot("job/");
    for (const auto& [key, value] : jobs) check_job(key, Json::parse(value));
    for (const auto& [key, mark] : winners_)
      client_.expect(jobs.contains(key) == (mark != deleted), "an acknowledged update stays", key);
    std::uint64_t vanished = 0;
    for (const std::string& key : submitted_)
      if (!jobs.contains(key) && !winners_.contains(key)) ++vanished;
    client_.expect(vanished <= deletes_in_doubt_, "no job is lost", std::to_string(vanished));
  }

 private:
  static constexpr const char* deleted = "deleted";

  void check_job(const std::string& key, const Json& job) {
    const std::string detail = key + ": " + job.dump();
    client_.expect(job.contains("marks"), "updates find every waiting job", detail);
    if (!job.contains("marks")) return;
    const std::string mark = job.at("marks").begin().key();
    client_.expect(
        job.at("marks").size() == 1 && (!winners_.contains(key) || winners_.at(key) == mark),
        "a job is claimed once", detail);
    if (const auto named = reported_.find(mark); named != reported_.end())
      client_.expect(named->second.contains(key), "an update reports all that it changed", detail);
  }

  Task<bool> submit() {
    const std::string key = "job/" + std::to_string(client_.unique());
    RestRequest put = client_.request("PUT", "kv", "/" + key, R"({"state":"waiting"})");
    const RestResponse response = co_await client_.send_idempotent(std::move(put));
    if (!client_.has_status(response, {201})) co_return false;
    submitted_.insert(key);
    co_return true;
  }

  Task<bool> claim(std::uint64_t limit, bool deletes) {
    // Workers start together, so that they find the same candidates.
    constexpr Duration beat = std::chrono::milliseconds(250);
    co_await client_.transport().delay(beat - client_.transport().elapsed() % beat);
    const std::string mark = deletes ? deleted : "m" + std::to_string(client_.unique());
    Json body{{"where", {{"state", "waiting"}}}, {"limit", limit}};
    if (deletes)
      body["delete"] = true;
    else
      body["patch"] = {{"state", "claimed"}, {"marks", {{mark, true}}}};
    const std::set<std::string> earlier = submitted_;
    const RestResponse response =
        co_await client_.send(client_.request("POST", "update", index_.path(), body.dump()));
    if (response.outcome == Outcome::unknown) {
      if (deletes) deletes_in_doubt_ += limit;
      co_return false;
    }
    std::set<std::string>& named = reported_[mark];
    if (!client_.has_status(response, {200})) co_return false;
    const Json result = Json::parse(response.body);
    const Json &items = result.at("items"), &unknown = result.at("unknown");
    client_.expect(items.size() <= limit, "an update keeps its limit", response.body);
    for (const Json& item : items) {
      const std::string key = item.at("key");
      client_.expect(winners_.emplace(key, mark).second, "a job is claimed once", response.body);
      named.insert(key);
    }
    for (const Json& key : unknown) named.insert(key.get<std::string>());
    if (deletes) deletes_in_doubt_ += unknown.size();
    drained_ = unknown.empty() && !result.at("more").get<bool>();
    if (drained_) co_await check_drained(earlier);
    co_return true;
  }

  /// `earlier` were submitted before an update that has reported no more matches.
  Task<void> check_drained(const std::set<std::string>& earlier) {
    const auto is_open = [this](const std::string& key) { return !winners_.contains(key); };
    std::vector<std::string> open;
    std::ranges::copy_if(earlier, std::back_inserter(open), is_open);
    if (open.empty()) co_return;
    const std::string key = open[client_.random().below(open.size())];
    const RestResponse job = co_await client_.send(client_.request("GET", "kv", "/" + key));
    if (job.status == 200)
      client_.expect(Json::parse(job.body).at("state") != "waiting",
                     "an update without more matches has skipped none", key);
  }

  RestClient& client_;
  RotatingIndex index_;
  std::set<std::string> submitted_;
  Values winners_;  // the mark of each job's acknowledged update
  std::map<std::string, std::set<std::string>> reported_;  // by mark: the keys that it may be on
  std::uint64_t deletes_in_doubt_ = 0;
  bool drained_ = false;  // by the latest update
};

}  // namespace

std::unique_ptr<Workload> make_job_workload(RestClient& client) {
  return std::make_unique<JobWorkload>(client);
}

}  // namespace ouro::consistency
