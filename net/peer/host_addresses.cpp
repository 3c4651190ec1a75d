#include "net/peer/host_addresses.hpp"

#include "net/peer/host_resolver.hpp"
#include "runtime/inbox.hpp"

#include <boost/asio/post.hpp>

#include <memory>
#include <optional>
#include <utility>

namespace ouro::net {

Task<std::vector<std::string>> host_addresses(Loop& loop, std::string host, Instant deadline) {
  std::vector<std::string> texts;
  boost::system::error_code not_an_address;
  static_cast<void>(asio::ip::make_address(host, not_an_address));
  if (!not_an_address) {
    texts.push_back(std::move(host));
    co_return texts;
  }
  const auto inbox = std::make_shared<Inbox<HostResolver::Addresses>>(loop.clock());
  auto done = [weak = std::weak_ptr(inbox), executor = loop.executor()](const auto& addresses) {
    asio::post(executor, [weak, addresses] {
      if (const auto waiting = weak.lock()) waiting->send(addresses);
    });
  };
  const std::shared_ptr<void> request = HostResolver::system().resolve(host, std::move(done));
  const std::optional<HostResolver::Addresses> addresses = co_await inbox->next(deadline);
  if (addresses && *addresses)
    for (const asio::ip::address& address : **addresses) texts.push_back(address.to_string());
  co_return texts;
}

}  // namespace ouro::net
