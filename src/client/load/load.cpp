#include "client/load/load.hpp"

#include "client/load/tls_channel.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <utility>

namespace ouro::client {
namespace {

using SteadyClock = std::chrono::steady_clock;
using Moment = SteadyClock::time_point;

/// A connected socket, or -1.
int dial(const Endpoint& node) {
  addrinfo hints{}, *found = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  if (::getaddrinfo(node.host.c_str(), std::to_string(node.port).c_str(), &hints, &found) != 0)
    return -1;
  int socket = -1;
  for (const addrinfo* at = found; at != nullptr && socket < 0; at = at->ai_next) {
    socket = ::socket(at->ai_family, at->ai_socktype | SOCK_CLOEXEC, at->ai_protocol);
    if (socket >= 0 && ::connect(socket, at->ai_addr, at->ai_addrlen) != 0) {
      ::close(socket);
      socket = -1;
    }
  }
  ::freeaddrinfo(found);
  if (socket < 0) return -1;
  const int yes = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  return socket;
}

class Connection {
 public:
  Connection(Endpoint node, const SessionMaker& make_session, TlsClientContext context)
      : node_(std::move(node)), make_session_(make_session), context_(std::move(context)) {}
  ~Connection() { close(); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  Status open(int poll) {
    close();
    socket_ = dial(node_);
    if (socket_ < 0) return cannot_connect();
    if (const Status secured = node_.tls ? handshake() : Status(); !secured) {
      close();
      return Error{secured.error().code, node_.url() + ": " + secured.error().message};
    }
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.ptr = this;
    if (::epoll_ctl(poll, EPOLL_CTL_ADD, socket_, &event) != 0) return cannot_connect();
    in_.clear();
    out_.clear();
    session_ = make_session_();
    session_->open(out_);
    return flush() ? Status() : cannot_connect();
  }

  void ask(const Operation& operation, Moment since) {
    asked_ = operation;
    since_ = since;
    busy_ = true;
    session_->ask(operation, out_);
  }

  /// Sends all there is. Requests are small, so a full socket buffer is waited for.
  bool flush() {
    const bool sent = tls_ ? tls_->encrypt(out_) && send(tls_->take_output()) : send(out_);
    out_.clear();
    return sent;
  }

  /// What the server said since the last time; false if it ended the connection. `piece` is room to
  /// read into, which all connections share.
  bool receive(std::span<char> piece) {
    const ssize_t count = ::recv(socket_, piece.data(), piece.size(), MSG_DONTWAIT);
    if (count <= 0) return count < 0 && (errno == EAGAIN || errno == EINTR);
    const std::string_view received(piece.data(), static_cast<std::size_t>(count));
    if (!tls_) {
      in_.append(received);
      return true;
    }
    const std::size_t before = in_.size();
    // A last response can arrive together with the end of the connection.
    return tls_->decrypt(received, in_) || in_.size() > before;
  }

  /// Nothing: the answer is not complete.
  std::optional<Session::Taken> take() {
    while (!in_.empty()) {
      const Session::Taken taken = session_->take(in_, out_);
      in_.erase(0, taken.bytes);
      if (taken.answered) busy_ = false;
      if (taken.answered || taken.broken) return taken;
      if (taken.bytes == 0) break;
    }
    return std::nullopt;
  }

  void close() {
    if (socket_ >= 0) ::close(socket_);
    socket_ = -1;
    busy_ = false;
  }

  bool is_open() const { return socket_ >= 0; }
  bool busy() const { return busy_; }
  const Operation& asked() const { return asked_; }
  Moment since() const { return since_; }

 private:
  static Error cannot_connect() {
    return {ErrorCode::unreachable, std::string("cannot connect: ") + std::strerror(errno)};
  }

  bool send(std::string_view bytes) const {
    while (!bytes.empty()) {
      const ssize_t count = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return false;
      bytes.remove_prefix(static_cast<std::size_t>(count));
    }
    return true;
  }

  /// Blocks, as connecting does.
  Status handshake() {
    const timeval patience{10, 0};
    ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    tls_.emplace(context_, node_.host);
    std::array<char, 4096> piece{};
    for (ssize_t count = 0;;) {
      const Result<bool> finished =
          tls_->handshake({piece.data(), static_cast<std::size_t>(count)});
      if (!finished) return finished.error();
      if (!send(tls_->take_output())) return cannot_connect();
      if (*finished) return {};
      count = ::recv(socket_, piece.data(), piece.size(), 0);
      if (count <= 0) return Error{ErrorCode::unreachable, "the TLS handshake got no response"};
    }
  }

  Endpoint node_;
  const SessionMaker& make_session_;
  TlsClientContext context_;
  std::optional<TlsChannel> tls_;
  int socket_ = -1;
  std::unique_ptr<Session> session_;
  std::string in_, out_;
  Operation asked_;
  Moment since_;
  bool busy_ = false;
};

class Load {
 public:
  Load(const LoadOptions& options, const SessionMaker& make_session, const OperationSource& next,
       const TlsClientContext& tls)
      : options_(options),
        next_(next),
        poll_(::epoll_create1(EPOLL_CLOEXEC)),
        waiting_(std::min(options.nodes.size(), options.connections)) {
    for (std::size_t i = 0; i < options.connections; ++i)
      connections_.push_back(
          std::make_unique<Connection>(options.nodes[i % options.nodes.size()], make_session, tls));
  }
  ~Load() { ::close(poll_); }
  Load(const Load&) = delete;
  Load& operator=(const Load&) = delete;

  Result<LoadResult> run() {
    for (const auto& connection : connections_)
      if (const Status opened = connection->open(poll_); !opened) return opened.error();
    began_ = now_ = SteadyClock::now();
    counted_from_ = began_ + options_.warm_up;
    const Moment end = counted_from_ + options_.duration;
    while (now_ < end && !(ended_ && busy() == 0)) {
      start();
      wait(end);
      if (std::ranges::none_of(connections_, [](const auto& each) { return each->is_open(); }))
        return Error{ErrorCode::connection_lost, "the server has closed all connections"};
      report();
    }
    result_.seconds = seconds_counted();
    result_.unfinished = options_.rate > 0 ? due() - started_ + busy() : 0;
    return std::move(result_);
  }

 private:
  struct Started {
    Operation operation;
    Moment since;
  };

  /// Operations in flight, with those that wait for a connection.
  std::size_t busy() const {
    auto count = static_cast<std::size_t>(
        std::ranges::count_if(connections_, [](const auto& each) { return each->busy(); }));
    for (const std::deque<Started>& queue : waiting_) count += queue.size();
    return count;
  }

  void send(Connection& connection, const Started& started) {
    connection.ask(started.operation, started.since);
    if (!connection.flush()) lose(connection);
  }

  /// Opening more connections instead would measure their handshakes.
  void send_waiting(std::size_t node) {
    std::deque<Started>& queue = waiting_[node];
    for (std::size_t i = node; i < connections_.size() && !queue.empty(); i += waiting_.size()) {
      Connection& connection = *connections_[i];
      if (connection.busy()) continue;
      if (connection.is_open() || connection.open(poll_))
        send(connection, queue.front());
      else if (now_ >= counted_from_)
        ++result_.lost;
      queue.pop_front();
    }
  }

  /// Operations that should have been started by now.
  std::uint64_t due() const {
    const double seconds = std::chrono::duration<double>(now_ - began_).count();
    return static_cast<std::uint64_t>(seconds * options_.rate) + 1;
  }

  Moment due_at(std::uint64_t number) const {
    const std::chrono::duration<double> after(static_cast<double>(number) / options_.rate);
    return began_ + std::chrono::duration_cast<SteadyClock::duration>(after);
  }

  void start() {
    for (std::size_t node = 0; node < waiting_.size(); ++node) send_waiting(node);
    if (options_.rate > 0 && due() <= started_) return;
    // Another node each time: else at a low rate the first would be asked nearly all.
    const std::size_t first = started_ % options_.nodes.size();
    std::size_t room = options_.connections - busy();
    for (std::size_t i = 0; i < connections_.size() && room > 0; ++i) {
      Connection& connection = *connections_[(first + i) % connections_.size()];
      if (connection.busy()) continue;
      if (!connection.is_open() && !connection.open(poll_)) continue;
      if (!ask(connection)) return;
      --room;
    }
  }

  /// False if there is nothing to ask just now.
  bool ask(Connection& idle) {
    if (ended_ || (options_.rate > 0 && due() <= started_)) return false;
    const std::optional<Operation> operation = next_();
    ended_ = !operation;
    if (ended_) return false;
    const Started started{*operation, options_.rate > 0 ? due_at(started_) : now_};
    ++started_;
    if (options_.route) {
      const std::size_t node = options_.route(*operation) % waiting_.size();
      waiting_[node].push_back(started);
      send_waiting(node);
    } else {
      send(idle, started);
    }
    return true;
  }

  void wait(Moment end) {
    constexpr int events_max = 128;
    constexpr std::chrono::nanoseconds longest = std::chrono::milliseconds(100);
    std::chrono::nanoseconds time = std::min<std::chrono::nanoseconds>(longest, end - now_);
    if (options_.rate > 0 && busy() < options_.connections)
      time = std::min<std::chrono::nanoseconds>(time, due_at(started_) - now_);
    time = std::max(time, std::chrono::nanoseconds(0));
    const timespec timeout{time / std::chrono::seconds(1),
                           (time % std::chrono::seconds(1)).count()};
    epoll_event events[events_max];
    const int count = ::epoll_pwait2(poll_, events, events_max, &timeout, nullptr);
    now_ = SteadyClock::now();
    for (int i = 0; i < count; ++i) serve(*static_cast<Connection*>(events[i].data.ptr));
  }

  void serve(Connection& connection) {
    if (!connection.receive(piece_)) return lose(connection);
    const std::optional<Session::Taken> taken = connection.take();
    if (!connection.flush()) return lose(connection);
    if (!taken) return;
    now_ = SteadyClock::now();
    if (taken->answered) count(connection, *taken);
    // A server that ends the connection with its response, as an unready node does, still runs.
    if (taken->broken && !(taken->answered && connection.open(poll_))) return lose(connection);
    ask(connection);
  }

  void count(const Connection& connection, const Session::Taken& taken) {
    if (options_.answered) options_.answered(connection.asked());
    if (now_ < counted_from_) return;
    const auto time =
        std::chrono::duration_cast<std::chrono::nanoseconds>(now_ - connection.since());
    const auto action = static_cast<std::size_t>(connection.asked().action);
    result_.latency[action].add(HistogramBuckets::index(static_cast<std::uint64_t>(
                                    std::max<std::int64_t>(time.count(), 0))),
                                1);
    if (taken.ok) return;
    ++result_.failed;
    ++result_.refusals[taken.status];
  }

  void lose(Connection& connection) {
    if (connection.busy() && now_ >= counted_from_) ++result_.lost;
    connection.close();
  }

  void report() {
    if (!options_.progress || now_ < report_at_ || now_ < counted_from_) return;
    report_at_ = now_ + std::chrono::seconds(1);
    result_.seconds = seconds_counted();
    options_.progress(result_);
  }

  double seconds_counted() const {
    return std::max(0.0, std::chrono::duration<double>(now_ - counted_from_).count());
  }

  const LoadOptions& options_;
  const OperationSource& next_;
  const int poll_;
  std::vector<std::deque<Started>> waiting_;  // by node; at most `connections` in all
  std::vector<std::unique_ptr<Connection>> connections_;
  Moment began_, now_, counted_from_, report_at_;
  std::uint64_t started_ = 0;
  bool ended_ = false;
  std::vector<char> piece_ = std::vector<char>(65536);
  LoadResult result_;
};

}  // namespace

std::uint64_t LoadResult::operations() const {
  std::uint64_t sum = 0;
  for (const HistogramCounts& counts : latency) sum += counts.total();
  return sum;
}

HistogramCounts LoadResult::all() const {
  HistogramCounts all;
  for (const HistogramCounts& counts : latency) all += counts;
  return all;
}

Result<LoadResult> run_load(const LoadOptions& options, const SessionMaker& make_session,
                            const OperationSource& next) {
  if (options.nodes.empty() || options.connections == 0)
    return Error{ErrorCode::invalid_argument,
                 "a load test requires at least one node and one connection"};
  Result<TlsClientContext> tls = TlsClientContext();
  if (std::ranges::any_of(options.nodes, &Endpoint::tls))
    tls = make_tls_client_context(options.credentials, options.alpn);
  if (!tls) return tls.error();
  return Load(options, make_session, next, *tls).run();
}

}  // namespace ouro::client
