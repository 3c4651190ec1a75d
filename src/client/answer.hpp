// Converts an HTTP response to the Answer of client.hpp. This header is not installed.
#pragma once

#include "client/client.hpp"
#include "net/http/http_client.hpp"

namespace ouro::client {

/// Reads Ouro's header fields, and the error document if the body is one.
Answer read_answer(net::HttpClientResponse response);

/// Whether another node may do better, and trying it cannot apply a write twice.
bool worth_another(const Result<Answer>& answer, bool reads);

}  // namespace ouro::client
