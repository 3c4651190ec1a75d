// Which files may hold a secret.
#include "net/os/secret_file.hpp"

#include "tests/support/catch.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

namespace ouro::net::secret_file_test {
namespace {

struct Scratch {
  Scratch() { REQUIRE(::mkdtemp(path.data()) != nullptr); }
  ~Scratch() { std::filesystem::remove_all(path); }

  std::string path = (std::filesystem::temp_directory_path() / "ouro-secret-XXXXXX").string();
};

TEST_CASE("a secret is read through a link unless all users have access to it") {
  const Scratch scratch;
  const std::string file = scratch.path + "/key", link = scratch.path + "/link";
  REQUIRE(write_credential_file(file, "s3cret", FileAccess::owner).has_value());
  std::filesystem::create_symlink(file, link);
  CHECK(*read_secret_file(link, "key") == "s3cret");
  for (const mode_t mode : {0440, 0640, 0644, 0602}) {
    CAPTURE(mode);
    REQUIRE(::chmod(file.c_str(), mode) == 0);
    CHECK(read_secret_file(link, "key").has_value() == ((mode & 7U) == 0));
    CHECK(read_credential_file(link, "certificate").has_value());
  }
}

TEST_CASE("a replaced secret keeps its owner, group and mode, except access for all users") {
  const Scratch scratch;
  const std::string file = scratch.path + "/key";
  REQUIRE(write_credential_file(file, "old", FileAccess::owner).has_value());
  const bool given_away = ::chown(file.c_str(), 10'001, 10'002) == 0;  // needs root
  for (const mode_t mode : {0400, 0640, 0644}) {
    REQUIRE(::chmod(file.c_str(), mode) == 0);
    REQUIRE(write_credential_file(file, "new", FileAccess::owner).has_value());
    struct stat status {};
    REQUIRE(::stat(file.c_str(), &status) == 0);
    CHECK((status.st_mode & 0777U) == (mode & 0770U));
    if (given_away) CHECK((status.st_uid == 10'001 && status.st_gid == 10'002));
  }
}

TEST_CASE("a missing, oversized or special file is rejected at once") {
  const Scratch scratch;
  const std::string fifo = scratch.path + "/fifo", large = scratch.path + "/large";
  REQUIRE(::mkfifo(fifo.c_str(), 0600) == 0);
  REQUIRE(write_credential_file(large, std::string(credential_file_size_max + 1, 'x'),
                                FileAccess::owner)
              .has_value());
  CHECK(read_secret_file(scratch.path + "/none", "key").error().code == ErrorCode::not_found);
  for (const std::string& path : {fifo, large, scratch.path})
    CHECK(read_secret_file(path, "key").error().code == ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace ouro::net::secret_file_test
