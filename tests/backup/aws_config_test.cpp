// Where the settings and credentials for S3 come from, and when credentials are renewed.
#include "backup/store/aws_config.hpp"

#include "backup/store/credential_cache.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

#include <map>
#include <string>
#include <vector>

namespace ouro::backup::aws_config_test {
namespace {

struct FakeSystem final : AwsSystem {
  std::string variable(const char* name) const override { return setting_of(variables, name); }
  Result<std::string> read_file(const std::string& path, const char*) const override {
    if (!files.contains(path)) return Error{ErrorCode::not_found, "no " + path};
    return files.at(path);
  }
  Result<std::string> read_secret(const std::string& path, const char* what) const override {
    return read_file(path, what);
  }
  Result<std::string> run(const std::string&) const override { return output; }
  Result<net::HttpClientResponse> fetch(const net::HttpClientRequest& request) const override {
    requests.push_back(request);
    return response;
  }

  /// The access key that is found, or the error.
  std::string key(const S3Flags& flags = {}) const {
    const Result<AwsConfig> config = resolve_aws_config(flags, *this);
    if (!config) return config.error().message;
    const Result<S3Credentials> credentials = config->credentials.load();
    return credentials ? credentials->access_key : credentials.error().message;
  }
  S3Settings settings(const S3Flags& flags = {}) const {
    const Result<AwsConfig> config = resolve_aws_config(flags, *this);
    REQUIRE(config.has_value());
    return config->settings;
  }
  void use_web_identity() {
    variables.insert({{"AWS_WEB_IDENTITY_TOKEN_FILE", "/token"}, {"AWS_ROLE_ARN", "arn:role/r"}});
  }

  void use_container() {
    variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://127.0.0.1:1/v1/credentials";
    response.body = R"({"AccessKeyId": "container", "SecretAccessKey": "s", "Token": "t",
                        "Expiration": "2030-01-01T00:00:00Z"})";
  }

  AwsSection variables{{"HOME", "/h"}};
  std::map<std::string, std::string> files{{"/token", "web.token\n"}};
  std::string output = R"({"Version": 1, "AccessKeyId": "process", "SecretAccessKey": "s"})";
  net::HttpClientResponse response{
      200,
      {},
      "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
      "<AccessKeyId>\n sts\n</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
      "<SessionToken>t</SessionToken><Expiration>2030-01-01T00:00:00Z</Expiration></Credentials>"
      "</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"};
  mutable std::vector<net::HttpClientRequest> requests;
};

std::string keys(const std::string& id) {
  return "aws_access_key_id = " + id + "\naws_secret_access_key = s\n";
}

bool mentions(const std::string& text, const char* word) { return text.contains(word); }

TEST_CASE("a section of an AWS file is read with its nested settings and without comments") {
  const std::string file =
      "\xef\xbb\xbf[ profile  \"a b\" ] # note\r\n"
      "; region = off\r\n"
      "Region = eu-west-1 # note\r\n"
      "s3 =\r\n"
      "  addressing_style = path\r\n"
      "  region = nested\r\n"
      "key=a=b#c\r\n"
      "credential_process = sh -c 'a ; b'\r\n"
      "[a b]\nregion = other\n[default]\n  empty =\n  region = d";
  CHECK(read_aws_section(file, "profile", "a b") ==
        AwsSection{{"region", "eu-west-1"},
                   {"s3.addressing_style", "path"},
                   {"s3.region", "nested"},
                   {"key", "a=b#c"},
                   {"credential_process", "sh -c 'a ; b'"}});
  CHECK(read_aws_section(file, "", "a b") == AwsSection{{"region", "other"}});
  CHECK(read_aws_section(file, "profile", "default") == AwsSection{{"region", "d"}});
}

TEST_CASE("each source of credentials overrides those before it") {
  FakeSystem system;
  CHECK(mentions(system.key(), "[default] in /h/.aws/credentials"));
  system.files["/h/.aws/config"] = "[default]\n" + keys("config");
  CHECK(system.key() == "config");
  system.files["/h/.aws/config"] += "credential_process = p\n";
  CHECK(system.key() == "process");
  system.files["/h/.aws/credentials"] = "[default]\n" + keys("home") + "[p]\n" + keys("profile");
  CHECK(system.key() == "home");
  system.use_web_identity();
  CHECK(system.key() == "sts");
  system.files["/h/named"] = "[default]\n" + keys("named");
  system.variables["AWS_SHARED_CREDENTIALS_FILE"] = "~/named";
  CHECK(system.key() == "named");
  system.variables.insert({{"AWS_ACCESS_KEY_ID", "variable"}, {"AWS_SECRET_ACCESS_KEY", "s"}});
  CHECK(system.key() == "variable");
  CHECK(system.key({.credentials_file = "/h/named"}) == "named");
  system.variables.erase("AWS_SHARED_CREDENTIALS_FILE");
  CHECK(system.key({.profile = "p"}) == "profile");
}

TEST_CASE("a mistake in the credentials never falls back to another identity") {
  FakeSystem system;
  system.files["/h/.aws/credentials"] = "[default]\n" + keys("home") + "[role]\n" + keys("user");
  system.files["/h/.aws/config"] = "[profile role]\nrole_arn = r\n[profile sso]\nsso_session = s\n";
  CHECK(mentions(system.key({.profile = "typo"}), "[typo]"));
  CHECK(mentions(system.key({.credentials_file = "/absent"}), "no /absent"));
  CHECK(mentions(system.key({.profile = "role"}), "export-credentials --profile role"));
  CHECK(mentions(system.key({.profile = "sso"}), "single sign-on"));
  system.variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
  CHECK(mentions(system.key(), "AWS_ROLE_ARN"));
  system.variables["AWS_ACCESS_KEY_ID"] = "half";
  CHECK(mentions(system.key(), "set both"));
}

TEST_CASE("settings come from flags, then variables, then the profile") {
  FakeSystem system;
  system.files["/h/.aws/config"] =
      "[default]\nregion = profile\nendpoint_url = http://all\nca_bundle = /ca\n"
      "s3 =\n addressing_style = virtual\n" +
      keys("k");
  CHECK(system.settings().endpoint == "http://all");
  CHECK(system.settings().region == "profile");
  CHECK(system.settings().ca_file == "/ca");
  CHECK(system.settings().addressing == "virtual");
  system.files["/h/.aws/config"] += "services = s\n";
  CHECK(mentions(system.key(), "[services s]"));
  system.files["/h/.aws/config"] += "[services s]\ns3 =\n  endpoint_url = http://s3\n";
  CHECK(system.settings().endpoint == "http://s3");
  system.variables.insert({{"AWS_ENDPOINT_URL", "http://variable"}, {"AWS_REGION", "variable"}});
  CHECK(system.settings().endpoint == "http://variable");
  CHECK(system.settings().region == "variable");
  CHECK(system.settings({.endpoint = "http://flag"}).endpoint == "http://flag");
}

TEST_CASE("the default profile does not redirect keys that are passed directly") {
  FakeSystem system;
  system.files["/h/.aws/config"] = "[default]\nendpoint_url = http://other\n";
  system.files["/named"] = "[default]\n" + keys("named");
  CHECK(system.settings({.credentials_file = "/named"}).endpoint.empty());
  system.variables.insert({{"AWS_ACCESS_KEY_ID", "variable"}, {"AWS_SECRET_ACCESS_KEY", "s"}});
  CHECK(system.settings().endpoint.empty());
  system.variables["AWS_PROFILE"] = "default";
  CHECK(system.settings().endpoint == "http://other");
}

TEST_CASE("a web identity token goes to Amazon only if the bucket is there") {
  FakeSystem system;
  system.use_web_identity();
  CHECK(mentions(system.key({.endpoint = "https://minio"}), "AWS_ENDPOINT_URL_STS"));
  CHECK(system.requests.empty());
  REQUIRE(system.key({.region = "cn-north-1"}) == "sts");
  CHECK(system.requests.back().host == "sts.cn-north-1.amazonaws.com.cn");
  CHECK(system.requests.back().tls.has_value());
  CHECK(system.requests.back().target == "/");
  CHECK(system.requests.back().body ==
        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=arn%3Arole%2Fr"
        "&RoleSessionName=ouro-backup&WebIdentityToken=web.token");
}

TEST_CASE("wrong output of a credential process is explained and not quoted") {
  FakeSystem system;
  system.files["/h/.aws/config"] = "[default]\ncredential_process = p\n";
  const std::map<std::string, const char*> problems{
      {"s3cret", "not a JSON object"},
      {R"({"Version": 2, "AccessKeyId": "a", "SecretAccessKey": "s3cret"})", "Version"},
      {R"({"Version": 1, "AccessKeyId": 1, "SecretAccessKey": "s3cret"})", "AccessKeyId"},
      {R"({"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "b", "Expiration": "s3cret"})",
       "Expiration"}};
  for (const auto& [output, problem] : problems) {
    system.output = output;
    CHECK(mentions(system.key(), problem));
    CHECK(!mentions(system.key(), "s3cret"));
  }
}

TEST_CASE("AWS_DEFAULT_PROFILE names the profile unless AWS_PROFILE does") {
  FakeSystem system;
  system.files["/h/.aws/credentials"] =
      "[default]\n" + keys("default") + "[a]\n" + keys("a") + "[b]\n" + keys("b");
  system.variables["AWS_DEFAULT_PROFILE"] = "a";
  CHECK(system.key() == "a");
  system.variables["AWS_PROFILE"] = "b";
  CHECK(system.key() == "b");
}

/// The URL that would be requested, or the error. Sends nothing.
std::string container_url(const ContainerSettings& settings) {
  const Result<net::HttpClientRequest> request = container_request(settings);
  if (!request) return request.error().message;
  return (request->tls ? "https " : "http ") + request->host + " " + std::to_string(request->port) +
         " " + request->target;
}

TEST_CASE("container credentials come over plain HTTP only from this machine, ECS or EKS") {
  CHECK(container_url({"/v2/credentials/id", "https://ignored"}) ==
        "http 169.254.170.2 80 /v2/credentials/id");
  const std::map<std::string, std::string> allowed{
      {"http://169.254.170.23/v1/credentials", "http 169.254.170.23 80 /v1/credentials"},
      {"http://[fd00:ec2::23]/v1/credentials", "http fd00:ec2::23 80 /v1/credentials"},
      {"http://localhost:81/a/?b=c", "http localhost 81 /a/?b=c"},
      {"http://127.0.0.2:81", "http 127.0.0.2 81 /"},
      {"https://agent.example?a", "https agent.example 443 /?a"}};
  for (const auto& [uri, expected] : allowed) CHECK(container_url({"", uri}) == expected);
  for (const char* const uri :
       {"http://agent.example/", "http://169.254.169.254/", "http://127.0.0.1.example/",
        "http://127.0.0.256/", "http://169.254.170.2.example/"})
    CHECK(mentions(container_url({"", uri}), "must use https"));
  for (const char* const uri : {"127.0.0.1/a", "ftp://127.0.0.1/", "http://127.0.0.1@a.example/",
                                "http://127.0.0.1/a b", "http://"})
    CHECK(mentions(container_url({"", uri}), "must give a URL"));
  CHECK(mentions(container_url({".example/"}), "must begin with /"));
}

TEST_CASE("container credentials are the last choice, and no substitute for a wrong profile") {
  FakeSystem system;
  system.use_container();
  system.files["/h/.aws/config"] = "[profile p]\nregion = r\n[profile half]\naws_access_key_id = a";
  for (const char* const profile : {"typo", "half"}) {
    system.variables["AWS_PROFILE"] = profile;
    CHECK(mentions(system.key(), "no S3 credentials"));
  }
  CHECK(system.requests.empty());
  system.variables["AWS_PROFILE"] = "p";
  CHECK(system.key() == "container");
  system.files["/h/.aws/credentials"] = "[p]\n" + keys("file");
  CHECK(system.key() == "file");
}

TEST_CASE("a profile from the flag that has no credentials uses those of the container") {
  FakeSystem system;
  system.use_container();
  system.files["/h/.aws/config"] = "[profile p]\nregion = r";
  system.files["/empty"] = "";
  CHECK(system.key({.profile = "p"}) == "container");
  CHECK(mentions(system.key({.profile = "typo"}), "no S3 credentials"));
  CHECK(mentions(system.key({.credentials_file = "/empty"}), "no S3 credentials"));
}

TEST_CASE("the container's token is sent as it is, and that in a file takes precedence") {
  FakeSystem system;
  system.use_container();
  const auto sent = [&system] {
    REQUIRE(system.key() == "container");
    const auto& fields = system.requests.back().fields;
    return setting_of(AwsSection(fields.begin(), fields.end()), "Authorization");
  };
  CHECK(sent().empty());
  system.variables["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "Basic abc";
  CHECK(sent() == "Basic abc");
  system.variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = "/token";
  CHECK(sent() == "web.token");
  system.files["/token"] = "a\r\nHost: b";
  CHECK(mentions(system.key(), "line break"));
}

constexpr WallTime second = 1'000'000;

/// A cache whose first credentials, "0", expire at `expires`. Its source issues "1", "2" and so on.
struct Renewing {
  explicit Renewing(WallTime expires)
      : cache({[this] { return issue(); }}, {"0", "s", "", expires}, 0, environment) {}

  Result<S3Credentials> issue() {
    ++loads;
    if (failing) return Error{ErrorCode::denied, "no"};
    return S3Credentials{std::to_string(loads), "s"};
  }

  int loads = 0;
  bool failing = false;
  FakeEnvironment environment;
  CredentialCache cache;
};

TEST_CASE("credentials are renewed before they expire") {
  Renewing hour(3600 * second), minute(60 * second), forever(0);
  CHECK(hour.cache.get(3299 * second).access_key == "0");
  CHECK(hour.cache.get(3300 * second).access_key == "1");
  CHECK(minute.cache.get(29 * second).access_key == "0");
  CHECK(minute.cache.get(30 * second).access_key == "1");
  CHECK(forever.cache.get(1'000'000 * second).access_key == "0");
}

TEST_CASE("a failed renewal keeps the old credentials and is repeated after a pause") {
  Renewing hour(3600 * second);
  hour.failing = true;
  CHECK(hour.cache.get(3300 * second).access_key == "0");
  hour.failing = false;
  CHECK(hour.cache.get(3309 * second).access_key == "0");
  CHECK(hour.cache.get(3310 * second).access_key == "2");
}

TEST_CASE("several rejections of the same credentials cause one renewal") {
  Renewing forever(0);
  const S3Credentials rejected = forever.cache.get(0);
  CHECK(*forever.cache.replace(rejected, 0));
  CHECK(*forever.cache.replace(rejected, 0));
  CHECK(forever.loads == 1);
}

}  // namespace
}  // namespace ouro::backup::aws_config_test
