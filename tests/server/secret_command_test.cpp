// The key command: no shell, bounded time and output, and nothing secret in its errors.
#include "server/secret_command.hpp"

#include "tests/support/catch.hpp"

namespace ouro::server::secret_command_test {

using namespace std::chrono_literals;

TEST_CASE("a key command is split at blanks, and only quotes are special", "[encryption]") {
  using Words = std::vector<std::string>;
  CHECK(*split_command(R"( get  'a b' "c 'd'"e '' $x\ )") ==
        Words{"get", "a b", "c 'd'e", "", "$x\\"});
  CHECK_FALSE(split_command("get 'open"));
  CHECK_FALSE(split_command("  "));
  CHECK(*run_secret_command("echo $HOME; `id` | cat > x", 60s, 100) == "$HOME; `id` | cat > x\n");
}

TEST_CASE("a failed key command is reported without its arguments or output", "[encryption]") {
  const auto failure = [](const char* command, std::chrono::milliseconds timeout = 60s) {
    const Result<std::string> output = run_secret_command(command, timeout, 100);
    REQUIRE_FALSE(output);
    CHECK(!output.error().message.contains("s3cret"));
    return output.error().message;
  };
  CHECK(failure("sh -c 'echo s3cret; exit 3'").contains("exited with code 3"));
  CHECK(failure("yes s3cret").contains("more than 100 bytes"));
  CHECK(failure("sh -c 'sleep 600' s3cret", 20ms).contains("within 20 ms"));
  CHECK(failure("/no/such/program s3cret").contains("cannot be started"));
  CHECK(failure("TOKEN=s3cret get-key").contains("[hidden]"));
}

}  // namespace ouro::server::secret_command_test
