// How often was each route asked, and how did it go?
#pragma once

#include "base/counters.hpp"

#include <array>
#include <cstddef>
#include <vector>

namespace ouro::api {

struct Route;

/// Answers by route and by the first digit of their status. One event loop counts, any thread
/// reads.
class HttpCounts {
 public:
  /// 1xx are no answers; what is no route counts as one more.
  static constexpr std::size_t classes = 4;
  using Classes = std::array<Counter, classes>;  ///< 2xx to 5xx

  HttpCounts();

  /// `route` is one of routes(), or null.
  void add(const Route* route, unsigned status);

  /// In the order of routes(), the last for what is none.
  const std::vector<Classes>& all() const { return counts_; }

 private:
  std::vector<Classes> counts_;
};

}  // namespace ouro::api
