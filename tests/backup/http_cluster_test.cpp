// The feature level that the commands need of their cluster.
#include "backup/http_cluster.hpp"

#include "base/feature.hpp"
#include "client/sdk/transport.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

#include <memory>
#include <string>
#include <vector>

namespace ouro::backup::http_cluster_test {
namespace {

/// Responds to every request as to GET /v1/backup, and records it in `requests`.
std::unique_ptr<Cluster> cluster_at(unsigned level, std::vector<std::string>& requests) {
  const auto send = [level, &requests](const sdk::Request& request) -> Result<client::Answer> {
    requests.push_back(request.method + " " + request.target);
    client::Answer answer;
    answer.status = 200;
    answer.body = R"({"cluster":"1","founding":"2","time_us":1,"era":0,"nodes":3,)"
                  R"("unreachable":[],"feature_level":)" +
                  std::to_string(level) + "}";
    return answer;
  };
  return make_http_cluster(send, [] { return false; });
}

TEST_CASE("a cluster at the base level or above is accepted") {
  std::vector<std::string> requests;
  for (const unsigned level : {feature_level_base, feature_level_max}) {
    const Result<ClusterInfo> info = cluster_at(level, requests)->info();
    REQUIRE(info.has_value());
    CHECK(info->founding == 2);
  }
}

TEST_CASE("a backup and a restore refuse a cluster below the base level, and change nothing") {
  BackupWorld world;
  REQUIRE(world.create().has_value());
  const std::vector<std::string> stored = world.store.names("");
  std::vector<std::string> requests;
  const std::unique_ptr<Cluster> cluster = cluster_at(feature_level_base - 1, requests);
  Repository repository = world.repository();
  const auto restored = restore_backup(*cluster, repository, replacing());
  const auto created = create_backup(*cluster, repository, {.allow_unencrypted = true});
  REQUIRE((!restored && !created));
  for (const Error& error : {restored.error(), created.error()}) {
    CHECK(error.code == ErrorCode::unsupported);
    CHECK(error.message.contains("at feature level " + std::to_string(feature_level_base - 1)));
  }
  CHECK(requests == std::vector<std::string>(2, "GET /v1/backup"));
  CHECK(world.store.names("") == stored);
}

}  // namespace
}  // namespace ouro::backup::http_cluster_test
