#include "server/config.hpp"

#include "server/serve.hpp"
#include "tests/support/catch.hpp"

namespace config_test {

using namespace ouro;
using namespace ouro::server;

namespace {

const std::string smallest =
    "self = \"n1\"\n"
    "[cluster]\n"
    "id = \"1f\"\n"
    "[[node]]\n"
    "id = 1\nname = \"n1\"\nhost = \"127.0.0.1\"\n";

std::string message(const std::string& text) {
  const Result<Config> config = parse_config(text, "ouro.toml");
  REQUIRE(!config.has_value());
  return config.error().message;
}

std::string with(std::string text, const std::string& what, const std::string& by) {
  text.replace(text.find(what), what.size(), by);
  return text;
}

}  // namespace

TEST_CASE("the smallest configuration has the defaults") {
  const Result<Config> config = parse_config(smallest, "ouro.toml");
  REQUIRE(config.has_value());
  CHECK(config->cluster.cluster == 0x1f);
  CHECK(config->cluster.arcs == 256);
  CHECK(config->cluster.nodes.front().http_port == 7070);
  CHECK(config->cluster.nodes.front().peer_port == 7170);
  CHECK(config->data_dir == "./ouro-data");
  CHECK(config->origins.at("http_port") == Origin::file);
}

TEST_CASE("a configuration is read as it was written") {
  Config config;
  config.self = "b \"2\"";
  config.data_dir = "/a\\b\n";
  config.bind = "10.0.0.1";
  config.insecure = true;
  config.http_names = {"db.example", "*"};
  config.read_only = true;
  config.loops = 3;
  config.log_level = "debug";
  config.memory_mib = 5;
  config.memtable_mib = 6;
  config.scrub_mib_per_second = 7;
  config.scrub_period_hours = 24;
  config.cluster.cluster = ~std::uint64_t{0};
  config.cluster.hash_seed = 0x123456789abcdef0;
  config.cluster.arcs = 64;
  config.cluster.defaults.w = 1;
  config.cluster.nodes = {{NodeId(1), "a", "host", 1, 2, "zone", 3},
                          {NodeId(9), config.self, "::1", 4, 5, "", 1}};
  const Result<Config> read = parse_config(render_config(config), "ouro.toml");
  CHECK(read);
  REQUIRE(read.has_value());
  CHECK(render_config(*read) == render_config(config));
  CHECK(read->cluster.nodes[1].name == config.self);
  CHECK(read->data_dir == config.data_dir);
}

TEST_CASE("an unknown key is refused with its line and a suggestion") {
  CHECK(message("datadir = \"x\"\n" + smallest) ==
        "ouro.toml line 1: unknown key \"datadir\": did you mean \"data_dir\"?");
  CHECK(message(with(smallest, "host =", "hosts =")) ==
        "ouro.toml line 7: unknown key \"hosts\": did you mean \"host\"?");
}

TEST_CASE("a value of the wrong kind or size is refused by name") {
  CHECK(message(with(smallest, "\"1f\"", "31")).find("id must be 1 to 16 hexadecimal") !=
        std::string::npos);
  CHECK(message(with(smallest, "id = 1", "id = 0")).find("id must be a number from 1") !=
        std::string::npos);
  CHECK(message("loops = 0\n" + smallest).find("loops must be a number") != std::string::npos);
  CHECK(message("log_level = \"loud\"\n" + smallest).find("log_level must be") !=
        std::string::npos);
}

TEST_CASE("what is missing is named") {
  CHECK(message("self = \"n1\"\n").find("missing table [cluster]") != std::string::npos);
  CHECK(message(with(smallest, "self = \"n1\"", "")).find("missing key \"self\"") !=
        std::string::npos);
  CHECK(message(with(smallest, "self = \"n1\"", "self = \"n2\"")).find("no [[node]] has") !=
        std::string::npos);
}

TEST_CASE("text that is no TOML is refused with its line") {
  CHECK(message("self = \"n1\"\n= 3\n").find("ouro.toml line 2: ") == 0);
}

TEST_CASE("without a file a node is a cluster of its own") {
  ServeCommand command;
  command.settings["http_port"] = "8080";
  const Result<Config> config = settle_config(command, std::nullopt);
  REQUIRE(config.has_value());
  CHECK(config->cluster.cluster == 0);  // of an earlier run, or drawn
  REQUIRE(config->cluster.nodes.size() == 1);
  CHECK(config->cluster.nodes.front().http_port == 8080);
  CHECK(*config->bind == "127.0.0.1");
}

TEST_CASE("an address that others can reach is refused unless it is accepted by name") {
  ServeCommand command;
  command.settings["bind"] = "0.0.0.0";
  const Result<Config> refused = settle_config(command, std::nullopt);
  REQUIRE(!refused.has_value());
  CHECK(refused.error().message.find("--insecure") != std::string::npos);
  command.settings["insecure"] = "true";
  command.settings["advertise"] = "10.1.2.3";
  CHECK(settle_config(command, std::nullopt).has_value());
}

TEST_CASE("a node that joins advertises a host, without brackets or a port") {
  ServeCommand command;
  command.settings = {{"join", "db0"}, {"bind", "[::1]"}};
  const std::map<std::string, std::string> hosts{{"db1", "db1"},
                                                 {"db1:7170", "db1"},
                                                 {"fd00::1", "fd00::1"},
                                                 {"[fd00::1]", "fd00::1"},
                                                 {"[fd00::1]:7170", "fd00::1"}};
  for (const auto& [text, host] : hosts) {
    command.settings["advertise"] = text;
    const Result<Config> config = settle_config(command, std::nullopt);
    REQUIRE(config.has_value());
    CHECK(config->node().host == host);
    CHECK(*config->bind == "::1");
  }
  for (const char* text : {"db1:7070", "[fd00::1]:7070", "http://db1", "http://db1:7170", "a b"}) {
    CAPTURE(text);
    command.settings["advertise"] = text;
    CHECK(!settle_config(command, std::nullopt).has_value());
  }
}

TEST_CASE("an address that nobody can dial is not told to others") {
  ServeCommand command;
  command.settings["insecure"] = "true";
  for (const char* bind : {"0.0.0.0", "::"}) {
    CAPTURE(bind);
    command.settings["bind"] = bind;
    command.settings.erase("advertise");
    const Result<Config> refused = settle_config(command, std::nullopt);
    REQUIRE(!refused.has_value());
    CHECK(refused.error().message.find("--advertise") != std::string::npos);
    command.settings["advertise"] = "db1";
    const Result<Config> config = settle_config(command, std::nullopt);
    REQUIRE(config.has_value());
    CHECK(config->node().host == "db1");
    CHECK(*config->bind == bind);
  }
}

TEST_CASE("a node that names members to join founds nothing") {
  ServeCommand command;
  command.settings = {{"join", "10.0.0.1:7171,db2,[::1]:9"}, {"zone", "a"}, {"weight", "3"}};
  const Result<Config> config = settle_config(command, std::nullopt);
  REQUIRE(config.has_value());
  CHECK(!config->founds());
  CHECK(config->join == std::vector<PeerPlace>{{"10.0.0.1", 7171}, {"db2", 7170}, {"::1", 9}});
  CHECK(config->node().name.empty());  // the cluster gives one
  CHECK(config->node().zone == "a");
  CHECK(config->node().weight == 3);
  CHECK(config->node().host == "127.0.0.1");
}

TEST_CASE("a file without [[node]] tables describes a node that joins") {
  const std::string text = "join = [\"10.0.0.1:7170\"]\nname = \"n9\"\nhttp_port = 8080\n";
  const Result<Config> config = parse_config(text, "ouro.toml");
  REQUIRE(config.has_value());
  CHECK(!config->founds());
  CHECK(config->node().name == "n9");
  CHECK(config->node().http_port == 8080);
  CHECK(config->join == std::vector<PeerPlace>{{"10.0.0.1", 7170}});
  const Result<Config> read = parse_config(render_config(*config), "ouro.toml");
  REQUIRE(read.has_value());
  CHECK(render_config(*read) == render_config(*config));
}

TEST_CASE("a file without [[node]] tables and without join is a cluster of its own") {
  const Result<Config> config = settle_config(ServeCommand(), "http_port = 8080\n");
  REQUIRE(config.has_value());
  CHECK(config->founds());
  CHECK(config->cluster.cluster == 0);
  CHECK(config->node().http_port == 8080);
}

TEST_CASE("a founder takes its description from its table alone") {
  CHECK(message("join = [\"db1\"]\n" + smallest).find("join cannot be combined with [[node]]") !=
        std::string::npos);
  CHECK(message("zone = \"a\"\n" + smallest).find("zone cannot be combined with [[node]]") !=
        std::string::npos);
}

TEST_CASE("what is no place of a member is refused") {
  for (const char* text : {"", ":7170", "a:", "a:0", "a:65536", "a:b", "::1", "[::1", "a/b:1"}) {
    CAPTURE(text);
    CHECK(!parse_peer_place(text).has_value());
  }
  CHECK(message("join = \"db1\"\n").find("join must be a list") != std::string::npos);
  CHECK(message("join = [\"a:b\"]\n").find("HOST:PORT") != std::string::npos);
}

TEST_CASE("a configured host that others can reach is refused too") {
  const std::string text = with(smallest, "127.0.0.1", "10.1.2.3");
  CHECK(!settle_config(ServeCommand(), text).has_value());
  ServeCommand command;
  command.settings["bind"] = "127.0.0.1";
  CHECK(settle_config(command, text).has_value());
  command.settings["http_port"] = "1";  // of itself a node says nothing beside its table
  CHECK_FALSE(settle_config(command, text).has_value());
}

}  // namespace config_test
