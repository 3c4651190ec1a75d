// How an HttpHandler postpones its decision on a request's body.
#pragma once

namespace ouro {

/// As the status of HttpHandler::Admission::refusal: the handler cannot decide yet. The server
/// leaves the body unread and calls answer() with the head alone, whose `route` is that of the
/// Admission. If the response has this status too, the server calls admit() again. Any other
/// response is a refusal, and closes the connection. The status is never sent to the client.
inline constexpr unsigned http_undecided = 100;

}  // namespace ouro
