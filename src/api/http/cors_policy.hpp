// Cross-origin resource sharing (Fetch Standard, "CORS protocol") for the setting cors_origins.
#pragma once

#include "runtime/http.hpp"

#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// Whether `text` is an origin as browsers send it: SCHEME://HOST, with :PORT unless that is the
/// scheme's default. "*" and "null" are not, because they would let any site in.
bool is_serialized_origin(std::string_view text);

/// The origins whose pages may call this node. One per process; thread-safe.
class CorsPolicy {
 public:
  explicit CorsPolicy(std::vector<std::string> origins);

  void set_origins(std::vector<std::string> origins);

  /// `origin` is the value of a request's Origin header.
  bool allows(std::string_view origin) const;

  /// The response to a preflight from an allowed origin; nothing for any other request. It permits
  /// whatever is asked for: the request itself is checked, and the page can read why it failed.
  std::optional<HttpResponse> preflight(const HttpHead& head) const;

  /// Lets a page of an allowed origin read `response`. Every response passes through here, that of
  /// preflight() too. Does nothing while there are no origins.
  void add_headers(const HttpHead& head, HttpResponse& response) const;

 private:
  std::atomic<bool> enabled_ = false;  // origins_ is not empty
  mutable std::mutex mutex_;
  std::vector<std::string> origins_;
};

}  // namespace ouro::api
