// Authenticates the requests of one event loop, and notices when a caller loses access.
#pragma once

#include "api/http/audit_record.hpp"
#include "api/http/caller.hpp"
#include "api/http/problem.hpp"
#include "runtime/clock.hpp"
#include "runtime/http.hpp"
#include "security/access_control.hpp"
#include "security/authenticator.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ouro::api {

class AccessWatch;

/// The open AccessWatch objects of a loop, in the order of their creation. They may outlive the
/// gate, so they share the list.
struct AccessWatchList {
  std::uint64_t next = 0;
  std::map<std::uint64_t, AccessWatch*> open;
};

/// For use on its loop only. Borrows its arguments.
class AccessGate {
 public:
  /// `latest_time` is kv::TimeSpan::latest; without it, the clock is taken to be exact.
  AccessGate(security::AccessControl& control, Clock& clock,
             std::function<WallTime()> latest_time = nullptr)
      : control_(control),
        clock_(clock),
        latest_time_(std::move(latest_time)),
        authenticator_(control) {}

  bool enabled() const { return control_.mode() != security::AuthMode::off; }
  security::AccessControl& control() const { return control_; }
  const Clock& clock() const { return clock_; }
  /// When the TTL of a new token starts, so that it does not expire too soon if a clock is wrong.
  WallTime ttl_start() const { return latest_time_ ? latest_time_() : clock_.wall(); }

  /// `route` is null if the request has none. `received` is when it arrived. Problems:
  /// unauthenticated (401), auth_unavailable (503). Records nothing: see record_refusal().
  Checked<Caller> authenticate(const HttpHead& head, const Route* route, Instant received);

  /// Completes the authentication of a caller that signs(). Problem: bad_signature (401).
  std::optional<Problem> verify_signature(const HttpRequest& request, const Caller& caller);

  /// Whether the request's connection has a certificate whose key was revoked.
  bool has_revoked_certificate(const HttpHead& head) const;

  /// Whether the request's token may be one that this node has yet to learn of.
  bool awaits_token(const HttpHead& head, Instant received) const;
  /// Waits until the node has every change that was acknowledged before `since`. Returns false if
  /// that cannot be confirmed within two seconds.
  Task<bool> confirm_grants(Instant since);

  /// Counts the request against the caller's rate limit. Problem: rate_limited (429).
  std::optional<Problem> throttle(const Caller& caller);

  /// Why the caller no longer has all the rights that it had; nothing if it has them.
  std::optional<Problem> recheck(const Caller& caller);

  /// Counts a problem of the functions above or a 403, and audits it if it is a denial. `record`
  /// says what was asked for.
  void record_refusal(const AuditedRequest& request, const Problem& problem,
                      AuditRecord record = {});

  /// Why clients should not be sent to this node; empty if its grants are current.
  std::string readiness_problem() const;

  /// Rechecks the open watches, at most five times a second. Call it at least that often.
  void sweep();
  const std::shared_ptr<AccessWatchList>& watches() const { return watches_; }

 private:
  std::optional<Problem> problem_with_grants(const Route* route) const;

  security::AccessControl& control_;
  Clock& clock_;
  std::function<WallTime()> latest_time_;
  security::Authenticator authenticator_;
  std::shared_ptr<AccessWatchList> watches_ = std::make_shared<AccessWatchList>();
  Instant next_sweep_ = Instant::min();
};

}  // namespace ouro::api
