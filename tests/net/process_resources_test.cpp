#include "net/os/process_resources.hpp"

#include "tests/support/catch.hpp"

#include <sys/statvfs.h>

#include <cmath>

namespace ouro::net::process_resources_test {
namespace {

TEST_CASE("the system tells what this process uses and what its disk has left") {
  const Resources has = process_resources("/tmp");
  CHECK(has.resident > 100'000);
  CHECK(has.addressed >= has.resident);
  CHECK(has.threads >= 1);
  CHECK(has.open_files >= 3);
  CHECK(has.open_files_max >= has.open_files);
  CHECK(has.disk_free > 0);
  CHECK(has.disk_total >= has.disk_free);
  CHECK(has.started > 0);
}

TEST_CASE("blocks that are reserved for root do not count as used") {
  struct statvfs disk {};
  REQUIRE(::statvfs("/tmp", &disk) == 0);
  const Resources has = process_resources("/tmp");
  const auto used = static_cast<double>((disk.f_blocks - disk.f_bfree) * disk.f_frsize);
  // Other processes write meanwhile. ext4 reserves 5 %.
  CHECK(std::abs(static_cast<double>(has.disk_total - has.disk_free) - used) <
        0.02 * static_cast<double>(has.disk_total));
}

TEST_CASE("of a directory that is not there the disk is not known") {
  CHECK(process_resources("/no/such/place").disk_total == 0);
}

}  // namespace
}  // namespace ouro::net::process_resources_test
