#include "backup/store/s3_location.hpp"

#include "backup/store/trimming.hpp"
#include "client/endpoint.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <cctype>

namespace ouro::backup {
namespace {

Error bad_location(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

bool is_plain_name(std::string_view name, std::string_view punctuation) {
  return !name.empty() && std::ranges::all_of(name, [punctuation](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || punctuation.contains(c);
  });
}

/// Whether a path without outer slashes has a segment that a server or proxy may normalize away.
bool has_ambiguous_segment(std::string_view path) {
  const std::string enclosed = "/" + std::string(path) + "/";
  return !path.empty() &&
         (enclosed.contains("//") || enclosed.contains("/./") || enclosed.contains("/../"));
}

bool fits_host_name(std::string_view bucket) {
  return bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") == bucket.npos;
}

bool is_ip_address(std::string_view host) {
  return host.contains(':') || host.find_first_not_of("0123456789.") == host.npos;
}

}  // namespace

std::string amazon_domain(std::string_view region) {
  return region.starts_with("cn-") ? "amazonaws.com.cn" : "amazonaws.com";
}

bool is_region_name(std::string_view text) { return text.size() < 64 && is_plain_name(text, "-_"); }

Result<ServiceEndpoint> parse_service_endpoint(std::string_view url, const std::string& ca_file,
                                               std::string_view service) {
  Error malformed =
      bad_location("the " + std::string(service) +
                   " endpoint must be https://HOST[:PORT][/PATH] or http://HOST[:PORT][/PATH]");
  const std::size_t scheme_end = url.find("://");
  if (scheme_end == url.npos || url.find_first_of("?#@") != url.npos) return malformed;
  const std::string_view authority = url.substr(0, url.find('/', scheme_end + 3));
  const auto nodes = client::parse_endpoints(authority);
  const Result<std::string> path = percent_decode(without_outer(url.substr(authority.size()), "/"));
  if (!nodes || nodes->size() != 1 || !path || has_ambiguous_segment(*path)) return malformed;
  const client::Endpoint& node = nodes->front();
  const bool has_port =
      authority.find(':', authority.find(node.host, scheme_end) + node.host.size()) != url.npos;
  const std::uint16_t usual_port = node.tls ? 443 : 80;
  ServiceEndpoint endpoint;
  endpoint.origin.host = node.host;
  endpoint.origin.port = has_port ? node.port : usual_port;
  if (node.tls) endpoint.origin.tls = net::HttpClientTls{ca_file};
  if (!path->empty()) endpoint.path = "/" + *path;
  return endpoint;
}

Result<S3Location> parse_s3_location(std::string_view url, const S3Settings& settings) {
  url.remove_prefix(std::string_view("s3://").size());
  const std::string bucket(url.substr(0, url.find('/')));
  if (!is_plain_name(bucket, ".-_") || bucket.starts_with('.'))
    return bad_location("the destination must be s3://BUCKET[/PREFIX], without credentials");
  if (!is_region_name(settings.region))
    return bad_location("the S3 region must be a name such as eu-west-1");
  const std::string& style = settings.addressing;
  if (style != "auto" && style != "path" && style != "virtual")
    return bad_location("the S3 addressing style must be auto, path or virtual");
  S3Location location;
  location.region = settings.region;
  location.prefix = without_outer(url.substr(bucket.size()), "/");
  if (has_ambiguous_segment(location.prefix))
    return bad_location(R"(the S3 prefix cannot have an empty, "." or ".." segment)");
  if (!location.prefix.empty()) location.prefix += '/';

  const std::string amazon = "https://s3." + settings.region + "." + amazon_domain(settings.region);
  const Result<ServiceEndpoint> endpoint = parse_service_endpoint(
      settings.endpoint.empty() ? amazon : settings.endpoint, settings.ca_file, "S3");
  if (!endpoint) return endpoint.error();
  location.origin = endpoint->origin;
  const bool can_be_virtual = fits_host_name(bucket) && !is_ip_address(location.origin.host);
  if (style == "virtual" && !can_be_virtual)
    return bad_location(
        "virtual-hosted addressing needs an endpoint with a host name, and a bucket name without "
        "capitals and underscores; pass --s3-addressing path");
  // Amazon's certificates do not cover host names of buckets with dots.
  location.virtual_hosted = style == "virtual" || (style == "auto" && settings.endpoint.empty() &&
                                                   can_be_virtual && !bucket.contains('.'));
  location.bucket_path = endpoint->path;
  if (location.virtual_hosted)
    location.origin.host.insert(0, bucket + ".");
  else
    location.bucket_path += "/" + bucket;
  return location;
}

}  // namespace ouro::backup
