#include "security/access_keeper.hpp"

#include "base/coding.hpp"
#include "base/feature.hpp"
#include "cluster/state/access_rules.hpp"
#include "cluster/state/layouts.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"
#include "security/token.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace ouro::security {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view revision_key = "access_revision";
constexpr std::string_view confirmation_key = "access_confirmed";
constexpr std::uint8_t number_row_format = 1;
constexpr Duration confirmation_store_interval = 30s;
constexpr Duration keeper_tick = 250ms;
constexpr Duration keeper_idle_tick = 10s;
constexpr Duration keeper_poll = 2ms;
constexpr Duration leader_timeout = 1s;
constexpr Duration enrollment_timeout = 3s;
constexpr Duration confirmation_interval_max = 5s;
constexpr Duration expiry_interval = 5s;

/// Whether some bucket keeps serving in a region that is cut off from the others.
bool has_local_scope(const cluster::State& state) {
  const auto is_local = [](const cluster::BucketProperties& bucket) {
    return bucket.conflicts != cluster::Conflicts::strong && bucket.regions.size() > 1 &&
           bucket.scope == cluster::Scope::local;
  };
  if (!cluster::has_regions(state)) return false;
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped && is_local(bucket.properties)) return true;
  return is_local(state.defaults);
}

std::optional<std::uint64_t> decode_number_row(std::string_view row) {
  Reader reader(row);
  const bool known = reader.fixed<std::uint8_t>() == number_row_format;
  const auto number = reader.fixed<std::uint64_t>();
  return known && reader.finished() ? std::optional(number) : std::nullopt;
}

}  // namespace

AccessKeeper::AccessKeeper(Parts parts)
    : parts_(std::move(parts)),
      clock_(parts_.loop.clock()),
      refresher_(std::make_shared<FunctionWorker>("access_refresh", parts_.loop,
                                                  [this] { return keep_current(); })),
      storer_("access_store", parts_.loop, [this] { return keep_stored(); }) {
  parts_.control.on_request(
      [executor = parts_.loop.executor(), worker = std::weak_ptr(refresher_)] {
        post_to(executor, [worker] {
          if (const auto alive = worker.lock()) alive->wake();
        });
      });
}

Status AccessKeeper::start() {
  const auto record = parts_.meta.get(parts_.table, revision_key);
  if (!record) return record.error();
  // If it is unreadable, only the leader can say whether the grants on this disk are the newest.
  if (*record) stored_ = decode_number_row((*record)->view()).value_or(~Epoch{0});
  const auto confirmation = parts_.meta.get(parts_.table, confirmation_key);
  if (!confirmation) return confirmation.error();
  const WallTime now = clock_.wall();
  if (const auto time = *confirmation ? decode_number_row((*confirmation)->view()) : std::nullopt;
      time && *time <= now)
    parts_.control.recall(clock_.now() - std::chrono::microseconds(now - *time));
  refresher_->start();
  storer_.start();
  return {};
}

Task<void> AccessKeeper::settle() {
  const Instant deadline = clock_.now() + leader_timeout + enrollment_timeout;
  while (parts_.control.mode() != AuthMode::off && !settled_ && !refresher_->closing() &&
         clock_.now() < deadline)
    co_await sleep_until(clock_, clock_.now() + keeper_poll);
}

Task<void> AccessKeeper::configure(AccessSettings settings) {
  const AccessSettings before = *parts_.control.settings();
  const bool enabled = settings.mode != AuthMode::off;
  const bool begins = enabled && before.mode == AuthMode::off;
  const bool new_token = settings.admin_token != before.admin_token;
  if (begins || (enabled && settings.max_staleness != before.max_staleness)) {
    co_await confirm();
    next_confirmation_ = clock_.now();
  }
  parts_.control.configure(std::move(settings));
  if (!begins && !new_token) co_return;
  next_enrollment_ = clock_.now();
  settled_ = false;
  refresher_->wake();
  storer_.wake();
  co_await settle();
}

Task<void> AccessKeeper::close() {
  storer_.stop();
  co_await refresher_->close();
  co_await storer_.close();
}

Duration AccessKeeper::tick() const {
  return parts_.control.mode() == AuthMode::off ? keeper_idle_tick : keeper_tick;
}

Duration AccessKeeper::confirmation_interval() const {
  const Duration bound = parts_.control.max_staleness();
  if (!confirmed_) return keeper_tick;
  return bound == Duration() ? confirmation_interval_max
                             : std::min(bound / 4, confirmation_interval_max);
}

Task<WorkerStep> AccessKeeper::keep_current() {
  const bool requested = parts_.control.take_request() || requested_;
  const bool enabled = parts_.control.mode() != AuthMode::off;
  if (enabled) parts_.control.set_outlives_region(has_local_scope(*parts_.control.state()));
  if (requested || (enabled && clock_.now() >= next_confirmation_)) co_await confirm();
  if (enabled && clock_.now() >= next_enrollment_) {
    co_await enroll();
    settled_ = true;
  }
  if (clock_.now() >= next_expiry_) expiry_ = co_await delete_expired();
  requested_ = parts_.control.take_request();
  const Duration pause = requested_ ? Duration() : tick();
  co_return WorkerStep::of(enabled && !confirmation_ ? confirmation_ : expiry_, pause);
}

Task<void> AccessKeeper::confirm() {
  const Instant began = clock_.now();
  const Status caught_up = co_await parts_.catch_up(began + leader_timeout);
  confirmation_ = caught_up;
  if (caught_up) {
    // Offline recovery may have replaced the log with an older one. The leader's is the truth.
    if (!confirmed_ && stored_ > parts_.control.state()->access.revision) stored_ = 0;
    confirmed_ = true;
    parts_.control.confirm(std::max(began, parts_.control.confirmed_at()));
    next_confirmation_ = began + confirmation_interval();
  } else if (!confirmed_) {
    const raft::GroupStatus group = co_await parts_.administration.group();
    parts_.control.set_loaded(may_trust_disk(group));
  }
}

// A node that starts while it is cut off serves with its last grants, unless it has evidence that
// there are newer ones.
bool AccessKeeper::may_trust_disk(const raft::GroupStatus& group) const {
  const std::shared_ptr<const cluster::State> state = parts_.control.state();
  if (state->access.revision < stored_ || !state->members.contains(parts_.self)) return false;
  if (group.forgot || group.applied < group.commit) return false;
  const std::shared_ptr<const cluster::LivenessView> liveness = parts_.administration.liveness();
  return std::ranges::none_of(liveness->members, [&](const cluster::MemberLiveness& member) {
    return member.state == cluster::swim::State::alive && member.epoch > state->epoch;
  });
}

Task<void> AccessKeeper::enroll() {
  next_enrollment_ = clock_.now() + leader_timeout;
  const std::optional<TokenDigest> token =
      parse_admin_token(parts_.control.settings()->admin_token);
  const std::shared_ptr<const cluster::State> state = parts_.control.state();
  if (!token) co_return;
  const std::string& id = token->id;
  if (std::ranges::find(state->access.enrolled, id) != state->access.enrolled.end()) {
    if (std::exchange(maybe_enrolled_, {}) == id)
      parts_.enrolled("token " + id + " was enrolled, by this node or another");
    if (!state->access.tokens.contains(id))
      warn_once("the token in admin_token_file was revoked and stays invalid");
    co_return;
  }
  cluster::ChangeAccess change;
  change.enroll = true;
  change.tokens[id] =
      cluster::AccessToken{std::string(cluster::admin_name), token->digest, clock_.wall(), 0, 0};
  Task<Result<cluster::Applied>> proposed = parts_.administration.carry_out(
      std::move(change), "admin_token_file", clock_.now() + enrollment_timeout);
  const Result<cluster::Applied> applied = co_await std::move(proposed);
  if (!applied) warn_once("cannot enroll the admin token yet: " + applied.error().message);
  if (applied && applied->changed) parts_.enrolled(applied->what);
  if (applied && applied->changed) maybe_enrolled_.clear();
  if (!applied && applied.error().code == ErrorCode::connection_lost) maybe_enrolled_ = id;
}

// Every node rejects an expired token at once. Deleting it makes that final, so it waits for a time
// that no clock error can have produced.
Task<Status> AccessKeeper::delete_expired() {
  next_expiry_ = clock_.now() + expiry_interval;
  const std::shared_ptr<const cluster::State> state = parts_.control.state();
  const WallTime now = parts_.steady_time();
  const bool due = std::ranges::any_of(state->access.tokens, [now](const auto& entry) {
    return entry.second.expires != 0 && entry.second.expires <= now;
  });
  if (!due) co_return Status();
  const raft::GroupStatus group = co_await parts_.administration.group();
  if (group.role != raft::Role::leader) co_return Status();
  cluster::ChangeAccess change;
  change.expired_until = now;
  Task<Result<cluster::Applied>> proposed = parts_.administration.carry_out(
      std::move(change), "token expiry", clock_.now() + leader_timeout);
  const Result<cluster::Applied> applied = co_await std::move(proposed);
  if (!applied) co_return applied.error();
  co_return Status();
}

Task<WorkerStep> AccessKeeper::keep_stored() {
  // Read first, so that the stored revision covers the stored confirmation.
  const Instant confirmed = parts_.control.confirmed_at();
  const std::shared_ptr<const cluster::State> state = parts_.control.state();
  Status durable;
  if (state->access.revision > stored_) {
    durable = co_await store(revision_key, state->access.revision);
    if (durable) stored_ = state->access.revision;
  } else if (confirmed > stored_confirmation_ + confirmation_store_interval &&
             supports(state->feature_level, Feature::access_guards)) {
    const auto age = std::chrono::ceil<std::chrono::microseconds>(clock_.now() - confirmed);
    durable = co_await store(confirmation_key, clock_.wall() - static_cast<WallTime>(age.count()));
    if (durable) stored_confirmation_ = confirmed;
  } else {
    co_return WorkerStep::idle(tick());
  }
  co_return durable ? WorkerStep::progress() : WorkerStep::of(durable, tick());
}

Task<Status> AccessKeeper::store(std::string_view key, std::uint64_t number) {
  std::string record;
  put_fixed(record, number_row_format);
  put_fixed(record, number);
  engine::Batch batch;
  batch.put(parts_.table, key, record);
  auto begin = [&](Reply<Status> reply) {
    const auto done = std::make_shared<Reply<Status>>(std::move(reply));
    const auto ended = [done](const Result<engine::Sequence>& written) {
      (*done)(written ? Status() : Status(written.error()));
    };
    const Status queued = parts_.meta.commit(std::move(batch), engine::Durability::disk, ended);
    if (!queued) (*done)(queued);
  };
  Task<Status> committed = await_reply<Status>(begin);
  co_return co_await std::move(committed);
}

Task<Epoch> AccessKeeper::reach(Epoch revision, Instant deadline) {
  const auto held = [this] { return std::min(stored_, parts_.control.state()->access.revision); };
  while (held() < revision && !refresher_->closing() && clock_.now() < deadline) {
    if (parts_.control.state()->access.revision > stored_) storer_.wake();
    co_await sleep_until(clock_, clock_.now() + keeper_poll);
  }
  co_return held();
}

void AccessKeeper::warn_once(const std::string& text) {
  if (!refresher_->closing() && std::exchange(warned_, text) != text) parts_.warn(text);
}

}  // namespace ouro::security
