// The token file of the C++ client. See sdk_cases.cpp for the cluster.
#include "tests/integration/sdk_fixture.hpp"
#include "tests/support/catch.hpp"

#include <ouro/client.hpp>

#include <filesystem>
#include <fstream>

namespace ouro::sdk::sdk_token_cases {

using namespace sdk_fixture;
namespace fs = std::filesystem;

fs::path new_folder(const std::string& name) {
  fs::path folder = fs::path(setting("FOLDER")) / name;
  fs::create_directories(folder);
  return folder;
}

Outcome<Client> open_with(const fs::path& file) {
  return Client::open({.nodes = setting("SEED"), .ca_file = setting("CA"), .token_file = file});
}

/// "ok" with the token of the user app, and forbidden with that of the user reader.
std::string try_write(const Client& client) {
  return verdict(client.bucket("eventual").put("token", "v"));
}

TEST_CASE("a token file is followed when a link to its folder is swapped") {
  const fs::path folder = new_folder("swapped");
  std::ofstream(new_folder("swapped/old") / "token") << setting("READER_TOKEN");
  std::ofstream(new_folder("swapped/new") / "token") << setting("TOKEN") << '\n';
  fs::create_symlink("old", folder / "..data");
  fs::create_symlink("..data/token", folder / "token");
  const fs::path before = fs::current_path();
  fs::current_path(folder);
  const Outcome<Client> client = open_with("token");
  fs::current_path(before);
  CHECK(try_write(client.value()) == "not applied: forbidden");
  fs::create_symlink("new", folder / "..next");
  fs::rename(folder / "..next", folder / "..data");
  CHECK(try_write(client.value()) == "ok");
}

TEST_CASE("the previous token serves while its file is missing, empty or half written") {
  const fs::path file = new_folder("rewritten") / "token";
  std::ofstream(file) << "unknown";
  const Client client = open_with(file).value();
  CHECK(try_write(client) == "not applied: unauthenticated");
  std::ofstream(file) << setting("TOKEN");
  CHECK(try_write(client) == "ok");
  fs::remove(file);
  CHECK(try_write(client) == "ok");
  std::ofstream(file) << "";
  CHECK(try_write(client) == "ok");
  std::ofstream(file) << setting("READER_TOKEN").substr(0, 20);
  CHECK(try_write(client) == "ok");
  std::ofstream(file) << setting("READER_TOKEN");
  CHECK(try_write(client) == "not applied: forbidden");
}

TEST_CASE("a token file must hold one token at first, excludes a token and implies TLS") {
  const fs::path file = new_folder("invalid") / "token";
  CHECK(verdict(open_with(file)) == "not applied: invalid_argument");
  CHECK(verdict(open_with(file.parent_path())) == "not applied: invalid_argument");
  for (const char* const content : {" \n", "secret\nsecret"}) {
    std::ofstream(file) << content;
    const Outcome<Client> client = open_with(file);
    REQUIRE(verdict(client) == "not applied: invalid_argument");
    CHECK(client.error().message.ends_with("/token must contain one token and nothing else"));
  }
  std::ofstream(file) << "t";
  CHECK(!Client::open({.token = "t", .token_file = file}));
  CHECK(Client::open({.nodes = "db1", .token_file = file})->nodes().at(0) == "https://db1:7070");
}

}  // namespace ouro::sdk::sdk_token_cases
