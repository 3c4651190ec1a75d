// What `ouro doctor` and the dashboard report about a node's certificates. Pure.
#pragma once

#include "api/http/node_fault.hpp"
#include "runtime/resources.hpp"

#include <vector>

namespace ouro::api {

/// A certificate is reported in the last 30 days or the last quarter of its lifetime, whichever is
/// shorter, so that short-lived certificates that are renewed on time raise nothing.
std::vector<NodeFault> tls_faults(const Resources::Tls& tls, WallTime now);

}  // namespace ouro::api
