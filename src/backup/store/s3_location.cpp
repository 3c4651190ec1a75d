#include "backup/store/s3_location.hpp"

#include "client/endpoint.hpp"

#include <algorithm>
#include <cctype>

namespace ouro::backup {
namespace {

Error bad_location(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

bool is_plain_name(std::string_view name, std::string_view punctuation) {
  return !name.empty() && std::ranges::all_of(name, [punctuation](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           punctuation.find(c) != punctuation.npos;
  });
}

std::string_view stripped(std::string_view text, std::string_view characters) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(characters)));
  return text.substr(0, text.find_last_not_of(characters) + 1);
}

Result<net::HttpClientRequest> parse_s3_endpoint(std::string_view url, const std::string& ca_file) {
  const auto nodes = client::parse_endpoints(url);
  if (!nodes || nodes->size() != 1 || url.find("://") == url.npos)
    return bad_location("the S3 endpoint must be https://HOST[:PORT] or http://HOST[:PORT]");
  const client::Endpoint& node = nodes->front();
  const bool has_port =
      url.find(':', url.find(node.host, url.find("://")) + node.host.size()) != url.npos;
  const std::uint16_t usual_port = node.tls ? 443 : 80;
  net::HttpClientRequest origin;
  origin.host = node.host;
  origin.port = has_port ? node.port : usual_port;
  if (node.tls) origin.tls = net::HttpClientTls{ca_file};
  return origin;
}

}  // namespace

Result<S3Location> parse_s3_location(std::string_view url, const S3Settings& settings) {
  url.remove_prefix(std::string_view("s3://").size());
  const std::string bucket(url.substr(0, url.find('/')));
  if (!is_plain_name(bucket, ".-_") || bucket.starts_with('.'))
    return bad_location("the destination must be s3://BUCKET[/PREFIX], without credentials");
  if (!is_plain_name(settings.region, "-_"))
    return bad_location("the S3 region must be a name such as eu-west-1");
  S3Location location;
  location.region = settings.region;
  location.prefix = stripped(url.substr(bucket.size()), "/");
  if (!location.prefix.empty()) location.prefix += '/';
  for (const char* const segment : {"//", "/./", "/../"})
    if (("/" + location.prefix).find(segment) != std::string::npos)
      return bad_location(R"(the S3 prefix cannot have an empty, "." or ".." segment)");
  // Amazon's certificates do not cover host names of buckets with dots.
  const bool in_host = settings.endpoint.empty() && is_plain_name(bucket, "-");
  if (!in_host) location.bucket_path = "/" + bucket;
  const std::string amazon =
      "https://" + (in_host ? bucket + "." : "") + "s3." + settings.region + ".amazonaws.com";
  Result<net::HttpClientRequest> origin =
      parse_s3_endpoint(settings.endpoint.empty() ? amazon : settings.endpoint, settings.ca_file);
  if (!origin) return origin.error();
  location.origin = *std::move(origin);
  return location;
}

Result<S3Credentials> parse_s3_credentials(std::string_view file, const std::string& profile) {
  constexpr std::string_view blanks = " \t\r";
  S3Credentials credentials;
  bool selected = false;
  while (!file.empty()) {
    const std::size_t end = std::min(file.find('\n'), file.size());
    const std::string_view line = stripped(file.substr(0, end), blanks);
    file.remove_prefix(std::min(end + 1, file.size()));
    if (line.starts_with('[')) selected = stripped(line, "[] \t") == profile;
    const std::size_t equals = line.find('=');
    if (!selected || equals == line.npos) continue;
    const std::string_view name = stripped(line.substr(0, equals), blanks);
    const std::string_view value = stripped(line.substr(equals + 1), blanks);
    if (name == "aws_access_key_id") credentials.access_key = value;
    if (name == "aws_secret_access_key") credentials.secret_key = value;
    if (name == "aws_session_token") credentials.session_token = value;
  }
  if (credentials.access_key.empty() || credentials.secret_key.empty())
    return bad_location(
        "the S3 credentials file needs aws_access_key_id and aws_secret_access_key under [" +
        profile + "]");
  return credentials;
}

}  // namespace ouro::backup
