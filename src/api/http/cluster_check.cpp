#include "api/http/cluster_check.hpp"

#include "api/http/text.hpp"
#include "base/text.hpp"

#include <cstddef>
#include <cstdint>

namespace ouro::api {
namespace {

bool names_own_cluster(std::string_view value, const cluster::View& view) {
  const std::size_t dot = value.find('.');
  if (parse_integer<std::uint64_t>(value.substr(0, dot), 16) != view.cluster()) return false;
  if (dot == value.npos) return true;
  return parse_integer<std::uint64_t>(value.substr(dot + 1), 16) ==
         view.founding_mark().founding_id();
}

}  // namespace

std::string cluster_header_value(const cluster::View& view) {
  std::string value = hex16(view.cluster());
  if (const std::uint64_t founding = view.founding_mark().founding_id(); founding != 0)
    value.append(1, '.').append(hex16(founding));
  return value;
}

std::optional<Problem> problem_with_cluster(const HttpHead& head, const cluster::View& view) {
  const std::string_view value = head.field(cluster_header);
  if (value.data() == nullptr || value == any_cluster || names_own_cluster(value, view))
    return std::nullopt;
  return Problem(421, "wrong_cluster",
                 "this node is not in the cluster that Ouro-Cluster names, so nothing was done: "
                 "check the address, or restart the client if the cluster was rebuilt");
}

}  // namespace ouro::api
