#include "server/settings.hpp"
#include "server/address_map.hpp"
#include "server/log.hpp"
#include "server/serve.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::server::settings_test {
namespace {

Environment environment_with(std::string name, std::string value) {
  return [name = std::move(name), value = std::move(value)](const std::string& asked) {
    return asked == name ? value : std::string();
  };
}

TEST_CASE("flags are stronger than the environment, and that than the file") {
  const std::string file = "memory_mib = 100\nloops = 2\nlog_level = \"debug\"\n";
  const Environment environment = [](const std::string& name) -> std::string {
    if (name == "OURO_MEMORY_MIB") return "200";
    return name == "OURO_LOOPS" ? "3" : "";
  };
  ServeCommand command;
  command.settings["loops"] = "4";
  const Result<Config> config = settle_config(command, file, environment);
  REQUIRE(config.has_value());
  CHECK(config->log_level == "debug");
  CHECK(config->memory_mib == 200);
  CHECK(*config->loops == 4);
  CHECK(config->origins.at("log_level") == Origin::file);
  CHECK(config->origins.at("memory_mib") == Origin::environment);
  CHECK(config->origins.at("loops") == Origin::flag);
  CHECK(!config->origins.contains("data_dir"));
}

TEST_CASE("peer_address_map takes pairs of addresses, each advertised one once") {
  const Result<Config> config =
      settle_config(ServeCommand(), R"(peer_address_map = ["a:1=b:2", "[::1]:3=c"])");
  REQUIRE(config.has_value());
  const std::vector<net::AddressMapping> map = *address_map(*config);
  REQUIRE(map.size() == 2);
  CHECK((map[0].host == "a" && map[0].port == 1));
  CHECK((map[0].dial_host == "b" && map[0].dial_port == 2));
  CHECK((map[1].host == "::1" && map[1].dial_port == 7170));
  for (const char* const wrong : {"a:1", "a:1=", "=b:2", "a:0=b:2", "a=b=c", "a:1=b,a:1=c"}) {
    CAPTURE(wrong);
    ServeCommand command;
    command.settings["peer_address_map"] = wrong;
    const Result<Config> refused = settle_config(command, std::nullopt);
    REQUIRE(!refused.has_value());
    CHECK(refused.error().message.starts_with("peer_address_map "));
  }
}

TEST_CASE("the variables that Kubernetes sets for a Service are not settings") {
  for (const char* const name : {"OURO_PEER_PORT", "OURO_HTTP_PORT"}) {
    CAPTURE(name);
    const Result<Config> config = settle_config(ServeCommand(), "peer_port = 9170",
                                                environment_with(name, "tcp://10.96.0.11:443"));
    REQUIRE(config.has_value());
    CHECK(config->node().peer_port == 9170);
    CHECK(config->node().http_port == 7070);
    CHECK(!settle_config(ServeCommand(), std::nullopt, environment_with(name, "http://a:1")));
  }
  CHECK(!settle_config(ServeCommand(), std::nullopt, environment_with("OURO_LOOPS", "tcp://a:1")));
}

TEST_CASE("a bad value in the environment is refused by its name there") {
  const Result<Config> config =
      settle_config(ServeCommand(), std::nullopt, environment_with("OURO_LOOPS", "many"));
  REQUIRE(!config.has_value());
  CHECK(config.error().message == "OURO_LOOPS: loops must be a number from 1 to 256");
}

TEST_CASE("the sample file is a configuration, also with every setting switched on") {
  const std::string sample = sample_file();
  CHECK(parse_config(sample, "sample").has_value());
  std::string text;
  std::size_t lines = 0;
  for (std::size_t at = 0; at < sample.size(); at = sample.find('\n', at) + 1) {
    const std::string line = sample.substr(at, sample.find('\n', at) - at);
    // An empty list names nothing.
    if (line.starts_with('#') && !line.starts_with("# ") && !line.ends_with(" = []") && ++lines > 0)
      text += line.substr(1) + "\n";
  }
  CHECK(lines + 9 == settings().size());
  const Result<Config> config = parse_config(text, "sample");
  CHECK((config ? "" : config.error().message) == std::string());
}

TEST_CASE("a line of the log becomes JSON") {
  CHECK(json_members("msg=\"it starts\" node=n1 why=\"a \\ b\"") ==
        R"("msg":"it starts","node":"n1","why":"a \\ b")");
  CHECK(json_members("plain words x=1") == R"("msg":"plain words","x":"1")");
}

TEST_CASE("escapes in a value of the log become those of JSON") {
  const std::string pairs = R"(a="x\" b=\"y\\" c="\x1b\n\u202e\U000e0001" d="\ud800 \x1)";
  const std::string members =
      R"("a":"x\" b=\"y\\","c":"\u001b\n\u202e\udb40\udc01","d":"\\ud800 \\x1")";
  CHECK(json_members(pairs) == members);
}

TEST_CASE("an event that repeats is written so often and then counted") {
  LogLimit limit;
  LogLimit::Time now{};
  std::uint64_t left_out = 0;
  for (unsigned i = 0; i < LogLimit::lines; ++i)
    CHECK(limit.admit("msg=\"a b\" i=1", now, left_out));
  CHECK(!limit.admit("msg=\"a b\" i=2", now, left_out));
  CHECK(limit.admit("msg=\"other\" i=2", now, left_out));
  CHECK(left_out == 0);
  now += LogLimit::window;
  CHECK(limit.admit("msg=\"a b\" i=3", now, left_out));
  CHECK(left_out == 1);
}

}  // namespace
}  // namespace ouro::server::settings_test
