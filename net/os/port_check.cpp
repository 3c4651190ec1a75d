#include "net/os/port_check.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

namespace ouro::net {

Status check_port(const std::string& host, std::uint16_t port) {
  using Tcp = boost::asio::ip::tcp;
  boost::asio::io_context context;
  boost::system::error_code error;
  const std::string service = std::to_string(port);
  const auto found = Tcp::resolver(context).resolve(host, service, Tcp::resolver::passive, error);
  Tcp::acceptor acceptor(context);
  if (!error) acceptor.open(found.begin()->endpoint().protocol(), error);
  if (!error) acceptor.set_option(Tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor.bind(found.begin()->endpoint(), error);
  if (!error) return {};
  return Error{ErrorCode::io, "cannot listen on " + host + ":" + service + ": " + error.message()};
}

}  // namespace ouro::net
