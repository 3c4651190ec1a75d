#include <ouro/sdk/client.hpp>

#include "client/sdk/creation.hpp"
#include "client/sdk/token_source.hpp"
#include "client/sdk/transport.hpp"

#include <filesystem>
#include <system_error>

namespace ouro::sdk {

Outcome<Client> Client::open(const ClientOptions& options) {
  if (options.timeout <= Milliseconds() || options.timeout > call_timeout_max)
    return invalid_call("timeout must be positive and at most one day");
  if (options.attempt_timeout <= Milliseconds() ||
      options.attempt_timeout > std::chrono::minutes(1))
    return invalid_call("attempt_timeout must be positive and at most one minute");
  if (!options.key_file.empty() && options.cert_file.empty())
    return invalid_call("key_file needs a cert_file");
  if (!options.region.empty() && !options.discover) return invalid_call("region needs discover");
  if (options.max_connections == 0) return invalid_call("max_connections must be at least 1");
  ClientOptions checked = options;
  // The files are read again later, when the working directory may have changed.
  for (std::string* const file :
       {&checked.token_file, &checked.ca_file, &checked.cert_file, &checked.key_file}) {
    if (file->empty()) continue;
    std::error_code error;  // absolute() leaves symbolic links unresolved
    const std::filesystem::path path = std::filesystem::absolute(*file, error);
    if (error) return invalid_call("cannot find " + *file + ": " + error.message());
    *file = path;
  }
  // A token that was read from a file often ends with a newline.
  checked.token.erase(checked.token.find_last_not_of(" \r\n") + 1);
  if (!options.token_file.empty()) {
    if (!options.token.empty()) return invalid_call("token and token_file exclude each other");
    Outcome<std::string> token = read_token_file(checked.token_file);
    if (!token) return token.error();
    checked.token = *std::move(token);
  }
  const auto uses_tls = [&checked](std::string_view host) {
    return !checked.ca_file.empty() || !checked.cert_file.empty() ||
           (!checked.token.empty() && !is_loopback_host(host));
  };
  Result<std::vector<client::Endpoint>> seeds = client::parse_endpoints(options.nodes, uses_tls);
  if (!seeds) return invalid_call(seeds.error().message);
  return Client(std::make_shared<Transport>(std::move(checked), client::with_each_address(*seeds)));
}

Outcome<Bucket> Client::create_bucket(std::string name, const BucketProperties& properties) const {
  const Outcome<void> created = create_unless_configured(*transport_, name, properties);
  if (!created) return created.error();
  return bucket(std::move(name));
}

Client Client::with_timeout(Milliseconds timeout) const {
  return Client(transport_->with_timeout(timeout));
}

void Client::close() const { transport_->close(); }

std::vector<std::string> Client::nodes() const {
  std::vector<std::string> urls;
  for (const client::Endpoint& node : transport_->nodes())
    if (node.address <= 1) urls.push_back(node.url());
  return urls;
}

}  // namespace ouro::sdk
