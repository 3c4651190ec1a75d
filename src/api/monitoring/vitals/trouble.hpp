// Which answers does an operator want to hear of?
#pragma once

#include "runtime/clock.hpp"

#include <string_view>

namespace ouro::api {

/// An answer about data that came late, or that says the node could not do what it should. Views
/// are good during the call only.
struct Trouble {
  std::string_view method;
  std::string_view route;  ///< Such as "/v1/kv/{bucket}/{key}": keys do not belong in a log.
  std::string_view request_id;
  std::string_view trace;  ///< A traceparent; empty if nobody follows the request.
  unsigned status = 0;
  Duration taken{};
};

}  // namespace ouro::api
