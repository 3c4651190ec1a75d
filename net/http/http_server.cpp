#include "net/http/http_server.hpp"

#include "base/address_text.hpp"
#include "net/http/http_connection.hpp"
#include "net/http/http_handshakes.hpp"
#include "net/os/file_limit.hpp"
#include "net/tls/tls_endpoint.hpp"
#include "runtime/time_text.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <sys/socket.h>

#include <cerrno>
#include <cstdint>
#include <utility>

namespace ouro::net {
namespace {

using boost::system::error_code;
using tcp = asio::ip::tcp;

/// Connections over the bound that get a proper answer at the same time; more are just closed.
constexpr std::size_t refusals_max = 64;
/// Connections that are accepted in one turn of the loop. A turn of a busy loop is long, and with
/// one per turn a new client would wait that long for each client before it.
constexpr std::size_t accepts_per_turn = 1024;

Error listen_error(const HttpServerOptions& options, std::string_view step,
                   const error_code& error) {
  ErrorCode code = ErrorCode::io;
  if (error == asio::error::address_in_use) code = ErrorCode::exists;
  if (error == asio::error::access_denied) code = ErrorCode::denied;
  std::string message = "http listener " + address_text(options.host, options.port) + ": " +
                        std::string(step) + ": " + error.message();
  if (code == ErrorCode::exists)
    message += ": choose another port or stop the process that listens on it";
  return Error{code, std::move(message)};
}

Result<tcp::endpoint> resolve(const asio::any_io_executor& executor,
                              const HttpServerOptions& options) {
  error_code error;
  const auto address = asio::ip::make_address(options.host, error);
  if (!error) return tcp::endpoint(address, options.port);
  tcp::resolver resolver(executor);
  const auto found =
      resolver.resolve(options.host, std::to_string(options.port), tcp::resolver::passive, error);
  if (error || found.empty())
    return Error{ErrorCode::invalid_argument, "http listener: host \"" + options.host +
                                                  "\" cannot be resolved: " + error.message()};
  return found.begin()->endpoint();
}

Result<tcp::acceptor> open_acceptor(const asio::any_io_executor& executor,
                                    const HttpServerOptions& options) {
  const Result<tcp::endpoint> endpoint = resolve(executor, options);
  if (!endpoint) return endpoint.error();
  tcp::acceptor acceptor(executor);
  error_code error;
  acceptor.open(endpoint->protocol(), error);
  if (error) return listen_error(options, "socket", error);
  acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (error) return listen_error(options, "SO_REUSEADDR", error);
  const int on = 1;
  if (options.share_port &&
      setsockopt(acceptor.native_handle(), SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) != 0)
    return listen_error(options, "SO_REUSEPORT",
                        error_code(errno, boost::system::system_category()));
  acceptor.bind(*endpoint, error);
  if (error) return listen_error(options, "bind", error);
  acceptor.listen(asio::socket_base::max_listen_connections, error);
  if (error) return listen_error(options, "listen", error);
  return acceptor;
}

}  // namespace

class HttpServer::Impl : public std::enable_shared_from_this<HttpServer::Impl> {
 public:
  Impl(tcp::acceptor acceptor, std::shared_ptr<HttpConnections> shared)
      : acceptor_(std::move(acceptor)),
        sweeper_(acceptor_.get_executor()),
        shared_(std::move(shared)),
        handshakes_(shared_->options, shared_->clock, [this](Stream* stream) {
          if (stream != nullptr) serve(std::move(*stream));
          shared_->closed->wake();
        }) {
    error_code ignored;
    port_ = acceptor_.local_endpoint(ignored).port();
  }

  void start() {
    renew_date();
    accept();
    schedule_sweep();
  }

  void stop_accepting() {
    if (std::exchange(shared_->finishing, true)) return;
    const std::vector<HttpConnection*> open = shared_->open;
    for (HttpConnection* connection : open) connection->finish();
    admit_all();
    handshakes_.expire_silent_at(shared_->clock.now() + last_call);
    error_code ignored;
    acceptor_.close(ignored);
  }

  void close() {
    stop_accepting();
    closed_ = true;
    sweeper_.cancel();
    handshakes_.close();
    while (!shared_->open.empty()) shared_->open.back()->close();
  }

  std::uint16_t port() const { return port_; }
  std::size_t connection_count() const { return shared_->open.size() + handshakes_.size(); }
  HttpConnections& shared() { return *shared_; }

 private:
  void accept() {
    acceptor_.async_accept(
        [self = shared_from_this()](const error_code& error, tcp::socket socket) {
          if (self->shared_->finishing) {
            if (!error && !self->closed_) self->admit(std::move(socket));
            return;
          }
          if (error) {
            // Out of descriptors most likely: the connection waits in the backlog until the next
            // sweep.
            self->accept_later_ = true;
            if (error == asio::error::no_descriptors)
              self->shared_->note_rejected(ConnectionLimit::open_files);
            return;
          }
          self->admit(std::move(socket));
          self->admit_waiting(accepts_per_turn - 1);
          self->accept();
        });
  }

  /// Who has connected already would be turned away by the system together with the listener.
  void admit_all() { admit_waiting(SIZE_MAX); }

  void admit_waiting(std::size_t most) {
    error_code error;
    acceptor_.non_blocking(true, error);
    for (; !error && most > 0; --most) {
      tcp::socket socket(acceptor_.get_executor());
      acceptor_.accept(socket, error);
      if (!error) admit(std::move(socket));
    }
  }

  static DescriptorRange range_of(tcp::socket& socket) {
    return descriptor_range(socket.native_handle(), open_files_limit());
  }

  static ConnectionLimit limit_for(DescriptorRange range) {
    return range == DescriptorRange::client ? ConnectionLimit::connections
                                            : ConnectionLimit::open_files;
  }

  void admit(tcp::socket socket) {
    const DescriptorRange range = range_of(socket);
    if (shared_->working() + handshakes_.size() >=
            shared_->options.connections_max + refusals_max ||
        range == DescriptorRange::reserved)
      return shared_->note_rejected(limit_for(range));
    if (shared_->options.tls == nullptr) return serve(Stream(std::move(socket)));
    handshakes_.add(std::move(socket));
    if (shared_->finishing) handshakes_.expire_silent_at(shared_->clock.now() + last_call);
  }

  void serve(Stream stream) {
    const DescriptorRange range = range_of(stream.socket());
    const bool has_room =
        shared_->working() < shared_->options.connections_max && range == DescriptorRange::client;
    TlsEndpoint* const tls = shared_->options.tls;
    const bool lacks_tls = tls != nullptr && stream.tls() == nullptr;
    const auto connection = std::make_shared<HttpConnection>(shared_, std::move(stream));
    if (lacks_tls && tls->required()) return connection->start_without_tls();
    if (lacks_tls) tls->note_plain_connection();
    if (has_room)
      connection->start();
    else
      connection->start_over_limit(limit_for(range));
  }

  void sweep_tls(Instant now) {
    handshakes_.sweep(now);
    const std::shared_ptr<const TlsContext> current = shared_->options.tls->context();
    const WallTime wall = shared_->clock.wall();
    const std::vector<HttpConnection*> open = shared_->open;
    for (HttpConnection* connection : open) connection->check_certificate(current, wall);
  }

  void schedule_sweep() {
    sweeper_.expires_after(shared_->options.sweep_interval);
    sweeper_.async_wait([self = shared_from_this()](const error_code&) {
      if (self->closed_) return;
      self->sweep();
      self->schedule_sweep();
    });
  }

  void sweep() {
    renew_date();
    const Instant now = shared_->clock.now();
    if (shared_->options.tls != nullptr) sweep_tls(now);
    const std::vector<HttpConnection*> open = shared_->open;
    for (HttpConnection* connection : open) connection->sweep(now);
    if (std::exchange(accept_later_, false) && !shared_->finishing) accept();
  }

  void renew_date() {
    const WallTime now = shared_->clock.wall();
    if (now / 1'000'000 == date_second_) return;
    date_second_ = now / 1'000'000;
    shared_->date = http_date(now);
  }

  tcp::acceptor acceptor_;
  asio::steady_timer sweeper_;
  std::shared_ptr<HttpConnections> shared_;
  HttpHandshakes handshakes_;
  std::uint16_t port_ = 0;
  WallTime date_second_ = 0;
  bool accept_later_ = false;
  bool closed_ = false;
};

Result<std::unique_ptr<HttpServer>> HttpServer::listen(asio::any_io_executor executor, Clock& clock,
                                                       HttpHandler& handler,
                                                       HttpServerOptions options) {
  Result<tcp::acceptor> acceptor = open_acceptor(executor, options);
  if (!acceptor) return acceptor.error();
  auto shared =
      std::make_shared<HttpConnections>(std::move(options), std::move(executor), clock, handler);
  auto impl = std::make_shared<Impl>(std::move(*acceptor), std::move(shared));
  impl->start();
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

HttpServer::HttpServer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

HttpServer::~HttpServer() { impl_->close(); }

std::uint16_t HttpServer::port() const { return impl_->port(); }

std::size_t HttpServer::connection_count() const { return impl_->connection_count(); }

void HttpServer::say_farewell() { impl_->shared().parting = true; }

void HttpServer::stop_accepting() { impl_->stop_accepting(); }

std::size_t HttpServer::running_handlers() const { return impl_->shared().running_handlers; }

Task<void> HttpServer::stop(Instant deadline) {
  const std::shared_ptr<Impl> impl = impl_;
  impl->stop_accepting();
  HttpConnections& shared = impl->shared();
  while (impl->connection_count() > 0 && shared.clock.now() < deadline)
    co_await shared.closed->wait_until(deadline);
  impl->close();
}

}  // namespace ouro::net
