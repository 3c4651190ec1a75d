#include "client/sdk/lease.hpp"

#include "client/sdk/json_codec.hpp"
#include "client/sdk/target.hpp"
#include "client/sdk/transport.hpp"

#include <algorithm>
#include <utility>

namespace ouro::sdk {

Outcome<std::shared_ptr<Lease>> Lease::grant(const std::shared_ptr<Transport>& transport,
                                             const std::string& bucket, std::chrono::seconds ttl) {
  // Not marked as a write: a lease whose response was lost holds nothing, and expires.
  const Outcome<Response> response =
      transport->send({.method = "POST",
                       .target = bucket_path("leases", bucket),
                       .headers = {{"Content-Type", "application/json"}},
                       .body = "{\"ttl\":" + std::to_string(ttl.count()) + "}"});
  if (!response) return response.error();
  Outcome<std::string> granted = decode_id(response->body, "lease");
  if (!granted) return granted.error();
  return std::make_shared<Lease>(transport, bucket, *std::move(granted), ttl, response->sent);
}

Lease::Lease(std::shared_ptr<Transport> transport, const std::string& bucket, std::string id,
             Milliseconds ttl, TimePoint granted)
    : transport_(std::move(transport)),
      id_(std::move(id)),
      target_(bucket_path("leases", bucket) + "/" + id_),
      ttl_(ttl),
      valid_until_(granted + ttl),
      renewer_([this, granted] { keep_renewing(granted); }) {}

Lease::~Lease() {
  abandon();
  if (renewer_.joinable()) renewer_.join();
}

bool Lease::valid() const {
  const std::lock_guard guard(mutex_);
  return std::chrono::steady_clock::now() < valid_until_;
}

bool Lease::wait_until_invalid(Milliseconds wait) const {
  constexpr Milliseconds wait_max = std::chrono::hours(24 * 365 * 100);  // avoids an overflow
  const TimePoint end =
      std::chrono::steady_clock::now() + std::clamp(wait, Milliseconds(), wait_max);
  std::unique_lock guard(mutex_);
  for (;;) {
    const TimePoint now = std::chrono::steady_clock::now();
    if (now >= valid_until_) return true;
    if (now >= end) return false;
    const TimePoint wake = std::min(end, valid_until_);
    abandoned_.wait_until(guard, wake);
  }
}

void Lease::abandon() {
  const std::lock_guard guard(mutex_);
  valid_until_ = TimePoint();
  abandoned_.notify_all();
}

Outcome<void> Lease::revoke() {
  if (!renewer_.joinable()) return revoked_;
  abandon();
  const Outcome<Response> response =
      transport_->send({.method = "DELETE",
                        .target = target_,
                        .writes = true,
                        .accepted_code = "lease_not_found",
                        .timeout = std::min(ttl_, transport_->options().timeout)});
  renewer_.join();
  if (!response) revoked_ = response.error();
  return revoked_;
}

void Lease::keep_renewing(TimePoint granted) {
  constexpr Milliseconds retry_pause{50};
  // Short calls leave time for several nodes within the TTL, and let revoke() return promptly.
  const Milliseconds timeout = std::min(ttl_ / 4, transport_->options().attempt_timeout);
  const Request renewal{.method = "PUT", .target = target_, .timeout = timeout};
  TimePoint due = granted + ttl_ / 4;
  while (!wait_until_invalid(
      std::chrono::ceil<Milliseconds>(due - std::chrono::steady_clock::now()))) {
    const Outcome<Response> response = transport_->send(renewal);
    if (!response && response.error().code == "lease_not_found") return abandon();
    const std::lock_guard guard(mutex_);
    const TimePoint now = std::chrono::steady_clock::now();
    if (response && now < valid_until_) valid_until_ = response->sent + ttl_;
    due = response ? response->sent + ttl_ / 4 : now + retry_pause;
  }
}

}  // namespace ouro::sdk
