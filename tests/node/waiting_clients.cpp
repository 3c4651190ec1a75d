#include "tests/node/waiting_clients.hpp"

#include "runtime/url.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_transport.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <string_view>
#include <utility>

namespace ouro::node {
namespace {

/// The requests of one client in one process of its node. It runs on a loop of that process and
/// dies with it.
class WaitingConnection {
 public:
  static Task<void> run(SimCluster& cluster, std::shared_ptr<WaitingClient> client,
                        std::size_t loop) {
    WaitingConnection connection(cluster, *client, loop);
    while (!client->stopped && !cluster.failure(client->node)) co_await connection.request();
  }

 private:
  static constexpr Duration retry_pause = std::chrono::seconds(1);

  WaitingConnection(SimCluster& cluster, WaitingClient& client, std::size_t loop)
      : cluster_(cluster),
        client_(client),
        handler_(cluster.node(client.node).http(loop)),
        clock_(cluster.machine(client.node).world().loop(loop).clock()) {}

  consistency::RestRequest next_request() const {
    if (!client_.lease.empty())
      return {"POST", client_.lock_target, R"({"wait":10,"lease":")" + client_.lease + "\"}"};
    const WatchRequest& watch = client_.watch;
    std::string target = "/v1/watch/" + watch.bucket + "?prefix=" + watch.prefix + "&since=";
    target += client_.cursor.empty() ? "now" : percent_encode(client_.cursor, false);
    if (watch.poll_timeout) {
      // The first poll only fetches a cursor.
      const auto ms =
          client_.cursor.empty() ? 1 : *watch.poll_timeout / std::chrono::milliseconds(1);
      target += "&feed=longpoll&timeout=" + std::to_string(ms);
    }
    return {"GET", target};
  }

  Task<void> request() {
    if (!client_.open_since) client_.open_since = cluster_.clock().now();
    const HttpResponse response = co_await answer_rest(handler_, clock_, next_request());
    const std::string_view body = response.body.view();
    if (response.stream)
      co_await follow(response.stream);
    else if (response.status == 202)
      ++client_.lock_waits;
    else if (response.status == 200 && client_.lease.empty())
      take_poll(body);
    else
      take_problem(body);
    if (!client_.open_since) co_await sleep_until(clock_, clock_.now() + retry_pause);
  }

  Task<void> follow(std::shared_ptr<HttpBodySource> stream) {
    client_.stream = stream;
    std::string text, event;
    while (!client_.stopped) {
      const Result<SharedBytes> piece = co_await stream->next();
      if (!piece || piece->view().empty()) break;
      text += piece->view();
      for (std::size_t end = 0; (end = text.find('\n')) != std::string::npos;
           text.erase(0, end + 1)) {
        const std::string_view line(text.data(), end);
        if (line.starts_with("id: ")) client_.cursor = line.substr(4);
        if (line.starts_with("event: ")) event = line.substr(7);
        if (line.starts_with("data: ")) take_event(event, line.substr(6));
      }
    }
    if (client_.open_since) give_up("the stream ended without an error event");
  }

  void take_event(const std::string& event, std::string_view data) {
    if (event == "put")
      client_.delivered.insert(nlohmann::json::parse(data).at("key").get<std::string>());
    else if (event != "cursor")
      take_problem(data);
  }

  void take_poll(std::string_view body) {
    const nlohmann::json changes = nlohmann::json::parse(body);
    if (changes.value("resync", false) || changes.contains("ended")) return give_up(body);
    for (const nlohmann::json& event : changes.at("events"))
      client_.delivered.insert(event.at("key").get<std::string>());
    client_.cursor = changes.at("cursor").get<std::string>();
  }

  void take_problem(std::string_view problem) {
    if (!nlohmann::json::parse(problem).value("retryable", false)) return give_up(problem);
    client_.open_since.reset();
    client_.failed_at = cluster_.clock().now();
    client_.failure = problem;
  }

  /// The client starts again without a cursor.
  void give_up(std::string_view response) {
    client_.open_since.reset();
    client_.unexpected = response;
    client_.cursor.clear();
  }

  SimCluster& cluster_;
  WaitingClient& client_;
  HttpHandler& handler_;
  Clock& clock_;
};

}  // namespace

WaitingClients::WaitingClients(SimCluster& cluster)
    : cluster_(cluster), life_(cluster.scheduler().new_life()) {
  connect_regularly();
}

WaitingClients::~WaitingClients() {
  cluster_.scheduler().kill(life_);
  for (const std::shared_ptr<WaitingClient>& client : clients_) {
    client->stopped = true;
    if (const auto stream = client->stream.lock()) stream->stop(HttpStop::client_gone);
  }
}

void WaitingClients::add_watch(NodeId node, WatchRequest request) {
  clients_.push_back(
      std::make_shared<WaitingClient>(WaitingClient{.node = node, .watch = std::move(request)}));
}

void WaitingClients::add_lock_waiter(NodeId node, std::string target, std::string lease) {
  clients_.push_back(std::make_shared<WaitingClient>(
      WaitingClient{.node = node, .lock_target = std::move(target), .lease = std::move(lease)}));
}

void WaitingClients::connect_regularly() {
  sim::Scheduler& scheduler = cluster_.scheduler();
  for (std::size_t index = 0; index < clients_.size(); ++index) {
    const std::shared_ptr<WaitingClient>& client = clients_[index];
    sim::Machine& machine = cluster_.machine(client->node);
    if (!cluster_.ready(client->node) || client->boot == machine.boots()) continue;
    client->boot = machine.boots();
    client->open_since.reset();
    sim::spawn(scheduler, machine.world().life(),
               WaitingConnection::run(cluster_, client, index % machine.options().loops));
  }
  scheduler.add(life_, scheduler.now() + std::chrono::milliseconds(500),
                sim::Scheduler::Handler([this] { connect_regularly(); }));
}

}  // namespace ouro::node
