// When certificates are reported.
#include "api/monitoring/vitals/tls_faults.hpp"

#include "tests/support/catch.hpp"

namespace ouro::api::tls_faults_test {
namespace {

constexpr std::int64_t hour = 3600, day = 24 * hour, now = 1'800'000'000;

std::string fault_of(std::int64_t lifetime, std::int64_t left) {
  Resources::Tls tls;
  tls.certificates.push_back({"peer", now + left - lifetime, now + left});
  const std::vector<NodeFault> faults = tls_faults(tls, now * 1'000'000);
  return faults.empty() ? "" : faults.front().code;
}

TEST_CASE("a certificate is reported in its last 30 days or its last quarter") {
  CHECK(fault_of(825 * day, 31 * day).empty());
  CHECK(fault_of(825 * day, 29 * day) == "certificate_expiring");
  CHECK(fault_of(day, 7 * hour).empty());
  CHECK(fault_of(day, 5 * hour) == "certificate_expiring");
  CHECK(fault_of(day, -1) == "certificate_expired");
}

}  // namespace
}  // namespace ouro::api::tls_faults_test
