// Typed peer requests, under the names of this layer. kv/wire/wire_parts.hpp has the usual codecs.
#pragma once

#include "cluster/rpc.hpp"

namespace ouro::kv {

using cluster::decode;
using cluster::decode_reply;
using cluster::encode;
using cluster::encode_reply;
using cluster::IfMalformed;
using cluster::is_kind_of;
using cluster::MessageCodec;
using cluster::PeerRequest;
using cluster::ResponseTo;
using cluster::Rpc;

}  // namespace ouro::kv
