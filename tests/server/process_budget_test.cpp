#include "server/process_budget.hpp"

#include "server/serve.hpp"
#include "server/settings.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::server::process_budget_test {
namespace {

net::CgroupLimits container_of(std::uint64_t mib) { return {.cpus = 1, .memory_bytes = mib << 20}; }

TEST_CASE("the default memory is the most that keeps the process within its cgroup") {
  for (const std::uint64_t limit : {256U, 300U, 512U, 800U}) {
    CAPTURE(limit);
    Config config;
    fit_default_memory(config, container_of(limit));
    CHECK(node::plan_memory(config.memory_mib << 20, 1).process <= limit << 20);
    CHECK(node::plan_memory((config.memory_mib + 1) << 20, 1).process > limit << 20);
  }
}

TEST_CASE("a cgroup limit neither raises the default memory nor overrides a setting") {
  Config roomy;
  fit_default_memory(roomy, container_of(64'000));
  CHECK(roomy.memory_mib == Config().memory_mib);
  Config tiny;
  fit_default_memory(tiny, container_of(128));
  CHECK(tiny.memory_mib == 16);
  Result<Config> explicit_config = parse_config("memory_mib = 512\nloops = 3\n", "f");
  fit_default_memory(*explicit_config, container_of(256));
  CHECK(explicit_config->memory_mib == 512);
  CHECK(loop_count(*explicit_config, container_of(256)) == 3);
  CHECK(loop_count(Config(), container_of(256)) == 1);
}

TEST_CASE("the default loops fit the cgroup's memory limit, and are not lowered further") {
  for (const std::uint64_t limit : {256U, 300U, 400U, 1024U, 64'000U}) {
    CAPTURE(limit);
    const net::CgroupLimits limits{.cpus = 64, .memory_bytes = limit << 20};
    Config config;
    const std::size_t loops = loop_count(config, limits);
    fit_default_memory(config, limits);
    CHECK(loop_count(config, limits) == loops);
    CHECK(node::plan_memory(config.memory_mib << 20, loops).process <= limit << 20);
    if (loops < net::usable_cpus(limits))
      CHECK(node::plan_memory(limit / 8 << 20, loops + 1).process > limit << 20);
  }
}

TEST_CASE("the default loops leave room for an explicit memory_mib") {
  Config config;
  config.memory_mib = 512;
  config.origins["memory_mib"] = Origin::file;
  const std::uint64_t one_loop = node::plan_memory(config.memory_mib << 20, 1).process;
  CHECK(loop_count(config, {.cpus = 64, .memory_bytes = one_loop}) == 1);
  const net::CgroupLimits too_small{.cpus = 2, .memory_bytes = one_loop - 1};
  CHECK(loop_count(config, too_small) == net::usable_cpus(too_small));
}

TEST_CASE("every line of the sample configuration is accepted when it is uncommented") {
  for (const Setting& setting : settings()) {
    const std::string line = toml_line(setting, setting.show(Config()));
    CAPTURE(line);
    CHECK(settle_config({}, line));
  }
}

TEST_CASE("a list setting takes only strings") {
  CHECK_FALSE(parse_config("http_names = [1]\n", "f"));
}

TEST_CASE("equal client and peer ports are rejected") {
  const std::string members =
      "self = \"a\"\n[cluster]\nid = \"1\"\n[[node]]\nid = 1\nname = \"a\"\nhost = \"127.0.0.1\"\n"
      "[[node]]\nid = 2\nname = \"b\"\nhost = \"127.0.0.2\"\n";
  CHECK(settle_config({}, members));
  for (const std::string& file :
       {std::string("http_port = 7170\n"), members + "peer_port = 7070\n"}) {
    const Result<Config> config = settle_config({}, file);
    REQUIRE_FALSE(config);
    CHECK(config.error().message.contains("http_port and peer_port"));
  }
}

TEST_CASE("storage threads follow the event loops unless they are set") {
  Config config;
  CHECK(storage_threads(config, 1).reads == 8);
  CHECK(storage_threads(config, 1).compaction == 2);
  CHECK(storage_threads(config, 12).reads == 48);
  CHECK(storage_threads(config, 12).compaction == 6);
  CHECK(storage_threads(config, 256).reads == 64);
  CHECK(storage_threads(config, 256).compaction == 16);
  config.read_threads = 3;
  config.compaction_threads = 1;
  CHECK(storage_threads(config, 12).reads == 3);
  CHECK(storage_threads(config, 12).compaction == 1);
}

}  // namespace
}  // namespace ouro::server::process_budget_test
