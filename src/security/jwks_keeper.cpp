#include "security/jwks_keeper.hpp"

#include "base/check.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/reply.hpp"
#include "security/jose_json.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::security {
namespace {

constexpr Duration jwks_tick = std::chrono::milliseconds(100);
constexpr Duration jwks_idle_tick = std::chrono::hours(1);
constexpr Duration jwks_store_interval = std::chrono::hours(1);
constexpr Duration jwks_settle_timeout = std::chrono::seconds(1);
constexpr Duration jwks_settle_poll = std::chrono::milliseconds(2);

}  // namespace

/// One attempt to load a key set, which runs on a lane.
struct JwksKeeper::Job {
  IssuerSettings issuer;
  JwksCache cache;
  std::optional<std::string> known;  // the text of the keys in use
  WallTime now = 0;
  bool store_due = false;  // even if the text is unchanged
};

struct JwksKeeper::Outcome {
  std::string problem{};
  std::shared_ptr<const std::vector<Jwk>> keys{};  // null: the keys in use stay
  std::string text{};                              // of `keys`
  std::optional<Status> stored{};
};

JwksKeeper::JwksKeeper(Loop& loop, Parts parts) : loop_(loop), parts_(std::move(parts)) {}

void JwksKeeper::configure(IdentitySettings settings) {
  check(settings.issuers.size() <= jwt_issuers_max);
  const std::vector<IssuerSettings>& before = trust_.settings.issuers;
  std::vector<KeySet> key_sets;
  std::vector<Source> sources;
  for (const IssuerSettings& issuer : settings.issuers) {
    const auto same = std::ranges::find_if(before, [&issuer](const IssuerSettings& other) {
      return other.jwt.issuer == issuer.jwt.issuer && other.jwks.location == issuer.jwks.location;
    });
    const auto index = static_cast<std::size_t>(same - before.begin());
    key_sets.push_back(same != before.end() ? trust_.key_sets[index] : KeySet());
    Source& source =
        sources.emplace_back(same != before.end() ? sources_[index] : Source{++last_source_});
    source.due = parts_.clock.now();
    source.next_store = Instant::min();  // its name, and so its file, may have changed
  }
  sources_ = std::move(sources);
  trust_ = {std::move(settings), std::move(key_sets), trust_.version + 1,
            trust_.version == 0 || trust_.awaits_keys};
  publish();
  while (loaders_.size() < sources_.size() && !closing_) {
    const auto next = std::bind_front(&JwksKeeper::step, this, loaders_.size());
    loaders_.push_back(
        {std::make_unique<FunctionWorker>("jwt_keys", loop_, next), parts_.make_lane()});
    loaders_.back().worker->start();
  }
  for (const Loader& loader : loaders_) loader.worker->wake();
}

Task<void> JwksKeeper::settle() {
  const Instant deadline = parts_.clock.now() + jwks_settle_timeout;
  while (std::ranges::count(trust_.key_sets, Instant::min(), &KeySet::attempted) > 0 && !closing_ &&
         parts_.clock.now() < deadline)
    co_await sleep_until(parts_.clock, parts_.clock.now() + jwks_settle_poll);
}

Task<void> JwksKeeper::close() {
  closing_ = true;
  for (const Loader& loader : loaders_) loader.worker->stop();
  for (const Loader& loader : loaders_) co_await loader.worker->close();
}

Task<WorkerStep> JwksKeeper::step(std::size_t issuer) {
  if (issuer >= sources_.size()) co_return WorkerStep::idle(jwks_idle_tick);
  if (!is_due(issuer, parts_.clock.now())) co_return WorkerStep::unchanged(jwks_tick);
  co_await load(issuer);
  // No pause, because the settings may have changed during the load.
  if (issuer < sources_.size() && !trust_.key_sets[issuer].problem.empty())
    co_return WorkerStep::failed(trust_.key_sets[issuer].problem, Duration());
  co_return WorkerStep::idle(Duration());
}

bool JwksKeeper::is_due(std::size_t issuer, Instant now) {
  Source& source = sources_[issuer];
  if (parts_.trust.take_request(issuer)) source.requested = true;
  return now >= source.due || (source.requested && now >= source.next_request);
}

Task<void> JwksKeeper::load(std::size_t issuer) {
  const Instant began = parts_.clock.now();
  Source& source = sources_[issuer];
  const std::uint64_t id = source.id;
  source.due = Instant::max();
  if (std::exchange(source.requested, false)) source.next_request = began + jwks_reload_interval;
  const IssuerSettings& settings = trust_.settings.issuers[issuer];
  const Job job{settings, parts_.cache, source.text, parts_.clock.wall(),
                began >= source.next_store};
  auto begin = [this, issuer, &job](Reply<Outcome> reply) {
    loaders_[issuer].lane->post([job, reply = std::move(reply)]() mutable { reply(perform(job)); });
  };
  Task<Outcome> loading = await_reply<Outcome>(begin);
  Outcome outcome = co_await std::move(loading);
  if (issuer < sources_.size() && sources_[issuer].id == id)
    adopt(issuer, began, std::move(outcome));
}

JwksKeeper::Outcome JwksKeeper::perform(const Job& job) {
  Outcome outcome;
  const auto parse = [&outcome](const std::string& text) -> Status {
    Result<std::vector<Jwk>> keys = parse_jwks(text);
    if (!keys) return keys.error();
    outcome.keys = std::make_shared<const std::vector<Jwk>>(*std::move(keys));
    outcome.text = text;
    return {};
  };
  const Result<std::string> text = job.issuer.jwks.load();
  if (!text) outcome.problem = text.error().message;
  if (text && *text != job.known)
    if (const Status parsed = parse(*text); !parsed)
      outcome.problem = job.issuer.jwks.location + ": " + parsed.error().message;
  if (outcome.problem.empty()) {
    if (job.issuer.jwks.remote && (job.store_due || outcome.keys != nullptr))
      outcome.stored.emplace(job.cache.store(job.issuer, *text, job.now));
  } else if (job.issuer.jwks.remote && !job.known) {
    if (const std::optional<std::string> cached = job.cache.load(job.issuer, job.now))
      static_cast<void>(parse(*cached));  // the problem above is the one to report
  }
  return outcome;
}

void JwksKeeper::adopt(std::size_t issuer, Instant began, Outcome outcome) {
  const IssuerSettings& settings = trust_.settings.issuers[issuer];
  Source& source = sources_[issuer];
  KeySet& set = trust_.key_sets[issuer];
  // The text of a failure may differ at each attempt, for example by the time that it took.
  const bool news = outcome.keys != nullptr || outcome.problem.empty() != set.problem.empty();
  if (outcome.keys != nullptr) {
    set.keys = std::move(outcome.keys);
    source.text = std::move(outcome.text);
    ++trust_.version;
  }
  if (outcome.stored) {
    const Status& stored = *outcome.stored;
    source.next_store = stored ? began + jwks_store_interval : began;
    if (!std::exchange(source.store_failed, !stored) && !stored)
      parts_.cannot_store(stored.error());
  }
  set.problem = std::move(outcome.problem);
  set.attempted = began;
  Duration interval = settings.jwks.refresh_interval;
  if (!set.problem.empty()) interval = std::min(interval, jwks_reload_interval);
  source.due = std::min(source.due, parts_.clock.now() + interval);
  publish();
  if (news) parts_.changed(settings, set);
}

void JwksKeeper::publish() {
  const auto lacks_keys = [](const KeySet& set) { return set.keys == nullptr; };
  trust_.awaits_keys = trust_.awaits_keys && std::ranges::any_of(trust_.key_sets, lacks_keys);
  parts_.trust.publish(trust_);
}

}  // namespace ouro::security
