#include "cli/demo/link_proxy.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <future>
#include <list>
#include <thread>
#include <utility>

namespace ouro::cli {
namespace {

using Tcp = boost::asio::ip::tcp;
using SocketError = boost::system::error_code;
using LinkClock = std::chrono::steady_clock;

/// Per direction of a connection. Beyond it the sender is not read, as with a full TCP window.
constexpr std::size_t delayed_bytes_max = std::size_t{8} << 20;
constexpr std::chrono::milliseconds accept_pause{50};

/// One proxied connection. Its pending operations keep it alive.
class Tunnel : public std::enable_shared_from_this<Tunnel> {
 public:
  Tunnel(Tcp::socket caller, LinkClock::duration delay)
      : caller_(std::move(caller)),
        target_(caller_.get_executor()),
        outward_(caller_, target_),
        inward_(target_, caller_),
        delay_(delay) {}

  void start(std::uint16_t port) {
    if (cut_) return read(outward_);
    target_.async_connect({boost::asio::ip::address_v4::loopback(), port},
                          [self = shared_from_this()](const SocketError& error) {
                            if (error) return self->close();
                            SocketError ignored;
                            self->caller_.set_option(Tcp::no_delay(true), ignored);
                            self->target_.set_option(Tcp::no_delay(true), ignored);
                            self->read(self->outward_);
                            self->read(self->inward_);
                          });
  }

  /// A stream that has lost bytes cannot continue, so restoring closes it.
  void set_cut(bool cut) {
    if (cut_ && !cut) close();
    cut_ = cut_ || cut;
  }

 private:
  struct Chunk {
    LinkClock::time_point due;
    std::string bytes;  ///< Empty: the end of the stream.
  };
  struct Direction {
    Direction(Tcp::socket& source, Tcp::socket& sink)
        : from(&source), to(&sink), timer(source.get_executor()) {}

    Tcp::socket* from;
    Tcp::socket* to;
    boost::asio::steady_timer timer;
    std::array<char, std::size_t{64} << 10> buffer{};
    std::deque<Chunk> delayed;
    std::size_t delayed_bytes = 0;
    bool paused = false;
  };

  void read(Direction& way) {
    way.from->async_read_some(
        boost::asio::buffer(way.buffer),
        [self = shared_from_this(), &way](const SocketError& error, std::size_t count) {
          self->received(way, error ? 0 : count);
        });
  }

  void received(Direction& way, std::size_t count) {
    way.delayed.push_back({LinkClock::now() + delay_, std::string(way.buffer.data(), count)});
    way.delayed_bytes += count;
    if (way.delayed.size() == 1) wait(way);
    if (count == 0) return;
    way.paused = way.delayed_bytes >= delayed_bytes_max;
    if (!way.paused) read(way);
  }

  void wait(Direction& way) {
    way.timer.expires_at(way.delayed.front().due);
    way.timer.async_wait(
        [self = shared_from_this(), &way](const SocketError&) { self->forward(way); });
  }

  void forward(Direction& way) {
    const std::string& bytes = way.delayed.front().bytes;
    if (bytes.empty()) {
      if (!cut_) close();
      return;
    }
    if (cut_) return forwarded(way);
    boost::asio::async_write(
        *way.to, boost::asio::buffer(bytes),
        [self = shared_from_this(), &way](const SocketError& error, std::size_t) {
          if (error) return self->close();
          self->forwarded(way);
        });
  }

  void forwarded(Direction& way) {
    way.delayed_bytes -= way.delayed.front().bytes.size();
    way.delayed.pop_front();
    if (!way.delayed.empty()) wait(way);
    if (way.delayed_bytes < delayed_bytes_max && std::exchange(way.paused, false)) read(way);
  }

  void close() {
    SocketError ignored;
    caller_.close(ignored);
    target_.close(ignored);
  }

  Tcp::socket caller_;
  Tcp::socket target_;
  Direction outward_;
  Direction inward_;
  LinkClock::duration delay_;
  bool cut_ = false;
};

struct RouteListener {
  LinkRoute route;
  Tcp::acceptor acceptor;
  boost::asio::steady_timer pause;
  std::vector<std::weak_ptr<Tunnel>> tunnels{};
};

}  // namespace

struct LinkProxy::Impl {
  bool is_cut(const LinkRoute& route) const {
    return std::ranges::any_of(cut, [&route](const std::string& region) {
      return region == route.from_region || region == route.to_region;
    });
  }

  void accept(RouteListener& listener) {
    listener.acceptor.async_accept([this, &listener](const SocketError& error, Tcp::socket caller) {
      if (error) return accept_later(listener);
      const auto tunnel = std::make_shared<Tunnel>(std::move(caller), delay);
      std::erase_if(listener.tunnels, [](const auto& other) { return other.expired(); });
      listener.tunnels.push_back(tunnel);
      tunnel->set_cut(is_cut(listener.route));
      tunnel->start(listener.route.target_port);
      accept(listener);
    });
  }

  /// An error such as a lack of descriptors would repeat at once.
  void accept_later(RouteListener& listener) {
    listener.pause.expires_after(accept_pause);
    listener.pause.async_wait([this, &listener](const SocketError&) { accept(listener); });
  }

  void apply_cut() {
    for (const RouteListener& listener : listeners)
      for (const std::weak_ptr<Tunnel>& weak : listener.tunnels)
        if (const std::shared_ptr<Tunnel> tunnel = weak.lock())
          tunnel->set_cut(is_cut(listener.route));
  }

  boost::asio::io_context context;
  LinkClock::duration delay{};
  std::list<RouteListener> listeners;  // this and `cut` belong to the thread
  std::vector<std::string> cut;
  std::thread thread;
};

LinkProxy::LinkProxy(std::chrono::milliseconds round_trip) : impl_(std::make_unique<Impl>()) {
  impl_->delay = LinkClock::duration(round_trip) / 2;
  impl_->thread = std::thread([&context = impl_->context] {
    const auto work = boost::asio::make_work_guard(context);
    context.run();
  });
}

LinkProxy::~LinkProxy() {
  impl_->context.stop();
  impl_->thread.join();
}

Result<std::uint16_t> LinkProxy::open(LinkRoute route) {
  RouteListener listener{std::move(route), Tcp::acceptor(impl_->context),
                         boost::asio::steady_timer(impl_->context)};
  SocketError error;
  Tcp::endpoint endpoint(boost::asio::ip::address_v4::loopback(), 0);
  listener.acceptor.open(endpoint.protocol(), error);
  if (!error) listener.acceptor.bind(endpoint, error);
  if (!error) listener.acceptor.listen(Tcp::acceptor::max_listen_connections, error);
  if (!error) endpoint = listener.acceptor.local_endpoint(error);
  if (error)
    return Error{ErrorCode::io, "cannot listen for the link between regions: " + error.message()};
  boost::asio::post(impl_->context, [&impl = *impl_, opened = std::move(listener)]() mutable {
    impl.accept(impl.listeners.emplace_back(std::move(opened)));
  });
  return endpoint.port();
}

void LinkProxy::set_cut(std::vector<std::string> regions) {
  std::promise<void> applied;
  const std::future<void> result = applied.get_future();
  boost::asio::post(impl_->context, [this, &regions, applied = std::move(applied)]() mutable {
    impl_->cut = std::move(regions);
    impl_->apply_cut();
    applied.set_value();
  });
  result.wait();
}

}  // namespace ouro::cli
