// What requests are charged to: the accounts of their user and their bucket.
#pragma once

#include "api/usage/request_profile.hpp"
#include "base/work_class.hpp"
#include "kv/flow/tenant.hpp"
#include "runtime/clock.hpp"
#include "runtime/http.hpp"
#include "security/rate_limiter.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace ouro::api {

/// Stands for the users or buckets that are not named. No real name has parentheses.
inline constexpr const char* other_accounts = "(other)";

/// Counts, or rates per second.
template <class Number>
struct Usage {
  Number requests = 0;
  Number errors = 0;
  Number received = 0;  ///< Bytes of request bodies, uncompressed.
  Number sent = 0;      ///< Bytes of response bodies, uncompressed.
  Number delayed = 0;   ///< Requests that waited for their fair share.

  void add(const auto& other, Number factor = 1) {
    requests += factor * static_cast<Number>(other.requests);
    errors += factor * static_cast<Number>(other.errors);
    received += factor * static_cast<Number>(other.received);
    sent += factor * static_cast<Number>(other.sent);
    delayed += factor * static_cast<Number>(other.delayed);
  }
  /// By which the busiest are chosen.
  Number work() const {
    constexpr Number request_bytes = 4096;
    return requests * request_bytes + received + sent;
  }
};

/// A missing key and a failed condition are ordinary results.
inline bool counts_as_error(unsigned status) {
  return status >= 400 && status != 404 && status != 412;
}

/// A user or a bucket on one event loop.
struct Account {
  std::string name;
  WorkClass work_class = WorkClass::none;
  Usage<std::uint64_t> usage{};  ///< In the current window.
  kv::Tenant tenant{};
  Instant active = Instant::min();  ///< When its latest request as a tenant arrived.
};

/// The accounts of a connection's current request. The next request usually has the same ones, and
/// so needs no lookup.
struct RequestAccounts : HttpHandlerState {
  std::shared_ptr<Account> user{};    ///< Null without authentication.
  std::shared_ptr<Account> bucket{};  ///< Null unless the path names a bucket's data.
  std::shared_ptr<Account> tenant{};  ///< Null unless admission control applies.
  std::shared_ptr<security::RateLimiter> byte_limiter{};
  RequestProfile profile{};
  bool open = false;  ///< The response has not been counted yet.

  void charge_bytes(std::uint64_t received, std::uint64_t sent, const Clock& clock) const {
    if (user) {
      user->usage.received += received;
      user->usage.sent += sent;
      if (byte_limiter) byte_limiter->charge(clock.now(), received + sent);
    }
    if (bucket) {
      bucket->usage.received += received;
      bucket->usage.sent += sent;
    }
  }
};

/// Null if the request is not metered.
inline RequestAccounts* accounts_of(const HttpHead& head) {
  auto* const accounts = static_cast<RequestAccounts*>(head.handler_state.get());
  return accounts != nullptr && accounts->open ? accounts : nullptr;
}

/// That of the request's tenant, if it is a watch or a request for data.
inline WorkClass work_class_of(const HttpHead& head) {
  const RequestAccounts* const accounts = accounts_of(head);
  return accounts != nullptr ? accounts->work_class : WorkClass::none;
}

/// Null if the request is not metered.
inline RequestProfile* profile_of(const HttpHead& head) {
  RequestAccounts* const accounts = accounts_of(head);
  return accounts != nullptr ? &accounts->profile : nullptr;
}

}  // namespace ouro::api
