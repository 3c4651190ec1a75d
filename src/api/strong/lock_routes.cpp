// Leases and locks. The path after the bucket, a lease id or a lock name, is Call::name.key.
#include "api/http/authorize.hpp"
#include "api/http/location.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/routes.hpp"
#include "api/http/text.hpp"
#include "api/strong/conditions.hpp"
#include "api/strong/request_json.hpp"
#include "api/strong/response_json.hpp"
#include "api/strong/strong_call.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::api {
namespace {

constexpr unsigned locks_page_max = 1000;

Checked<unsigned> read_locks_limit(const Call& call) {
  const std::string* const text = query_value(call, "limit");
  const unsigned limit = text != nullptr ? parse_number(*text).value_or(0) : locks_page_max;
  if (limit >= 1 && limit <= locks_page_max) return limit;
  return bad_parameter("limit must be a number from 1 to " + std::to_string(locks_page_max));
}

/// Awaits a call of the service, and records it. Lease ids and lock names are not recorded: they
/// are no keys, and other permissions apply to them.
template <class Answer>
Task<strong::Outcome<Answer>> recorded(const Call& call, kv::Operation operation,
                                       Task<strong::Outcome<Answer>> task) {
  const OperationTimer timer(call, call.request.received);
  const kv::KeyName name{call.name.bucket, ""};
  strong::Outcome<Answer> outcome = co_await std::move(task);
  timer.record(operation, name, operation_status(outcome));
  co_return outcome;
}

/// The time in a lock's queue is chosen by clients, so it must not count as latency.
Task<strong::Outcome<strong::LockGrant>> acquire_recorded(const Call& call, strong::Target target,
                                                          strong::Acquire acquire) {
  const bool may_wait = acquire.wait > Duration();
  auto acquiring = call.services.strong.acquire_lock(std::move(target), std::move(acquire));
  if (!may_wait) co_return co_await recorded(call, kv::Operation::put, std::move(acquiring));
  strong::Outcome<strong::LockGrant> grant = co_await std::move(acquiring);
  call.services.recorder.count(kv::Operation::put, operation_status(grant));
  co_return grant;
}

}  // namespace

Task<HttpResponse> grant_lease(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const Checked<std::uint64_t> ttl = parse_lease_ttl(call.request.body.view());
  if (!ttl) co_return problem_response(ttl.error(), call.asked);
  const strong::Outcome<strong::Lease> lease =
      co_await recorded(call, kv::Operation::put,
                        call.services.strong.grant_lease(*target, *ttl, strong_caller(call)));
  audit_lease(call, lease ? strong::format_revision(lease->id) : "");
  if (!lease) co_return failure_response(lease.error(), call);
  HttpResponse response = json_response(call.asked, lease_json(*lease, false), 201);
  const std::string path =
      "/v1/leases/" + call.name.bucket + "/" + strong::format_revision(lease->id);
  response.set("Location", location_for(call.request.head, path));
  co_return response;
}

Task<HttpResponse> renew_lease(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const strong::Revision id = revision_or_zero(call.name.key);
  audit_lease(call, strong::format_revision(id));
  const strong::Outcome<strong::Lease> lease = co_await recorded(
      call, kv::Operation::put, call.services.strong.renew_lease(*target, id, strong_caller(call)));
  if (!lease) co_return failure_response(lease.error(), call);
  co_return json_response(call.asked, lease_json(*lease, false));
}

Task<HttpResponse> get_lease(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  strong::Outcome<strong::Lease> lease =
      co_await recorded(call, kv::Operation::get,
                        call.services.strong.show_lease(*target, revision_or_zero(call.name.key)));
  if (!lease) co_return failure_response(lease.error(), call);
  std::erase_if(lease->locks, [&call](const std::string& name) {
    return !call.caller.may(Verb::lock, call.name.bucket, name);
  });
  co_return json_response(call.asked, lease_json(*lease, true));
}

Task<HttpResponse> revoke_lease(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const strong::Revision id = revision_or_zero(call.name.key);
  audit_lease(call, strong::format_revision(id));
  const strong::Outcome<void> revoked =
      co_await recorded(call, kv::Operation::remove,
                        call.services.strong.revoke_lease(*target, id, strong_caller(call)));
  if (!revoked) co_return failure_response(revoked.error(), call);
  co_return new_response(204, call.asked);
}

Task<HttpResponse> acquire_lock(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  Checked<strong::Acquire> acquire = parse_acquire(call.request.body.view());
  if (!acquire) co_return problem_response(acquire.error(), call.asked);
  std::stop_source stop;
  const std::stop_callback on_shutdown(call.services.shutdown, [&stop] { stop.request_stop(); });
  const std::stop_callback on_hangup(call.request.client_gone, [&stop] { stop.request_stop(); });
  const AccessWatch access(call, [&stop] { stop.request_stop(); });
  acquire->name = call.name.key;
  acquire->caller = strong_caller(call);
  acquire->stop = stop.get_token();
  const strong::Outcome<strong::LockGrant> grant =
      co_await acquire_recorded(call, *target, *std::move(acquire));
  if (const auto lost = access.problem()) co_return problem_response(*lost, call.asked);
  if (!grant) co_return failure_response(grant.error(), call);
  co_return json_response(call.asked, lock_grant_json(*grant), grant->position == 0 ? 200 : 202);
}

Task<HttpResponse> release_lock(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const std::string* const token = query_value(call, "token");
  if (token == nullptr)
    co_return problem_response(bad_parameter("token is missing: pass the lock's fencing token"),
                               call.asked);
  strong::Fence fence{call.name.key, revision_or_zero(*token)};
  const strong::Outcome<void> released = co_await recorded(
      call, kv::Operation::remove,
      call.services.strong.release_lock(*target, std::move(fence), strong_caller(call)));
  if (!released) co_return failure_response(released.error(), call);
  co_return new_response(204, call.asked);
}

Task<HttpResponse> get_lock(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const strong::Outcome<strong::HeldLock> lock = co_await recorded(
      call, kv::Operation::get, call.services.strong.show_lock(*target, call.name.key));
  if (!lock) co_return failure_response(lock.error(), call);
  co_return json_response(call.asked, held_lock_json(*lock));
}

Task<HttpResponse> list_locks(Call call) {
  const Checked<strong::Target> target = strong_target(call);
  if (!target) co_return problem_response(target.error(), call.asked);
  const Checked<unsigned> limit = read_locks_limit(call);
  if (!limit) co_return problem_response(limit.error(), call.asked);
  const std::string* const first = query_value(call, "after");
  std::string after = first != nullptr ? *first : "";
  // The client continues after the last name that it sees, so a page cannot end up empty.
  strong::HeldLocks visible{{}, true};
  while (visible.more && visible.locks.empty()) {
    strong::Outcome<strong::HeldLocks> page = co_await recorded(
        call, kv::Operation::scan, call.services.strong.list_locks(*target, after, *limit));
    if (!page) co_return failure_response(page.error(), call);
    visible = *std::move(page);
    if (!visible.locks.empty()) after = visible.locks.back().name;
    std::erase_if(visible.locks, [&call](const strong::HeldLock& lock) {
      return !call.caller.may(Verb::lock, call.name.bucket, lock.name);
    });
  }
  co_return json_response(call.asked, held_locks_json(visible));
}

}  // namespace ouro::api
