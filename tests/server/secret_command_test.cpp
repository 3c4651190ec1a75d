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
    CHECK(output.error().message.find("s3cret") == std::string::npos);
    return output.error().message;
  };
  CHECK(failure("sh -c 'echo s3cret; exit 3'").find("exited with code 3") != std::string::npos);
  CHECK(failure("yes s3cret").find("more than 100 bytes") != std::string::npos);
  CHECK(failure("sh -c 'sleep 600' s3cret", 20ms).find("within 20 ms") != std::string::npos);
  CHECK(failure("/no/such/program s3cret").find("cannot be started") != std::string::npos);
  CHECK(failure("TOKEN=s3cret get-key").find("[hidden]") != std::string::npos);
}

}  // namespace ouro::server::secret_command_test
