#include "cli/backup/destination.hpp"

#include "backup/store/directory_store.hpp"
#include "backup/store/s3_store.hpp"
#include "cli/process.hpp"
#include "net/os/secret_file.hpp"

#include <initializer_list>
#include <utility>

namespace ouro::cli {
namespace {

/// `flag`, or else the first of the variables that is set, or else `fallback`.
std::string first_given(const std::string& flag, std::initializer_list<const char*> variables,
                        const char* fallback = "") {
  if (!flag.empty()) return flag;
  for (const char* const name : variables)
    if (std::string value = environment(name); !value.empty()) return value;
  return fallback;
}

Result<backup::S3Credentials> load_s3_credentials(const std::string& flag) {
  backup::S3Credentials variables{environment("AWS_ACCESS_KEY_ID"),
                                  environment("AWS_SECRET_ACCESS_KEY"),
                                  environment("AWS_SESSION_TOKEN")};
  if (flag.empty() && !variables.access_key.empty() && !variables.secret_key.empty())
    return variables;
  const std::string path = first_given(flag, {"AWS_SHARED_CREDENTIALS_FILE"});
  if (path.empty())
    return Error{ErrorCode::invalid_argument,
                 "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or pass "
                 "--s3-credentials-file"};
  const Result<std::string> file = net::read_secret_file(path, "S3 credentials file");
  if (!file) return Error{ErrorCode::invalid_argument, file.error().message};
  return backup::parse_s3_credentials(*file, first_given("", {"AWS_PROFILE"}, "default"));
}

}  // namespace

Result<std::unique_ptr<backup::ObjectStore>> open_destination(
    const DestinationArguments& arguments) {
  using Store = std::unique_ptr<backup::ObjectStore>;
  const std::string& destination = arguments.destination;
  if (!destination.starts_with("s3://")) {
    if (destination.empty() || destination.find("://") != destination.npos)
      return Error{ErrorCode::invalid_argument,
                   "the destination must be a directory or s3://BUCKET[/PREFIX]"};
    return Store(std::make_unique<backup::DirectoryStore>(destination));
  }
  const backup::S3Settings settings{
      first_given(arguments.s3_endpoint, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}),
      first_given(arguments.s3_region, {"AWS_REGION", "AWS_DEFAULT_REGION"}, "us-east-1"),
      first_given(arguments.s3_ca_file, {"AWS_CA_BUNDLE"})};
  Result<backup::S3Location> location = backup::parse_s3_location(destination, settings);
  if (!location) return location.error();
  Result<backup::S3Credentials> credentials = load_s3_credentials(arguments.s3_credentials_file);
  if (!credentials) return credentials.error();
  return Store(std::make_unique<backup::S3Store>(*std::move(location), *std::move(credentials)));
}

}  // namespace ouro::cli
