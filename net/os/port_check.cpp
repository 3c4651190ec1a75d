#include "net/os/port_check.hpp"

#include "base/address_text.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

namespace ouro::net {

Result<std::string> listen_address(const std::string& host) {
  using Tcp = boost::asio::ip::tcp;
  boost::asio::io_context context;
  boost::system::error_code error;
  const auto found = Tcp::resolver(context).resolve(host, "0", Tcp::resolver::passive, error);
  if (error) return Error{ErrorCode::io, "cannot listen on " + host + ": " + error.message()};
  const boost::asio::ip::address address = found.begin()->endpoint().address();
  if (address.is_unspecified()) Tcp::acceptor(context).open(Tcp::v6(), error);
  return error == boost::asio::error::address_family_not_supported ? "0.0.0.0"
                                                                   : address.to_string();
}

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
  return Error{ErrorCode::io,
               "cannot listen on " + address_text(host, port) + ": " + error.message()};
}

}  // namespace ouro::net
