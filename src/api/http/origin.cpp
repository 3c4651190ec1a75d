#include "api/http/origin.hpp"

#include "api/http/cors_policy.hpp"
#include "api/http/text.hpp"

#include <algorithm>
#include <string_view>

namespace ouro::api {
namespace {

/// The host of "host:port", "[::1]:port" or "host".
std::string_view without_port(std::string_view host) {
  if (host.starts_with('[')) return host.substr(0, host.find(']') + 1);
  return host.substr(0, host.find(':'));
}

/// Nobody can make an address point elsewhere.
bool is_address(std::string_view host) {
  return host.starts_with('[') ||
         (!host.empty() && host.find_first_not_of("0123456789.") == host.npos);
}

bool is_local(std::string_view host) {
  constexpr std::string_view local = "localhost";
  constexpr std::string_view below = ".localhost";
  if (same_ignoring_case(host, local)) return true;
  return host.size() > below.size() &&
         same_ignoring_case(host.substr(host.size() - below.size()), below);
}

bool is_ours(std::string_view host, const cluster::View& view, std::span<const std::string> names) {
  if (is_address(host) || is_local(host)) return true;
  const auto is_host = [host](std::string_view name) {
    return name == "*" || same_ignoring_case(name, host);
  };
  return std::ranges::any_of(names, is_host) ||
         std::ranges::any_of(view.nodes(), is_host, &cluster::Node::host);
}

Problem foreign_host(std::string_view host) {
  return Problem(421, "foreign_host",
                 "this node does not accept the host name " + std::string(host.substr(0, 80)) +
                     ": use its address, or start it with --http-name NAME");
}

/// The host and port of "http://host:port"; "null" and others come to themselves.
std::string_view authority(std::string_view origin) {
  const std::size_t scheme = origin.find("://");
  return scheme == origin.npos ? origin : origin.substr(scheme + 3);
}

/// The page of another member, which looks for one that lives.
bool is_members(std::string_view origin, const cluster::View& view) {
  return std::ranges::any_of(view.nodes(), [origin](const cluster::Node& node) {
    return node.http_port != 0 &&
           same_ignoring_case(authority(origin), address_text(node.host, node.http_port));
  });
}

/// The node's own page behind a proxy, which replaces Host or drops its port. The browser vouches
/// for that with Sec-Fetch-Site; the name is checked in place of Host, against DNS rebinding. Over
/// plain HTTP browsers omit Sec-Fetch-Site, and then only a name that the operator listed will do.
bool is_proxied_page(std::string_view origin, std::string_view site, const cluster::View& view,
                     std::span<const std::string> names) {
  const std::string_view host = without_port(authority(origin));
  if (site == "same-origin") return is_ours(host, view, names);
  return site.empty() && std::ranges::any_of(names, [host](std::string_view name) {
           return name != "*" && same_ignoring_case(name, host);
         });
}

/// A link to this node on somebody's page: the user sees the answer, the page does not.
bool is_visit(const HttpHead& head) {
  return head.method == HttpMethod::get && head.field("Sec-Fetch-Mode") == "navigate" &&
         head.field("Sec-Fetch-Dest") == "document";
}

}  // namespace

std::optional<Problem> problem_with_origin(const HttpHead& head, const cluster::View& view,
                                           std::span<const std::string> names,
                                           const CorsPolicy* cors) {
  std::string_view host, origin, site;
  for (const auto& [name, value] : head.fields) {
    if (same_ignoring_case(name, "Host")) host = value;
    if (same_ignoring_case(name, "Origin")) origin = value;
    if (same_ignoring_case(name, "Sec-Fetch-Site")) site = value;
  }
  if (!host.empty() && !is_ours(without_port(host), view, names))
    return foreign_host(without_port(host));
  const bool own_page =
      !origin.empty() && (same_ignoring_case(authority(origin), host) || is_members(origin, view) ||
                          is_proxied_page(origin, site, view, names));
  const bool from_elsewhere =
      !own_page && (!origin.empty() || site == "cross-site" || site == "same-site");
  if (!from_elsewhere || is_visit(head)) return std::nullopt;
  if (cors != nullptr && cors->allows(origin)) return std::nullopt;
  return Problem(403, "foreign_origin",
                 "cross-origin requests are not allowed from this page: add its origin to the "
                 "setting cors_origins; if the dashboard is behind a proxy, start the node "
                 "with --http-name and the host name that the browser shows");
}

}  // namespace ouro::api
