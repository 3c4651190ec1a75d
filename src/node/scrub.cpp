#include "node/scrub.hpp"

#include "runtime/reply.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <cstdint>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

/// So small that reads which need the disk hardly notice.
constexpr std::size_t piece_bytes = 256 * 1024;
/// A small database need not be read without end.
constexpr Duration rest_between_rounds = 1h;

Duration time_for(std::uint64_t bytes, std::size_t bytes_per_second) {
  return Duration(static_cast<Duration::rep>(bytes * 1'000'000'000 / bytes_per_second));
}

void report(const std::string& name, const engine::ScrubProgress& progress) {
  for (const std::string& damage : progress.damage)
    spdlog::error("msg=\"scrub found corrupt data\" database={} what={:?}", name, damage);
  if (progress.round_complete) spdlog::debug("msg=\"scrub round complete\" database={}", name);
}

}  // namespace

Scrub::Scrub(Parts parts)
    : parts_(std::move(parts)),
      sources_(parts_.sources.begin(), parts_.sources.end()),
      timer_(parts_.loop.clock().make_timer()),
      nursery_(parts_.loop.executor(), parts_.loop.clock()) {}

void Scrub::start() { nursery_.spawn(run()); }

void Scrub::add(Source source) {
  sources_.push_back(std::move(source));
  timer_->wake();
}

void Scrub::set_rate(std::size_t bytes_per_second) {
  parts_.bytes_per_second = bytes_per_second;
  timer_->wake();
}

Task<void> Scrub::close() {
  closing_ = true;
  timer_->wake();
  co_await nursery_.close();
}

Task<void> Scrub::run() {
  while (!closing_) {
    if (parts_.bytes_per_second == 0) {
      co_await pause(rest_between_rounds);
      continue;
    }
    for (std::size_t i = 0; i < sources_.size(); ++i) co_await round(sources_[i]);
    if (!closing_) co_await pause(rest_between_rounds);
  }
}

Task<void> Scrub::round(Source& source) {
  while (!closing_ && parts_.bytes_per_second > 0) {
    Task<void> turn = parts_.turn(piece_bytes);
    co_await std::move(turn);
    if (closing_) break;
    auto start = [this, &source](Reply<engine::ScrubProgress> reply) {
      parts_.lane.post(
          [&db = source.db, reply = std::move(reply)]() mutable { reply(db.scrub(piece_bytes)); });
    };
    auto piece = await_reply<engine::ScrubProgress>(start);
    const engine::ScrubProgress progress = co_await std::move(piece);
    report(source.name, progress);
    if (progress.round_complete) co_return;
    if (!closing_ && parts_.bytes_per_second > 0)
      co_await pause(time_for(progress.bytes, parts_.bytes_per_second));
  }
}

Task<void> Scrub::pause(Duration time) {
  co_await timer_->wait_until(parts_.loop.clock().now() + time);
}

}  // namespace ouro::node
