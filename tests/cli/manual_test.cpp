#include "cli/commands/manual.hpp"
#include "cli/commands/completion.hpp"
#include "cli/progress.hpp"
#include "cli/tar.hpp"
#include "tests/support/catch.hpp"

#include <CLI/CLI.hpp>

#include <string>
#include <vector>

namespace ouro::cli::manual_test {
namespace {

/// A small tree like the command's.
CommandDoc tree() {
  CLI::App app{"A tool.", "tool"};
  std::string node, log;
  bool json = false;
  unsigned wait = 5;
  CLI::App& cluster = *app.add_subcommand("cluster", "Look at the cluster");
  cluster.require_subcommand();
  CLI::App& plan = *cluster.add_subcommand("plan", "Show what would move");
  plan.footer("  tool cluster plan n1");
  plan.add_option("NODE", node, "Its name")->required();
  plan.add_flag("-j,--json", json, "As JSON");
  cluster.add_subcommand("status", "Show how it is")->add_flag("-j,--json", json, "As JSON");
  plan.add_option("--log", log, "How much")->check(CLI::IsMember({"some", "all"}));
  plan.add_option("--wait", wait, "So long")->check(CLI::Range(1, 9))->capture_default_str();
  return describe(app);
}

bool has(const std::string& text, const std::string& part) {
  CAPTURE(text);
  return text.find(part) != text.npos;
}

TEST_CASE("help shows examples, usage, and what values may be") {
  const CommandDoc root = tree();
  const std::vector<std::string> words{"cluster", "plan"};
  const CommandDoc* const plan = find_command(root, words);
  REQUIRE(plan != nullptr);
  const std::string text = help_text(*plan);
  CHECK(has(text, "Examples:\n  tool cluster plan n1\n"));
  CHECK(has(text, "Usage: tool cluster plan NODE [OPTION]...\n"));
  CHECK(has(text, "-j, --json      As JSON\n"));
  CHECK(has(text, "--log some|all  How much\n"));
  CHECK(has(text, "--wait N        So long [5]\n"));
  CHECK(has(help_text(root), "cluster  Look at the cluster\n"));
  CHECK(find_command(root, std::vector<std::string>{"clusters"}) == nullptr);
}

TEST_CASE("long help goes on below itself") {
  CHECK(wrapped("one two three", 9, 2) == "one two\n  three");
  CHECK(wrapped("longerthanaline it is", 9, 2) == "longerthanaline\n  it is");
}

TEST_CASE("completion knows every command, its options, and the words they take") {
  const std::string bash = completion_script(tree(), "bash");
  CHECK(has(bash, "\"tool\") words=\"cluster"));
  CHECK(has(bash, "\"tool cluster plan\") words=\"--help --json"));
  CHECK(has(bash, "\"tool cluster plan --log\") words=\"some all\""));
  const std::string zsh = completion_script(tree(), "zsh");
  CHECK(zsh.starts_with("#compdef tool\n"));
  CHECK(has(zsh, "'plan:Show what would move'"));
  const std::string fish = completion_script(tree(), "fish");
  CHECK(has(fish, "-a plan -d 'Show what would move'"));
  CHECK(has(fish, "-l log -x -a 'some all'"));
  CHECK(has(bash, "\"tool cluster plan\") names=nodes"));
}

TEST_CASE("the manual has a page for all, for each command, and for the configuration") {
  const std::vector<ManualPage> pages = manual(tree());
  REQUIRE(pages.size() == 3);
  CHECK(pages[0].file == "tool.1");
  CHECK(has(pages[0].text, "\\fBtool\\-cluster\\fR(1)\nLook at the cluster.\n"));
  CHECK(pages[1].file == "tool-cluster.1");
  CHECK(has(pages[1].text, ".SS tool cluster plan\nShow what would move.\n"));
  CHECK(has(pages[1].text, "tool cluster plan NODE [OPTION]...\\fR\n"));
  const std::size_t json = pages[1].text.find("\\fB\\-j, \\-\\-json\\fR\nAs JSON.\n");
  CHECK(json > pages[1].text.find(".SH OPTIONS"));  // both have it: it is told once, at the end
  CHECK(json == pages[1].text.rfind("\\fB\\-j, \\-\\-json\\fR"));
  CHECK(pages[2].file == "ouro.toml.5");
  CHECK(
      has(pages[2].text,
          "\\fBhttp_port\\fR\nPort on which this node listens for HTTP clients. Default: 7070.\n"));
}

TEST_CASE("progress tells how much is left once it is known how much there is") {
  CHECK(progress_line("writes", 250, 1000, 1) ==
        "writes  [#####               ]  250 of 1000  250/s  3 s left");
  CHECK(progress_line("writes", 250, 0, 1) == "writes  250  250/s");
}

TEST_CASE("an archive is whole blocks, and its sums are right") {
  std::string archive;
  append_to_tar(archive, "a/b.json", "{}");
  end_tar(archive);
  REQUIRE(archive.size() == 4 * 512);
  unsigned sum = 0;
  for (std::size_t i = 0; i < 512; ++i)
    sum += i >= 148 && i < 156 ? ' ' : static_cast<unsigned char>(archive[i]);
  CHECK(std::stoul(archive.substr(148, 6), nullptr, 8) == sum);
  CHECK(archive.substr(124, 11) == "00000000002");
  CHECK(archive.substr(512, 2) == "{}");
}

}  // namespace
}  // namespace ouro::cli::manual_test
