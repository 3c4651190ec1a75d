// Sends and serves typed peer requests. For source files only: it has coroutines.
#pragma once

#include "cluster/call.hpp"
#include "kv/wire/rpc.hpp"

namespace ouro::kv {

using cluster::call;
using cluster::response_to;
using cluster::serve;

}  // namespace ouro::kv
