// Sends one HTTP request again and again to a port on loopback, for bench/report_overload.py.
//
//     overload_load PORT CLIENTS RATE PATIENCE WARM_UP SECONDS <request
//
// Each "########" in the request becomes a random key. Requests arrive at RATE per second, and one
// that finds all clients busy is dropped. With a RATE of 0, each client sends its next request when
// the last has ended. A client closes its connection after PATIENCE seconds without a response.
// Prints as JSON how many requests were sent and how they ended, in the SECONDS after WARM_UP.
#include <arpa/inet.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <iterator>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr std::string_view key_marker = "########";
constexpr unsigned key_count = 4000;

struct Options {
  std::uint16_t port = 0;
  std::size_t clients = 0;
  double rate = 0, patience = 0, warm_up = 0, seconds = 0;
};

struct Counts {
  long sent = 0, succeeded = 0, rejected = 0, abandoned = 0, failed = 0;
};

struct Client {
  int socket = -1;
  bool busy = false;
  double began = 0;
  std::size_t written = 0;
  std::string request, response;
};

class Generator {
 public:
  Generator(Options options, std::string request)
      : options_(options), request_(std::move(request)), clients_(options.clients) {
    for (auto at = request_.find(key_marker); at != std::string::npos;
         at = request_.find(key_marker, at + key_marker.size()))
      markers_.push_back(at);
    for (Client& client : clients_) idle_.push_back(&client);
  }

  Counts run() {
    double arrived = 0, swept = 0;
    for (bool warm = false; now() < options_.warm_up + options_.seconds; poll()) {
      if (!warm && now() >= options_.warm_up) {
        warm = true;
        counts_ = {};
      }
      // A few at a time, so that responses are read in between.
      const double due = now() * options_.rate;
      for (int i = 0; i < 256 && !idle_.empty() && (options_.rate == 0 || arrived < due); ++i) {
        begin();
        ++arrived;
      }
      if (idle_.empty()) arrived = due;
      if (now() < swept + 0.01) continue;
      swept = now();
      for (Client& client : clients_)
        if (client.busy && swept > client.began + options_.patience)
          end(client, counts_.abandoned, true);
    }
    return counts_;
  }

 private:
  double now() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - start_).count();
  }

  void begin() {
    Client& client = *idle_.back();
    idle_.pop_back();
    if (client.request.empty()) client.request = request_;
    for (const std::size_t at : markers_) {
      auto key = random_() % key_count;
      for (std::size_t digit = key_marker.size(); digit-- > 0; key /= 10)
        client.request[at + digit] = static_cast<char>('0' + key % 10);
    }
    client.busy = true;
    client.began = now();
    client.written = 0;
    client.response.clear();
    ++counts_.sent;
    if (client.socket < 0 && !connect(client)) return end(client, counts_.failed, true);
    write(client);
  }

  bool connect(Client& client) const {
    const sockaddr_in address{AF_INET, htons(options_.port), {htonl(INADDR_LOOPBACK)}, {}};
    epoll_event event{EPOLLIN | EPOLLOUT | EPOLLET, {&client}};
    client.socket = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    const int result =
        ::connect(client.socket, reinterpret_cast<const sockaddr*>(&address), sizeof address);
    return (result == 0 || errno == EINPROGRESS) &&
           ::epoll_ctl(poller_, EPOLL_CTL_ADD, client.socket, &event) == 0;
  }

  /// A broken connection is noticed when it is read.
  static void write(Client& client) {
    while (client.written < client.request.size()) {
      const ssize_t count = ::send(client.socket, client.request.data() + client.written,
                                   client.request.size() - client.written, MSG_NOSIGNAL);
      if (count < 0) return;
      client.written += static_cast<std::size_t>(count);
    }
  }

  void read(Client& client) {
    while (client.busy) {
      const ssize_t count = ::recv(client.socket, buffer_.data(), buffer_.size(), 0);
      if (count < 0 && errno == EAGAIN) return;
      if (count <= 0) return end(client, counts_.failed, true);
      client.response.append(buffer_.data(), static_cast<std::size_t>(count));
      end_if_complete(client);
    }
  }

  void end_if_complete(Client& client) {
    constexpr std::string_view length_field = "Content-Length: ";
    constexpr auto absent = std::string_view::npos;
    const std::string_view response = client.response;
    const std::size_t head_size = response.find("\r\n\r\n");
    if (head_size == absent) return;
    const std::string_view head = response.substr(0, head_size);
    const std::string_view body = response.substr(head_size + 4);
    if (const std::size_t at = head.find(length_field);
        at != absent && body.size() < std::strtoul(&head[at + length_field.size()], nullptr, 10))
      return;
    const bool closes = head.find("Connection: close") != absent;
    const bool operations_failed =
        body.find(R"({"status":5)") != absent || body.find(R"({"status":429)") != absent;
    if (head.starts_with("HTTP/1.1 2") && !operations_failed)
      end(client, counts_.succeeded, closes);
    else
      end(client, body.find("overloaded") != absent ? counts_.rejected : counts_.failed, closes);
  }

  void end(Client& client, long& outcome, bool closes) {
    ++outcome;
    client.busy = false;
    idle_.push_back(&client);
    if (!closes) return;
    ::close(client.socket);
    client.socket = -1;
  }

  void poll() {
    std::array<epoll_event, 1024> events{};
    const int count = ::epoll_wait(poller_, events.data(), events.size(),
                                   options_.rate == 0 && !idle_.empty() ? 0 : 1);
    for (int i = 0; i < count; ++i) {
      Client& client = *static_cast<Client*>(events[i].data.ptr);
      if (client.busy) write(client);
      if (events[i].events != EPOLLOUT) read(client);
    }
  }

  const Options options_;
  const std::string request_;
  const std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  const int poller_ = ::epoll_create1(0);
  std::vector<std::size_t> markers_;
  std::vector<Client> clients_;
  std::vector<Client*> idle_;
  std::vector<char> buffer_ = std::vector<char>(256 << 10);
  std::minstd_rand random_{std::random_device()()};
  Counts counts_;
};

}  // namespace

int main(int count, char** words) {
  if (count != 7) {
    std::fputs("usage: overload_load PORT CLIENTS RATE PATIENCE WARM_UP SECONDS <request\n",
               stderr);
    return 2;
  }
  const auto number = [words](int index) { return std::strtod(words[index], nullptr); };
  const Options options{static_cast<std::uint16_t>(number(1)),
                        static_cast<std::size_t>(number(2)),
                        number(3),
                        number(4),
                        number(5),
                        number(6)};
  const Counts counts =
      Generator(options, std::string(std::istreambuf_iterator<char>(std::cin), {})).run();
  std::printf(R"({"sent":%ld,"succeeded":%ld,"rejected":%ld,"abandoned":%ld,"failed":%ld})"
              "\n",
              counts.sent, counts.succeeded, counts.rejected, counts.abandoned, counts.failed);
}
