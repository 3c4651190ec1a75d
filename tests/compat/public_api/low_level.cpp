// The client that sends any request, and the HTTP client below it.
#include "client/client.hpp"
#include "tests/compat/public_api/program.hpp"

#include <chrono>
#include <future>
#include <string>
#include <string_view>
#include <vector>

namespace public_api {
namespace {

using namespace std::chrono_literals;

void use_targets() {
  const std::vector<client::Endpoint> nodes = value_of(client::parse_endpoints("a,http://b:8080"));
  expect(nodes.at(0).url() == "http://a:7070");
  expect(nodes.at(1).host == "b" && nodes.at(1).port == 8080);
  client::Options options;
  options.w = 2;
  expect(client::key_target("b", "a key", options) == "/v1/kv/b/a%20key?w=2");
  expect(client::locate_target("b", "k") == "/v1/ring/locate/b/k");
}

void use_requests(const client::Endpoint& endpoint, const client::Credentials& credentials) {
  client::Client client({endpoint}, credentials);
  client::Options options;
  options.timeout = 30s;
  options.content_type = "text/plain";
  options.ttl_seconds = 3600;
  options.fields = {{"Ouro-Meta-By", "Ana"}};
  expect(value_of(client.put("low", "k", "v", options)).ok());

  options = {};
  options.timeout = 30s;
  options.r = 1;
  options.scope = "each";
  std::future<std::string> from_copy = std::async(std::launch::async, [client, options]() mutable {
    return value_of(client.get("low", "k", options)).body;
  });
  const client::Answer found = value_of(client.get("low", "k", options));
  expect(found.body == "v" && from_copy.get() == "v" && found.content_type == "text/plain");
  expect(found.field("ouro-meta-by") == "Ana" && !found.fields.empty());
  expect(!found.etag.empty() && !found.replicas.empty());

  options = {};
  options.timeout = 30s;
  options.consistency = "all";
  options.context = found.context;
  expect(value_of(client.remove("low", "k", options)).status == 204);
  expect(value_of(client.fetch("/v1/kv/low/k", 30s)).code == "not_found");
  const client::Answer rejected = value_of(client.post("/v1/batch", "{", 30s));
  expect(rejected.code == "bad_body" && !rejected.detail.empty());
  expect(!rejected.retryable && !rejected.indeterminate);
  expect(value_of(client.send("GET", "/v1/ring", "", {{"Accept", "*/*"}}, 30s)).ok());
}

void use_http(const client::Endpoint& endpoint, const std::string& ca_file) {
  net::HttpClientRequest request{
      .method = "GET",
      .host = endpoint.host,
      .port = endpoint.port,
      .target = "/livez",
      .fields = {},
      .body = "",
      .timeout = 30s,
      .tls = net::HttpClientTls{.ca_file = ca_file, .cert_file = "", .key_file = ""},
      .response_body_max = net::http_response_body_max};
  request.stall_timeout = 30s;
  request.cancelled = [] { return false; };
  expect(!value_of(net::fetch(request)).body.empty());
  expect(net::host_field(request) == endpoint.host + ":" + std::to_string(endpoint.port));

  net::HttpClient connection;
  const net::HttpClientResponse response = value_of(connection.send(request));
  expect(response.status == 200 && !response.fields.empty() && !response.field("Date").empty());

  request.tls.emplace().ca_file = ca_file + ".absent";
  expect(net::is_tls_file_error(net::fetch(request).error()));
}

}  // namespace

void use_low_level_clients(const std::string& node, const std::string& security) {
  use_targets();
  const client::Endpoint endpoint =
      value_of(client::parse_endpoints(node, [](std::string_view) { return true; })).at(0);
  expect(endpoint.tls);
  const std::string ca_file = security + "/ca.crt";
  const std::string token = value_of(net::PosixFileSystem().read_file(security + "/admin.token"));
  use_requests(endpoint, {.ca_file = ca_file, .token = token.substr(0, token.find('\n'))});
  use_requests(endpoint, {.ca_file = ca_file,
                          .cert_file = security + "/clients/admin.crt",
                          .key_file = security + "/clients/admin.key"});
  use_http(endpoint, ca_file);
}

}  // namespace public_api
