#include "security/jwks_keeper.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/reply.hpp"
#include "security/jose_json.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace ouro::security {
namespace {

constexpr Duration jwks_tick = std::chrono::milliseconds(100);
constexpr Duration jwks_idle_tick = std::chrono::hours(1);
constexpr Duration jwks_settle_timeout = std::chrono::seconds(1);
constexpr Duration jwks_settle_poll = std::chrono::milliseconds(2);

}  // namespace

JwksKeeper::JwksKeeper(const asio::any_io_executor& executor, Parts parts)
    : parts_(std::move(parts)),
      timer_(parts_.clock.make_timer()),
      nursery_(executor, parts_.clock) {}

void JwksKeeper::configure(IdentitySettings settings) {
  if (settings.jwt.issuer != trust_.settings.jwt.issuer ||
      settings.jwks.location != trust_.settings.jwks.location) {
    trust_ = Trust{.version = trust_.version};
    text_.reset();
    ++source_;
  }
  trust_.settings = std::move(settings);
  ++trust_.version;
  parts_.trust.publish(trust_);
  due_ = trust_.settings.jwks.load ? parts_.clock.now() : Instant::max();
  if (trust_.settings.jwks.load && lane_ == nullptr && !closing_) {
    lane_ = parts_.make_lane();
    nursery_.spawn(run());
  }
  timer_->wake();
}

Task<void> JwksKeeper::settle() {
  const Instant deadline = parts_.clock.now() + jwks_settle_timeout;
  while (trust_.settings.jwks.load && trust_.attempted == Instant::min() && !closing_ &&
         parts_.clock.now() < deadline)
    co_await sleep_until(parts_.clock, parts_.clock.now() + jwks_settle_poll);
}

Task<void> JwksKeeper::close() {
  closing_ = true;
  timer_->wake();
  co_await nursery_.close();
}

Task<void> JwksKeeper::run() {
  while (!closing_) {
    const Instant now = parts_.clock.now();
    const bool enabled = trust_.settings.jwks.load != nullptr;
    if (parts_.trust.take_request() && enabled && trust_.attempted <= now - jwks_reload_interval)
      due_ = now;
    if (due_ <= now) {
      co_await load();
      continue;
    }
    const Instant next = now + (enabled ? jwks_tick : jwks_idle_tick);
    co_await timer_->wait_until(next);
  }
}

Task<void> JwksKeeper::load() {
  using Loaded = Result<std::string>;
  const std::uint64_t source = source_;
  due_ = Instant::max();
  auto begin = [this](Reply<Loaded> reply) {
    lane_->post([fetch = trust_.settings.jwks.load, reply = std::move(reply)]() mutable {
      reply(fetch());
    });
  };
  Task<Loaded> loading = await_reply<Loaded>(begin);
  const Loaded text = co_await std::move(loading);
  if (source == source_) adopt(text);
}

void JwksKeeper::adopt(const Result<std::string>& text) {
  const std::uint64_t version = trust_.version;
  std::string problem = text ? std::string() : text.error().message;
  if (text && *text != text_) {
    Result<std::vector<Jwk>> keys = parse_jwks(*text);
    if (keys) {
      trust_.keys = std::make_shared<const std::vector<Jwk>>(*std::move(keys));
      ++trust_.version;
      text_ = *text;
    } else {
      problem = trust_.settings.jwks.location + ": " + keys.error().message;
    }
  }
  Duration interval = trust_.settings.jwks.refresh_interval;
  if (!problem.empty()) interval = std::min(interval, jwks_reload_interval);
  // The text of a failure may differ at each attempt, for example by the time that it took.
  const bool news = trust_.version != version || problem.empty() != trust_.problem.empty();
  trust_.problem = std::move(problem);
  trust_.attempted = parts_.clock.now();
  due_ = std::min(due_, trust_.attempted + interval);
  parts_.trust.publish(trust_);
  if (news) parts_.changed(trust_);
}

}  // namespace ouro::security
