#include "api/monitoring/vitals/http_counts.hpp"

#include "api/http/route.hpp"

#include <algorithm>

namespace ouro::api {

HttpCounts::HttpCounts() : counts_(routes().size() + 1) {}

void HttpCounts::add(const Route* route, unsigned status) {
  const auto all = routes();
  const std::size_t at =
      route != nullptr ? static_cast<std::size_t>(route - all.data()) : all.size();
  const unsigned digit = std::clamp(status / 100, 2u, 5u);
  counts_[at][digit - 2].add();
}

}  // namespace ouro::api
