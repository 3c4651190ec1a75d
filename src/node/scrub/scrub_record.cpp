#include "node/scrub/scrub_record.hpp"

#include "base/coding.hpp"

#include <algorithm>
#include <array>
#include <chrono>

namespace ouro::node {
namespace {

constexpr std::uint8_t scrub_record_format = 1;

auto scrub_flags(auto& record) {
  return std::array{&record.paused, &record.running, &record.manual};
}

auto scrub_numbers(auto& record) {
  return std::array{&record.unchecked_since, &record.started,       &record.finished,
                    &record.position.part,   &record.position.from, &record.position.to,
                    &record.findings,        &record.skipped};
}

}  // namespace

std::optional<WallTime> ScrubRecord::next_start(const ScrubTimes& times) const {
  if (times.period == Duration()) return std::nullopt;
  const auto later = [](WallTime time, Duration by) {
    return time + static_cast<WallTime>(by / std::chrono::microseconds(1));
  };
  return unchecked_since != 0 ? later(unchecked_since, times.first_round)
                              : later(started, times.period);
}

void ScrubRecord::clamp(WallTime now) {
  for (WallTime* const time : {&unchecked_since, &started}) *time = std::min(*time, now);
}

void ScrubRecord::begin_round(WallTime now, bool by_hand) {
  *this = {.running = true, .manual = by_hand, .started = now, .finished = finished};
}

void ScrubRecord::apply(const kv::ScrubPiece& piece, WallTime now) {
  position = piece.next;
  findings += piece.findings;
  skipped = skipped + piece.skipped - piece.made_up;
  if (!piece.round_complete) return;
  running = false;
  finished = now;
}

std::string encode_scrub_record(const ScrubRecord& record) {
  std::string row;
  put_fixed(row, scrub_record_format);
  for (const bool* const flag : scrub_flags(record)) put_varint(row, *flag ? 1U : 0U);
  for (const std::uint64_t* const number : scrub_numbers(record)) put_varint(row, *number);
  return row;
}

Result<ScrubRecord> decode_scrub_record(std::string_view row) {
  Reader reader(row);
  const bool known = reader.fixed<std::uint8_t>() == scrub_record_format;
  ScrubRecord record;
  for (bool* const flag : scrub_flags(record)) *flag = reader.varint_up_to(1) != 0;
  for (std::uint64_t* const number : scrub_numbers(record)) *number = reader.varint();
  if (known && reader.finished()) return record;
  return Error{ErrorCode::corruption, "the record of the scrub is malformed"};
}

}  // namespace ouro::node
