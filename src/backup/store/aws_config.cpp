#include "backup/store/aws_config.hpp"

#include "backup/store/aws_profile.hpp"
#include "base/shell_words.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

namespace ouro::backup {
namespace {

Error bad_aws_config(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

std::string first_nonempty(std::initializer_list<std::string> values) {
  for (const std::string& value : values)
    if (!value.empty()) return value;
  return {};
}

bool is_amazon_host(std::string_view host) {
  return host.ends_with(".amazonaws.com") || host.ends_with(".amazonaws.com.cn");
}

/// One search, in the order read_files(), settings(), credentials().
class AwsConfigSearch {
 public:
  AwsConfigSearch(const S3Flags& flags, const AwsSystem& system)
      : flags_(flags),
        system_(system),
        named_profile_(first_nonempty({flags.profile, system.variable("AWS_PROFILE"),
                                       system.variable("AWS_DEFAULT_PROFILE")})),
        profile_name_(first_nonempty({named_profile_, "default"})),
        named_credentials_path_(first_nonempty(
            {flags.credentials_file, system.variable("AWS_SHARED_CREDENTIALS_FILE")})),
        credentials_path_(
            expand_home(first_nonempty({named_credentials_path_, "~/.aws/credentials"}))),
        config_path_(
            expand_home(first_nonempty({system.variable("AWS_CONFIG_FILE"), "~/.aws/config"}))),
        variables_{identity_variable("AWS_ACCESS_KEY_ID"),
                   identity_variable("AWS_SECRET_ACCESS_KEY"),
                   identity_variable("AWS_SESSION_TOKEN")} {}

  Status read_files() {
    if (!has_key_variables()) {
      const Result<std::string> file = read_shared_file(credentials_path_, "S3 credentials file",
                                                        !flags_.credentials_file.empty());
      if (!file) return file.error();
      in_credentials_ = read_aws_section(*file, "", profile_name_);
    }
    // Keys that are passed directly may be for another server than the default profile's, so that
    // profile must not decide where they and the backup are sent.
    const bool direct_keys = has_key_variables() || has_named_file_keys();
    if (direct_keys && named_profile_.empty() && system_.variable("AWS_CONFIG_FILE").empty())
      return {};
    const Result<std::string> file = read_shared_file(config_path_, "AWS config file", false);
    if (!file) return direct_keys ? Status() : file.error();
    in_config_ = read_aws_section(*file, "profile", profile_name_);
    profile_ = in_credentials_;
    profile_.insert(in_config_.begin(), in_config_.end());
    const std::string services = setting_of(profile_, "services");
    if (services.empty()) return {};
    services_ = read_aws_section(*file, "services", services);
    if (services_.empty())
      return bad_aws_config(fmt::format("profile {} refers to [services {}], which is not in {}",
                                        profile_name_, services, config_path_));
    return {};
  }

  Result<S3Settings> settings() const {
    S3Settings settings;
    settings.endpoint = first_nonempty({flags_.endpoint, endpoint("AWS_ENDPOINT_URL_S3", "s3")});
    settings.region = first_nonempty({flags_.region, system_.variable("AWS_REGION"),
                                      system_.variable("AWS_DEFAULT_REGION"),
                                      setting_of(profile_, "region"), settings.region});
    settings.ca_file = first_nonempty(
        {flags_.ca_file, system_.variable("AWS_CA_BUNDLE"), setting_of(profile_, "ca_bundle")});
    settings.addressing = first_nonempty(
        {flags_.addressing, setting_of(profile_, "s3.addressing_style"), settings.addressing});
    settings.kms_key = flags_.kms_key;
    settings.encryption = flags_.encryption;
    if (!settings.kms_key.empty() && settings.encryption.empty()) settings.encryption = "aws:kms";
    if (!settings.kms_key.empty() && !settings.encryption.starts_with("aws:kms"))
      return bad_aws_config("--s3-sse-kms-key needs --s3-sse aws:kms or aws:kms:dsse");
    if (flags_.stall_timeout_seconds != 0)
      settings.stall_timeout = std::chrono::seconds(flags_.stall_timeout_seconds);
    return settings;
  }

  Result<CredentialSource> credentials(const S3Settings& settings) const {
    const ProfileInFile in_credentials{credentials_path_, "", profile_name_};
    if (has_key_variables()) return fixed_credentials(variables_);
    if (has_named_file_keys()) return file_credentials(system_, in_credentials);
    if (!variables_.access_key.empty() || !variables_.secret_key.empty())
      return bad_aws_config("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither");
    WebIdentity identity{identity_variable("AWS_WEB_IDENTITY_TOKEN_FILE"),
                         identity_variable("AWS_ROLE_ARN"),
                         identity_variable("AWS_ROLE_SESSION_NAME")};
    if (identity.token_file.empty())
      identity = {setting_of(profile_, "web_identity_token_file"), setting_of(profile_, "role_arn"),
                  setting_of(profile_, "role_session_name")};
    if (!identity.token_file.empty()) return web_identity(std::move(identity), settings);
    // The keys of such a profile belong to another identity than its role.
    if (profile_.contains("role_arn")) return unsupported("role_arn without a web identity token");
    if (keys_of(in_credentials_)) return file_credentials(system_, in_credentials);
    if (profile_.contains("credential_process"))
      return process_credentials(system_, setting_of(profile_, "credential_process"));
    if (keys_of(in_config_))
      return file_credentials(system_, {config_path_, "profile", profile_name_});
    if (profile_.contains("sso_session") || profile_.contains("sso_start_url"))
      return unsupported("single sign-on");
    const ContainerSettings container{system_.variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"),
                                      system_.variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"),
                                      system_.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
                                      system_.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
                                      settings.ca_file};
    if ((!container.relative_uri.empty() || !container.full_uri.empty()) && !is_profile_mistaken())
      return container_credentials(system_, container);
    return bad_aws_config(fmt::format(
        "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put "
        "aws_access_key_id and aws_secret_access_key under [{}] in {}; {} has no credentials for "
        "that profile either",
        profile_name_, credentials_path_, config_path_));
  }

 private:
  std::string expand_home(const std::string& path) const {
    const std::string home = system_.variable("HOME");
    return path.starts_with("~/") && !home.empty() ? home + path.substr(1) : path;
  }

  /// A flag that selects credentials overrides the keys and the web identity in the environment.
  std::string identity_variable(const char* name) const {
    return flags_.profile.empty() && flags_.credentials_file.empty() ? system_.variable(name) : "";
  }

  bool has_key_variables() const {
    return !variables_.access_key.empty() && !variables_.secret_key.empty();
  }

  /// Whether a profile without credentials was meant to have some: it has one of the two keys, it
  /// was named and does not exist, or a flag names its credentials file.
  bool is_profile_mistaken() const {
    return profile_.contains("aws_access_key_id") || profile_.contains("aws_secret_access_key") ||
           (profile_name_ != "default" && profile_.empty()) || !flags_.credentials_file.empty();
  }

  bool has_named_file_keys() const {
    return !named_credentials_path_.empty() && keys_of(in_credentials_).has_value();
  }

  /// Naming a missing file or /dev/null is the usual way to disable a shared file.
  Result<std::string> read_shared_file(const std::string& path, const char* what,
                                       bool required) const {
    if (path == "/dev/null" || path.starts_with("~/")) return std::string();
    Result<std::string> file = system_.read_file(path, what);
    if (!file && file.error().code == ErrorCode::not_found && !required) return std::string();
    if (!file) return bad_aws_config(file.error().message);
    if (file->starts_with("\xff\xfe") || file->starts_with("\xfe\xff"))
      return bad_aws_config(fmt::format("{} {} is UTF-16; save it as UTF-8", what, path));
    return file;
  }

  std::string endpoint(const char* variable, const std::string& service) const {
    return first_nonempty({system_.variable(variable), system_.variable("AWS_ENDPOINT_URL"),
                           setting_of(services_, service + ".endpoint_url"),
                           setting_of(profile_, "endpoint_url")});
  }

  Result<CredentialSource> web_identity(WebIdentity identity, const S3Settings& settings) const {
    if (identity.role.empty())
      return bad_aws_config("a web identity token needs a role: set AWS_ROLE_ARN or role_arn");
    if (identity.session_name.empty()) identity.session_name = "ouro-backup";
    std::string url = endpoint("AWS_ENDPOINT_URL_STS", "sts");
    if (url.empty() && !settings.endpoint.empty()) {
      const Result<ServiceEndpoint> s3 = parse_service_endpoint(settings.endpoint, "", "S3");
      if (!s3) return s3.error();
      // A token for another provider must not be sent to Amazon.
      if (!is_amazon_host(s3->origin.host))
        return bad_aws_config(
            "the S3 endpoint is not Amazon's, so set AWS_ENDPOINT_URL_STS to the service that "
            "accepts the web identity token");
    }
    if (!is_region_name(settings.region))
      return bad_aws_config("the S3 region must be a name such as eu-west-1");
    if (url.empty()) url = "https://sts." + settings.region + "." + amazon_domain(settings.region);
    Result<ServiceEndpoint> sts = parse_service_endpoint(url, settings.ca_file, "STS");
    if (!sts) return sts.error();
    identity.sts = *std::move(sts);
    return web_identity_credentials(system_, identity);
  }

  Error unsupported(const char* method) const {
    return bad_aws_config(
        fmt::format("profile {0} uses {1}, which is not supported; use another profile with "
                    "credential_process = {2}",
                    profile_name_, method,
                    shell_command({"aws", "configure", "export-credentials", "--profile",
                                   profile_name_, "--format", "process"})));
  }

  const S3Flags& flags_;
  const AwsSystem& system_;
  const std::string named_profile_, profile_name_;
  const std::string named_credentials_path_, credentials_path_, config_path_;
  const S3Credentials variables_;
  AwsSection in_credentials_, in_config_;
  AwsSection profile_;  // of both files; the credentials file wins
  AwsSection services_;
};

}  // namespace

Result<AwsConfig> resolve_aws_config(const S3Flags& flags, const AwsSystem& system) {
  AwsConfigSearch search(flags, system);
  if (const Status read = search.read_files(); !read) return read.error();
  Result<S3Settings> settings = search.settings();
  if (!settings) return settings.error();
  Result<CredentialSource> credentials = search.credentials(*settings);
  if (!credentials) return credentials.error();
  return AwsConfig{*std::move(settings), *std::move(credentials)};
}

}  // namespace ouro::backup
