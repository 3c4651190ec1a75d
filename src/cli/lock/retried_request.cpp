#include "cli/lock/retried_request.hpp"

#include "cli/process.hpp"

#include <algorithm>
#include <atomic>
#include <ctime>
#include <thread>
#include <utility>

namespace ouro::cli {

struct RetriedRequest::Attempt {
  Uptime sent{};
  std::size_t node = 0;
  std::optional<Result<client::Answer>> answer;  // written before `ended`
  std::atomic<bool> ended = false;
};

Uptime uptime() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return Uptime(time.tv_sec * 1000 + time.tv_nsec / 1'000'000);
}

RetriedRequest::RetriedRequest(Connection connection, std::size_t first_node, Plan plan)
    : connection_(std::move(connection)), first_node_(first_node), plan_(std::move(plan)) {}

void RetriedRequest::start_attempt() {
  const auto attempt = running_.emplace_back(std::make_shared<Attempt>());
  attempt->sent = uptime();
  attempt->node = (first_node_ + started_++) % connection_.nodes.size();
  next_attempt_ = attempt->sent + plan_.hedge_after;
  std::thread([attempt, plan = plan_, node = connection_.nodes[attempt->node],
               credentials = connection_.credentials] {
    client::Client client({node}, credentials);
    std::vector<std::pair<std::string, std::string>> fields;
    if (!plan.body.empty()) fields.emplace_back("Content-Type", "application/json");
    attempt->answer.emplace(
        client.send(plan.method, plan.target, plan.body, std::move(fields), plan.timeout));
    attempt->ended = true;
    notify(own_pid());
  }).detach();
}

std::optional<RetriedRequest::Response> RetriedRequest::poll() {
  constexpr Uptime retry_pause(50);
  for (auto at = running_.begin(); at != running_.end();) {
    if (!(*at)->ended) {
      ++at;
      continue;
    }
    const std::shared_ptr<Attempt> attempt = *at;
    at = running_.erase(at);
    Result<client::Answer>& answer = *attempt->answer;
    if (answer && answer->status < 500 && answer->status != 429)
      return Response{*std::move(answer), attempt->sent, attempt->node};
    if (!answer && (answer.error().code == ErrorCode::unreachable ||
                    answer.error().code == ErrorCode::untrusted))
      ++refused_;
    last_failure_ = std::move(answer);
    next_attempt_ = std::min(next_attempt_, uptime() + retry_pause);
  }
  if (uptime() >= next_attempt_) start_attempt();
  return std::nullopt;
}

}  // namespace ouro::cli
