// Runs the workloads against real nodes on the loopback interface, while
// tests/integration/consistency_test.py injects faults.
//
// usage: process_campaign BUCKET SHARDS SECONDS SEED PORT...
//
// Prints "running" when faults may begin and "ran" when they must end, waits for a line on standard
// input, and prints the step counts and the violations. Exits with 1 if there are violations.
#include "net/http/http_client.hpp"
#include "runtime/coroutine.hpp"
#include "tests/consistency/campaign.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <iostream>

namespace ouro::consistency {
namespace {

Task<RestResponse> fetch_blocking(std::uint16_t port, RestRequest request) {
  net::HttpClientRequest sent;
  sent.method = std::move(request.method);
  sent.port = port;
  sent.target = std::move(request.target);
  sent.fields = std::move(request.fields);
  sent.body = std::move(request.body);
  sent.timeout = std::chrono::duration_cast<std::chrono::milliseconds>(request.timeout);
  Result<net::HttpClientResponse> received = net::fetch(sent);
  RestResponse response;
  response.delivered = received || received.error().code != ErrorCode::unreachable;
  if (!received) co_return response;
  response.status = received->status;
  const std::string_view etag = received->field("ETag");
  if (etag.size() > 2) response.etag = etag.substr(1, etag.size() - 2);
  response.expires = received->field("Ouro-Expires");
  response.body = std::move(received->body);
  co_return response;
}

class HttpTransport final : public Transport {
 public:
  HttpTransport(std::vector<std::uint16_t> ports, std::size_t clients)
      : ports_(std::move(ports)), threads_(clients) {}

  Task<RestResponse> send(std::uint64_t node, RestRequest request) override {
    Task<RestResponse> fetching = fetch_blocking(ports_[node % ports_.size()], std::move(request));
    co_return co_await asio::co_spawn(threads_, std::move(fetching), asio::use_awaitable);
  }

  Task<void> delay(Duration time) override {
    const auto executor = co_await asio::this_coro::executor;
    asio::steady_timer timer(executor, time);
    co_await timer.async_wait(asio::use_awaitable);
  }

  Duration elapsed() const override { return std::chrono::steady_clock::now() - began_; }

 private:
  std::vector<std::uint16_t> ports_;
  asio::thread_pool threads_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

void complete(Task<void> task) {
  asio::io_context context(1);
  asio::co_spawn(context, std::move(task), [](const std::exception_ptr& escaped) {
    if (escaped) std::rethrow_exception(escaped);
  });
  context.run();
}

int run_campaign(const std::vector<std::string>& arguments) {
  CampaignOptions options;
  options.bucket = arguments[0];
  options.shards = static_cast<unsigned>(std::stoul(arguments[1]));
  options.seed = std::stoull(arguments[3]);
  options.think_time = std::chrono::milliseconds(200);
  std::vector<std::uint16_t> ports;
  for (std::size_t i = 4; i < arguments.size(); ++i)
    ports.push_back(static_cast<std::uint16_t>(std::stoul(arguments[i])));
  HttpTransport transport(std::move(ports), options.workloads.size() * options.clients);
  Campaign campaign(transport, options);

  complete(campaign.prepare());
  std::cout << "running\n" << std::flush;
  complete(campaign.run(std::chrono::seconds(std::stoul(arguments[2]))));
  std::cout << "ran\n" << std::flush;
  std::cin.get();
  complete(campaign.verify());
  for (const auto& [name, steps] : campaign.steps())
    std::cout << "steps " << name << ' ' << steps.acknowledged << ' ' << steps.attempted << '\n';
  for (const std::string& violation : campaign.violations())
    std::cout << "violation " << violation << '\n';
  return campaign.violations().empty() ? 0 : 1;
}

}  // namespace
}  // namespace ouro::consistency

int main(int count, char** words) {
  if (count >= 6) return ouro::consistency::run_campaign({words + 1, words + count});
  std::cerr << "usage: process_campaign BUCKET SHARDS SECONDS SEED PORT...\n";
  return 2;
}
