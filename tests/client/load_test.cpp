#include "client/load/load.hpp"
#include "client/load/http_session.hpp"
#include "tests/support/catch.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <vector>

namespace ouro::client::load_test {
namespace {

/// Answers every request that ends with an empty line, until its last client has left.
class TinyServer {
 public:
  TinyServer(int clients, int answers_each, std::string status = "200 OK")
      : answer_("HTTP/1.1 " + status + "\r\nContent-Length: 1\r\n\r\nx"),
        socket_(::socket(AF_INET, SOCK_STREAM, 0)),
        left_(clients) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    REQUIRE(::bind(socket_, reinterpret_cast<sockaddr*>(&address), size) == 0);
    REQUIRE(::listen(socket_, 16) == 0);
    REQUIRE(::getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size) == 0);
    port = ntohs(address.sin_port);
    for (int i = 0; i < clients; ++i)
      threads_.emplace_back([this, answers_each] { serve(answers_each); });
  }
  ~TinyServer() {
    ::shutdown(socket_, SHUT_RDWR);
    for (std::thread& thread : threads_) thread.join();
    ::close(socket_);
  }

  std::uint16_t port = 0;
  std::atomic<int> answered = 0;

 private:
  void serve(int answers) {
    const int client = ::accept(socket_, nullptr, nullptr);
    if (client < 0) return;
    std::string in(4096, '\0');
    while (answers-- != 0 && ::recv(client, in.data(), in.size(), 0) > 0) {
      ++answered;
      ::send(client, answer_.data(), answer_.size(), MSG_NOSIGNAL);
    }
    ::close(client);
    if (--left_ == 0) ::shutdown(socket_, SHUT_RDWR);  // nobody else is let in
  }

  std::string answer_;
  int socket_;
  std::atomic<int> left_;
  std::vector<std::thread> threads_;
};

LoadOptions options_for(const TinyServer& server, std::size_t connections) {
  LoadOptions options;
  options.nodes = {{"127.0.0.1", server.port}};
  options.connections = connections;
  options.duration = std::chrono::minutes(1);
  return options;
}

std::unique_ptr<Session> make_session() {
  return std::make_unique<HttpSession>(HttpSessionOptions{.host = "h"});
}

OperationSource reads(int count) {
  return [count]() mutable -> std::optional<Operation> {
    if (count-- == 0) return std::nullopt;
    return Operation{};
  };
}

TEST_CASE("every operation is carried out once, and the load ends with the last") {
  const TinyServer server(3, -1);
  const auto result = run_load(options_for(server, 3), make_session, reads(1000));
  REQUIRE(result.has_value());
  CHECK(result->operations() == 1000);
  CHECK(result->latency[0].total() == 1000);
  CHECK(result->failed + result->lost == 0);
}

TEST_CASE("what was refused is counted by its status") {
  const TinyServer server(1, -1, "503 Service Unavailable");
  const auto result = run_load(options_for(server, 1), make_session, reads(10));
  REQUIRE(result.has_value());
  CHECK(result->failed == 10);
  CHECK(result->refusals == std::map<unsigned, std::uint64_t>{{503, 10}});
}

TEST_CASE("the load continues after responses that close their connections") {
  const TinyServer server(4, 1, "507 Insufficient Storage\r\nConnection: close");
  const auto result = run_load(options_for(server, 1), make_session, reads(3));
  REQUIRE(result.has_value());
  CHECK(result->refusals == std::map<unsigned, std::uint64_t>{{507, 3}});
}

TEST_CASE("an open loop asks no faster than it was told") {
  const TinyServer server(2, -1);
  LoadOptions options = options_for(server, 2);
  options.rate = 1000;
  const auto result = run_load(options, make_session, reads(50));
  REQUIRE(result.has_value());
  CHECK(result->operations() == 50);
  CHECK(result->seconds > 0.048);
}

TEST_CASE("an open loop asks all servers alike") {
  const TinyServer one(4, -1), other(4, -1);
  LoadOptions options = options_for(one, 8);
  options.nodes.push_back({"127.0.0.1", other.port});
  options.rate = 1000;
  REQUIRE(run_load(options, make_session, reads(100)));
  CHECK(std::min(one.answered.load(), other.answered.load()) > 30);
}

TEST_CASE("a server that ends all connections ends the load") {
  const TinyServer server(2, 5);
  const auto result = run_load(options_for(server, 2), make_session, reads(-1));
  REQUIRE(!result.has_value());
  CHECK(result.error().code == ErrorCode::connection_lost);
}

TEST_CASE("a load without a server says so") {
  LoadOptions options;
  options.nodes = {{"127.0.0.1", 1}};
  CHECK(run_load(options, make_session, reads(1)).error().code == ErrorCode::unreachable);
}

}  // namespace
}  // namespace ouro::client::load_test
