// Charges and paces streamed responses, which outlive their requests.
#pragma once

#include "api/usage/account.hpp"
#include "runtime/clock.hpp"
#include "runtime/http.hpp"

namespace ouro::api {

/// Awaits `rest`, if it is valid. If the response is a stream, each later piece waits for the
/// user's limit in bytes and for the tenant's turn.
Continuation meter_stream(Continuation rest, HttpResponse& response, RequestAccounts accounts,
                          Clock& clock);

}  // namespace ouro::api
