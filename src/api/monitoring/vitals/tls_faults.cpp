#include "api/monitoring/vitals/tls_faults.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <tuple>

namespace ouro::api {

std::vector<NodeFault> tls_faults(const Resources::Tls& tls, WallTime now) {
  constexpr std::int64_t hour = 3600, day = 24 * hour;
  std::vector<NodeFault> faults;
  // One file often serves both ports, so certificates with the same validity are one fault.
  std::map<std::tuple<bool, std::int64_t, std::int64_t>, std::vector<std::string>> uses_of;
  for (const Resources::Certificate& each : tls.certificates)
    uses_of[{each.use.ends_with("_ca"), each.not_before, each.not_after}].push_back(each.use);
  for (const auto& [certificate, uses] : uses_of) {
    const auto [is_ca, not_before, not_after] = certificate;
    const std::int64_t left = not_after - static_cast<std::int64_t>(now / 1'000'000);
    if (left >= std::min(30 * day, (not_after - not_before) / 4)) continue;
    std::string when = "has expired";
    if (left >= 2 * day)
      when = fmt::format("expires in {} days", left / day);
    else if (left >= 0)
      when = fmt::format("expires in less than {} h", left / hour + 1);
    faults.push_back({left < 0 ? "certificate_expired" : "certificate_expiring",
                      fmt::format("uses a TLS certificate ({}) that {}: replace its file",
                                  fmt::join(uses, ", "), when),
                      is_ca ? "ouro security init --dir NEW --secrets-from OLD"
                            : "ouro security node NAME --host HOST"});
  }
  if (!tls.reload_error.empty())
    faults.push_back({"certificate_reload_failed",
                      "still uses its previous TLS credentials: " + tls.reload_error,
                      "ouro security node NAME --host HOST"});
  return faults;
}

}  // namespace ouro::api
