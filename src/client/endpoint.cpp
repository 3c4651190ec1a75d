#include "client/endpoint.hpp"

#include "net/http/http_client.hpp"

#include <algorithm>
#include <charconv>
#include <set>

namespace ouro::client {
namespace {

Error not_a_node(std::string_view text) {
  if (text.find('@') != text.npos)  // not quoted: it may hold a password
    return Error{ErrorCode::invalid_argument, "a node's address cannot contain credentials"};
  return Error{ErrorCode::invalid_argument,
               "\"" + std::string(text) +
                   "\" is not a node address: use host:port, http://host:port or "
                   "https://host:port, such as 127.0.0.1:7070"};
}

Result<Endpoint> parse_endpoint(std::string_view text,
                                const std::function<bool(std::string_view)>& uses_tls) {
  const bool https = text.starts_with("https://");
  const bool has_scheme = https || text.starts_with("http://");
  std::string_view rest = has_scheme ? text.substr(text.find("//") + 2) : text;
  if (rest.ends_with('/')) rest.remove_suffix(1);

  Endpoint endpoint;
  std::string_view port;
  if (rest.starts_with('[')) {
    const std::size_t end = rest.find(']');
    if (end == rest.npos) return not_a_node(text);
    endpoint.host = rest.substr(1, end - 1);
    port = rest.substr(end + 1);
  } else {
    const std::size_t colon = rest.find(':');
    endpoint.host = rest.substr(0, colon);
    port = colon == rest.npos ? std::string_view() : rest.substr(colon);
  }
  if (endpoint.host.empty() || endpoint.host.find_first_of("/?#@ ") != std::string::npos)
    return not_a_node(text);
  endpoint.tls = has_scheme ? https : uses_tls(endpoint.host);
  if (port.empty()) return endpoint;
  const char* const last = port.data() + port.size();
  const auto [end, error] = std::from_chars(port.data() + 1, last, endpoint.port);
  if (port.front() != ':' || error != std::errc() || end != last || endpoint.port == 0)
    return not_a_node(text);
  return endpoint;
}

}  // namespace

std::string Endpoint::url() const {
  const bool is_ipv6 = host.find(':') != host.npos;
  return (tls ? "https://" : "http://") + (is_ipv6 ? "[" + host + "]" : host) + ":" +
         std::to_string(port);
}

std::string Endpoint::id() const {
  return address == 0 ? url() : url() + "#" + std::to_string(address);
}

std::vector<Endpoint> with_each_address(const std::vector<Endpoint>& nodes) {
  std::vector<Endpoint> all;
  std::set<std::string> expanded;
  for (Endpoint node : nodes) {
    const std::vector<std::string> addresses = net::addresses_of(node.host);
    const auto ipv6 = static_cast<std::size_t>(std::ranges::count_if(
        addresses, [](const std::string& address) { return address.contains(':'); }));
    if (std::max(ipv6, addresses.size() - ipv6) < 2)
      all.push_back(node);
    else if (expanded.insert(node.url()).second)
      for (node.address = 1; node.address <= addresses.size(); ++node.address) all.push_back(node);
  }
  return all;
}

Result<std::vector<Endpoint>> parse_endpoints(std::string_view list) {
  return parse_endpoints(list, [](std::string_view) { return false; });
}

Result<std::vector<Endpoint>> parse_endpoints(
    std::string_view list, const std::function<bool(std::string_view)>& uses_tls) {
  std::vector<Endpoint> endpoints;
  for (;;) {
    const std::size_t comma = list.find(',');
    Result<Endpoint> endpoint = parse_endpoint(list.substr(0, comma), uses_tls);
    if (!endpoint) return endpoint.error();
    endpoints.push_back(*std::move(endpoint));
    if (comma == list.npos) return endpoints;
    list.remove_prefix(comma + 1);
  }
}

}  // namespace ouro::client
