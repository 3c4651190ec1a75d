#include "client/sdk/lease_keeper.hpp"

#include "client/sdk/json_codec.hpp"
#include "client/sdk/target.hpp"
#include "client/sdk/transport.hpp"

#include <algorithm>
#include <utility>

namespace ouro::sdk {
namespace {

Failure lease_lost() {
  return {Failure::Kind::not_applied, "lease_not_found",
          "the lease was revoked, or not renewed within its TTL"};
}

}  // namespace

Outcome<std::shared_ptr<LeaseKeeper>> LeaseKeeper::grant(
    const std::shared_ptr<Transport>& transport, const std::string& bucket,
    const LeaseOptions& options) {
  // Not marked as a write: a lease whose response was lost holds nothing, and expires.
  const Outcome<Response> response =
      transport->send({.method = "POST",
                       .target = bucket_path("leases", bucket),
                       .headers = {{"Content-Type", "application/json"}},
                       .body = "{\"ttl\":" + std::to_string(options.ttl.count()) + "}"});
  if (!response) return response.error();
  Outcome<std::string> granted = decode_id(response->body, "lease");
  if (!granted) return granted.error();
  return std::shared_ptr<LeaseKeeper>(
      new LeaseKeeper(transport->pinned_to(response->generation), bucket, *std::move(granted),
                      options, response->sent),
      OwnerOnlyDelete());
}

LeaseKeeper::LeaseKeeper(std::shared_ptr<Transport> transport, const std::string& bucket,
                         std::string id, const LeaseOptions& options, TimePoint granted)
    : transport_(std::move(transport)),
      id_(std::move(id)),
      target_(bucket_path("leases", bucket) + "/" + id_),
      ttl_(options.ttl),
      valid_until_(granted + ttl_) {
  if (options.keep_alive) renewer_ = std::thread([this, granted] { keep_renewing(granted); });
}

LeaseKeeper::~LeaseKeeper() {
  invalidate();
  if (renewer_.joinable()) renewer_.join();
}

bool LeaseKeeper::wait_until_invalid(Milliseconds wait) const {
  if (!owner_.is_current()) return true;
  constexpr Milliseconds wait_max = std::chrono::hours(24 * 365 * 100);  // avoids an overflow
  const TimePoint end =
      std::chrono::steady_clock::now() + std::clamp(wait, Milliseconds(), wait_max);
  std::unique_lock guard(mutex_);
  for (;;) {
    const TimePoint now = std::chrono::steady_clock::now();
    if (now >= valid_until_ || transport_->has_left_pinned_cluster()) return true;
    if (now >= end) return false;
    const TimePoint wake = std::min(end, valid_until_);
    invalidated_.wait_until(guard, wake);
  }
}

Outcome<void> LeaseKeeper::renew() {
  const Outcome<TimePoint> sent = send_renewal(std::min(ttl_, transport_->timeout()));
  if (!sent) return sent.error();
  return {};
}

void LeaseKeeper::abandon(std::string_view reason) {
  if (owner_.is_current() && invalidate())
    transport_->log(LogLevel::warning, "lease " + id_ + " is lost: " + std::string(reason));
}

Outcome<void> LeaseKeeper::revoke() {
  if (!owner_.is_current()) return {};
  if (revoked_) return *revoked_;
  invalidate();
  const Outcome<Response> response =
      transport_->send({.method = "DELETE",
                        .target = target_,
                        .writes = true,
                        .accepted_code = "lease_not_found",
                        .timeout = std::min(ttl_, transport_->timeout())});
  if (renewer_.joinable()) renewer_.join();
  const bool ended = response || transport_->has_left_pinned_cluster();
  return revoked_.emplace(ended ? Outcome<void>() : Outcome<void>(response.error()));
}

bool LeaseKeeper::invalidate() {
  const std::lock_guard guard(mutex_);
  invalidated_.notify_all();
  return std::exchange(valid_until_, TimePoint()) != TimePoint();
}

Outcome<TimePoint> LeaseKeeper::send_renewal(Milliseconds timeout) {
  if (!valid()) return lease_lost();
  const Outcome<Response> response =
      transport_->send({.method = "PUT", .target = target_, .timeout = timeout});
  if (transport_->has_left_pinned_cluster()) return lease_lost();
  if (!response) {
    if (response.error().code == "lease_not_found") abandon("the cluster has ended it");
    return response.error();
  }
  const std::lock_guard guard(mutex_);
  if (std::chrono::steady_clock::now() >= valid_until_) return lease_lost();
  valid_until_ = std::max(valid_until_, response->sent + ttl_);
  return response->sent;
}

void LeaseKeeper::keep_renewing(TimePoint granted) {
  constexpr Milliseconds retry_pause{50};
  // Short calls leave time for several nodes within the TTL, and let revoke() return promptly.
  const Milliseconds timeout = std::min(ttl_ / 4, transport_->options().attempt_timeout);
  TimePoint due = granted + ttl_ / 4;
  while (!wait_until_invalid(
      std::chrono::ceil<Milliseconds>(due - std::chrono::steady_clock::now()))) {
    const Outcome<TimePoint> sent = send_renewal(timeout);
    due = sent ? *sent + ttl_ / 4 : std::chrono::steady_clock::now() + retry_pause;
  }
  abandon(transport_->has_left_pinned_cluster() ? "its cluster was replaced"
                                                : "no renewal has succeeded for one TTL");
}

}  // namespace ouro::sdk
