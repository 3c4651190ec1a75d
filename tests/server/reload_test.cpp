#include "server/reload.hpp"

#include "server/settings.hpp"
#include "tests/support/catch.hpp"

namespace reload_test {

using namespace ouro;
using namespace ouro::server;

TEST_CASE("what may change is taken over, and what may not is named") {
  Config running, read;
  read.log_level = "debug";
  read.drain_seconds = 9;
  read.memory_mib = 99;
  const Reload reload = take_over(running, read);
  CHECK(running.log_level == "debug");
  CHECK(running.drain_seconds == 9);
  CHECK(running.memory_mib == Config().memory_mib);
  CHECK(reload.changed.size() == 2);
  CHECK(reload.restart == std::vector<std::string>{"memory_mib"});
  CHECK(reload_text(reload) == R"(drain_seconds="9" log_level="debug" restart=memory_mib)");
}

TEST_CASE("the tables of issuers are taken over, reported and written back") {
  const Result<Config> read =
      parse_config("[issuers.people]\njwt_users = ['a=b', 'c=d']\njwt_max_kib = 16\n", "file");
  REQUIRE(read.has_value());
  Config running;
  running.issuers["pods"].issuer = "i";
  CHECK(reload_text(take_over(running, *read)) ==
        R"(issuers.people.jwt_max_kib="16" issuers.people.jwt_users="a=b,c=d" )"
        R"(issuers.pods.jwt_issuer="")");
  CHECK((running.issuers == read->issuers));
  CHECK((running.jwt == JwtConfig()));
  const Result<Config> again = parse_config(render_config(running), "file");
  REQUIRE(again.has_value());
  CHECK((again->issuers == read->issuers));
}

TEST_CASE("a list that became empty is empty") {
  Config running;
  running.http_names = {"db.example"};
  take_over(running, Config());
  CHECK(running.http_names.empty());
}

TEST_CASE("where a value comes from changes with it") {
  Config running, read;
  REQUIRE(apply(read, *setting_named("log_level"), "warn", Origin::file));
  take_over(running, read);
  CHECK(running.origins.at("log_level") == Origin::file);
}

TEST_CASE("the default staleness is a change when it is set, and when it is unset again") {
  Config running, read;
  REQUIRE(apply(read, *setting_named("auth_max_staleness_seconds"), "300", Origin::file));
  for (const Config& next : {read, Config()}) {
    CHECK(take_over(running, next).changed.size() == 1);
    CHECK(take_over(running, next).changed.empty());
    const Result<Config> rendered = parse_config(render_config(next), "file");
    REQUIRE(rendered.has_value());
    CHECK(take_over(running, *rendered).changed.empty());
  }
}

TEST_CASE("other members in the file need a restart, and the cluster's own commands") {
  Config running;
  running.cluster.cluster = 7;
  running.cluster.nodes.push_back(default_node());
  running.cluster.nodes.front().name = running.self = "n1";
  Config read = running;
  CHECK(take_over(running, read).restart.empty());
  read.cluster.nodes.push_back(default_node());
  CHECK(take_over(running, read).restart == std::vector<std::string>{"cluster"});
}

TEST_CASE("nothing changed is said, too") {
  Config running;
  const Reload reload = take_over(running, Config());
  CHECK(reload_text(reload) == "changed=nothing");
  CHECK(reload_json(reload) == R"({"changed":[],"restart":[]})");
}

}  // namespace reload_test
