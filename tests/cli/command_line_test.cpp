#include "cli/command_line.hpp"

#include "base/suggest.hpp"
#include "cli/commands/cluster_commands.hpp"
#include "cli/commands/key_commands.hpp"
#include "cli/commands/recover_command.hpp"
#include "cli/demo/demo.hpp"
#include "server/serve.hpp"
#include "server/settings.hpp"
#include "tests/cli/parsed_arguments.hpp"
#include "tests/support/catch.hpp"

#include <array>

namespace command_line_test {

using namespace ouro;
using namespace ouro::cli;

namespace {

std::string mistake(std::vector<std::string> arguments) {
  const auto usage = must_be<Usage>(std::move(arguments));
  CHECK(usage.exit_code == 2);
  return usage.text;
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("serve needs no flags") {
  const auto serve = must_be<server::ServeCommand>({"serve"});
  CHECK(!serve.config);
  CHECK(serve.settings.empty());
}

TEST_CASE("serve takes settings from flags, beside a file or without one") {
  const auto serve = must_be<server::ServeCommand>(
      {"serve", "--config", "x", "--http-port", "8080", "--zone", "a", "--read-only"});
  CHECK(serve.config == "x");
  CHECK(serve.settings.at("http_port") == "8080");
  CHECK(serve.settings.at("zone") == "a");
  CHECK(serve.settings.at("read_only") == "true");
  CHECK(has(mistake({"serve", "--http-port", "0"}), "--http-port"));
}

TEST_CASE("every setting has a flag, which says what it may be") {
  for (const server::Setting& setting : server::settings()) {
    const std::string flag = server::flag_name(setting);
    CAPTURE(flag);
    std::vector<std::string> line{"serve", flag};
    if (setting.kind != server::Setting::Kind::truth) line.push_back("?");
    const Action action = parse_command_line(line);
    if (const auto* const serve = bound_arguments<server::ServeCommand>(action)) {
      CHECK(serve->settings.contains(setting.name));
    } else {
      CHECK((setting.kind == server::Setting::Kind::number || !setting.words.empty()));
      CHECK(must_be<Usage>(line).text.find(flag) != std::string::npos);
    }
  }
}

TEST_CASE("demo runs, and its words play with it") {
  const auto demo = must_be<DemoCommand>({"demo", "--nodes", "5", "--json"});
  CHECK(demo.nodes == 5u);
  CHECK(demo.json);
  CHECK(!must_be<DemoCommand>({"demo"}).nodes);
  CHECK(!must_be<DemoCommand>({"demo"}).load);
  CHECK(must_be<DemoCommand>({"demo", "--load"}).load == 100u);
  CHECK(must_be<DemoCommand>({"demo", "--load", "7", "--json"}).load == 7u);
  const auto kill = must_be<DemoControlCommand>({"demo", "kill", "n2", "--dir", "d"});
  CHECK(kill.what == DemoControlCommand::What::kill);
  CHECK(kill.node == "n2");
  CHECK(kill.dir == "d");
  CHECK(must_be<DemoControlCommand>({"demo", "--dir", "e", "start", "n1"}).dir == "e");
}

TEST_CASE("--node is stronger than the environment, whatever other commands there are") {
  REQUIRE(setenv("OURO_NODE", "a:1", 1) == 0);
  const auto named = must_be<KeyCommand>({"get", "b", "k", "--node", "b:2"});
  const auto unnamed = must_be<KeyCommand>({"get", "b", "k"});
  REQUIRE(unsetenv("OURO_NODE") == 0);
  CHECK(named.reach.nodes == "b:2");
  CHECK(unnamed.reach.nodes == "a:1");
}

TEST_CASE("put takes a bucket, a key and a value") {
  const auto put = must_be<KeyCommand>(
      {"put", "b", "k", "v", "--content-type", "a/b", "-w", "2", "--node", "h:1"});
  CHECK(put.what == KeyCommand::What::put);
  CHECK(put.value == "v");
  CHECK(put.content_type == "a/b");
  CHECK(put.w == 2u);
  CHECK(put.reach.nodes == "h:1");
  CHECK(has(mistake({"put", "b", "k"}), "VALUE is required"));
}

TEST_CASE("times have units") {
  const auto timeout = [](const char* text) {
    return must_be<KeyCommand>({"get", "b", "k", "--timeout", text}).reach.timeout_ms;
  };
  CHECK(timeout("500") == 500);
  CHECK(timeout("500ms") == 500);
  CHECK(timeout("10s") == 10'000);
  CHECK(has(mistake({"get", "b", "k", "--timeout", "10h"}), "--timeout"));
  CHECK(has(mistake({"get", "b", "k", "--timeout", "2m"}), "--timeout"));
}

TEST_CASE("a TTL is in seconds unless it has a unit") {
  const auto ttl = [](const char* text) {
    return must_be<KeyCommand>({"put", "b", "k", "v", "--ttl", text}).ttl_seconds;
  };
  CHECK(ttl("3600") == 3600U);
  CHECK(ttl("90s") == 90U);
  CHECK(ttl("15m") == 900U);
  CHECK(ttl("1h") == 3600U);
  CHECK(ttl("7d") == 604'800U);
  for (const char* text : {"0", "0h", "500ms", "1.5h", "999999999999999999d"}) {
    CAPTURE(text);
    CHECK(has(mistake({"put", "b", "k", "v", "--ttl", text}), "--ttl"));
  }
}

TEST_CASE("a put can keep the TTL instead of setting one") {
  const auto command = must_be<KeyCommand>({"put", "b", "k", "v", "--ttl", "keep"});
  CHECK((command.keep_ttl && !command.ttl_seconds));
  CHECK(has(mistake({"put", "b", "k", "v", "--ttl", "kept"}), "--ttl"));
}

TEST_CASE("each cluster subcommand has an example of its use") {
  for (const std::string word : {"status", "join", "leave", "replace", "weight", "zone", "unstage",
                                 "lost", "plan", "commit", "abort", "double", "feature-level"}) {
    CAPTURE(word);
    const std::string text = must_be<Usage>({"cluster", word, "-h"}).text;
    CHECK(has(text, "Examples:\n  ouro cluster " + word));
    CHECK(!has(text, "ouro cluster " + word + " -h"));
  }
}

TEST_CASE("a mistake is named, with what was probably meant") {
  CHECK(has(mistake({"serv"}), "did you mean \"serve\"?"));
  CHECK(has(mistake({"demo", "kil", "n2"}), "did you mean \"kill\"?"));
  CHECK(has(mistake({"get", "a", "b", "--nod", "x"}), "did you mean \"--node\"?"));
  CHECK(has(mistake({"get", "a", "b", "--timeout", "0"}), "--timeout"));
  CHECK(has(mistake({"demo", "--nodes", "0"}), "--nodes"));
}

TEST_CASE("help shows examples and is no mistake") {
  for (const char* word : {"serve", "demo", "get", "put", "del", "ring", "version"}) {
    CAPTURE(word);
    const auto usage = must_be<Usage>({word, "-h"});
    CHECK(usage.exit_code == 0);
    CHECK(has(usage.text, "Examples:"));
  }
}

TEST_CASE("the help of a command begins with its whole name, wherever it stands") {
  CHECK(has(must_be<Usage>({"cluster", "weight", "--help"}).text,
            "Usage: ouro cluster weight NODE WEIGHT [OPTION]..."));
  CHECK(has(must_be<Usage>({"-h"}).text, "Usage: ouro COMMAND [OPTION]..."));
}

TEST_CASE("the version is told as people ask for it") {
  CHECK(has(must_be<Usage>({"--version"}).text, "ouro "));
  CHECK(must_be<Usage>({"-V"}).exit_code == 0);
}

TEST_CASE("only a near word is suggested") {
  constexpr std::array<std::string_view, 3> known{"arcs", "seed", "weight"};
  CHECK(suggestion("arc", known) == ": did you mean \"arcs\"?");
  CHECK(suggestion("wieght", known) == ": did you mean \"weight\"?");
  CHECK(suggestion("zone", known).empty());
}

TEST_CASE("serve takes members to join") {
  const auto serve =
      must_be<server::ServeCommand>({"serve", "--join", "a:1", "--join", "b:2", "--weight", "4",
                                     "--advertise", "db1", "--name", "n9"});
  CHECK(serve.settings.at("join") == "a:1,b:2");
  CHECK(serve.settings.at("weight") == "4");
  CHECK(serve.settings.at("advertise") == "db1");
  CHECK(has(mistake({"serve", "--weight", "65536"}), "--weight"));
}

TEST_CASE("cluster words name nodes and what shall become of them") {
  using What = ClusterCommand::What;
  const auto leave = must_be<ClusterCommand>({"cluster", "leave", "n2", "--node", "db1"});
  CHECK(leave.what == What::leave);
  CHECK(leave.node == "n2");
  CHECK(leave.reach.nodes == "db1");
  const auto replace = must_be<ClusterCommand>({"cluster", "replace", "n2", "--with", "n5"});
  CHECK(replace.what == What::replace);
  CHECK(replace.with == "n5");
  CHECK(must_be<ClusterCommand>({"cluster", "weight", "n2", "3"}).weight == 3);
  CHECK(must_be<ClusterCommand>({"cluster", "zone", "n2", "b"}).zone == "b");
  const auto lost = must_be<ClusterCommand>({"cluster", "lost", "n2", "n3", "--accept-data-loss"});
  CHECK(lost.names == std::vector<std::string>{"n2", "n3"});
  CHECK(lost.accept_data_loss);
  CHECK(must_be<ClusterCommand>({"cluster", "status", "-f"}).follow);
  CHECK(must_be<ClusterCommand>({"cluster", "abort", "--change", "7"}).change == 7u);
}

TEST_CASE("a change of the cluster begins only with the hash of a plan") {
  const auto commit = must_be<ClusterCommand>({"cluster", "commit", "--plan", "1f", "--yes"});
  CHECK(commit.plan == "1f");
  CHECK(commit.yes);
  CHECK(has(mistake({"cluster", "commit"}), "--plan"));
  CHECK(has(mistake({"cluster", "replace", "n2"}), "--with"));
  CHECK(has(mistake({"cluster"}), "cluster -h"));
}

TEST_CASE("recover looks unless it is told who leads") {
  const auto look = must_be<RecoverCommand>({"cluster", "recover", "dir", "--json"});
  CHECK(look.directory == "dir");
  CHECK(!look.lead);
  CHECK(look.follow.empty());
  CHECK(look.json);
  const auto lead = must_be<RecoverCommand>({"cluster", "recover", "dir", "--lead", "--yes"});
  CHECK(lead.lead);
  CHECK(lead.yes);
  const auto follow = must_be<RecoverCommand>({"cluster", "recover", "d", "--follow", "1f@4.5"});
  CHECK(follow.follow == "1f@4.5");
  CHECK(has(mistake({"cluster", "recover", "d", "--lead", "--follow", "1f@4.5"}), "--lead"));
  CHECK(has(mistake({"cluster", "recover"}), "DIR"));
}

}  // namespace command_line_test
