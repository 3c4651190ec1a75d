#include "api/admin/dashboard.hpp"

#include "api/data/kv_fields.hpp"
#include "api/http/json_parts.hpp"

#include <algorithm>
#include <string>
#include "api/http/negotiation.hpp"

namespace ouro::api {
namespace {

// Nothing from elsewhere, no frame around it, no address told to others. It is asked for anew each
// time and answered 304: a node that was upgraded shows its new page at once.
constexpr std::string_view page_fields =
    "Content-Type: text/html; charset=utf-8\r\n"
    "Cache-Control: no-cache\r\n"
    "Vary: Accept-Encoding\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\n";

constexpr std::size_t members_named = 64;  // keeps the field below what proxies take

bool is_host_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '-' || c == ':';
}

/// The members as sources of a policy. A host that could say more than a host is left out.
std::string member_sources(const cluster::View& view) {
  std::string sources;
  std::size_t named = 0;
  for (const cluster::Node& node : view.nodes()) {
    if (node.http_port == 0 || !std::ranges::all_of(node.host, is_host_character)) continue;
    if (++named > members_named) break;
    sources += " http://" + address_text(node.host, node.http_port);
  }
  return sources;
}

std::string policy(const DashboardPage& page, const std::string& members) {
  std::string text = "default-src 'none'; script-src ";
  text += page.scripts;
  text += "; style-src ";
  text += page.styles;
  text += "; font-src data:; img-src 'self' data: blob:; connect-src 'self'" + members;
  text += "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
  return text;
}

}  // namespace

HttpResponse dashboard_response(const DashboardPage& page, const HttpHead& head,
                                const cluster::View& view, const Asked& asked, bool name_members) {
  if (page.html.empty())
    return problem_response(
        Problem(404, "dashboard_disabled",
                "this build has no dashboard: configure it with -Dwebui=prebuilt, or use the "
                "dashboard of another node"),
        asked);
  const bool gzip = coding_quality(joined_field(head, "Accept-Encoding"), "gzip") > 0;
  const std::string etag = std::string(page.etag) + (gzip ? "-gzip" : "");
  HttpResponse response;
  response.fixed_fields = page_fields;
  response.set("X-Request-Id", asked.request_id);
  response.set("ETag", "\"" + etag + "\"");
  response.set("Content-Security-Policy", policy(page, name_members ? member_sources(view) : ""));
  if (names_etag(head.field("If-None-Match"), etag)) {
    response.status = 304;
    return response;
  }
  if (gzip) response.set("Content-Encoding", "gzip");
  set_body(response, asked, SharedBytes(nullptr, gzip ? page.gzip : page.html));
  return response;
}

bool wants_dashboard(const HttpHead& head) {
  return asks_for_media(joined_field(head, "Accept"), "text/html", "application/json");
}

HttpResponse dashboard_redirect(std::string_view location, const Asked& asked) {
  HttpResponse response = new_response(302, asked);
  response.set("Location", std::string(location));
  return response;
}

}  // namespace ouro::api
