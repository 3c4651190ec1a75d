#include "node/scrub/disk_scrub.hpp"

#include "engine/maintenance.hpp"
#include "engine/scrub_cursor.hpp"
#include "runtime/on_lane.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdint>

namespace ouro::node {
namespace {

/// So small that reads which need the disk hardly notice.
constexpr std::size_t piece_bytes = 256 * 1024;

Duration time_for(std::uint64_t bytes, std::size_t bytes_per_second) {
  return Duration(static_cast<Duration::rep>(bytes * 1'000'000'000 / bytes_per_second));
}

kv::ScrubPiece scrub_piece(const DiskScrub::Source& source, kv::ScrubPosition position,
                           std::size_t bytes_per_second) {
  engine::seek_scrub(source.db, {position.from, position.to});
  const engine::ScrubProgress progress = source.db.scrub(piece_bytes);
  for (const std::string& damage : progress.damage)
    spdlog::error("msg=\"scrub found corrupt data\" database={} what={:?}", source.name, damage);
  const engine::ScrubCursor cursor = engine::scrub_cursor(source.db);
  return {.next = {position.part + (progress.round_complete ? 1 : 0), cursor.after, cursor.before},
          .findings = progress.damage.size(),
          .pause = time_for(progress.bytes, bytes_per_second)};
}

}  // namespace

bool DiskScrub::is_damaged() const {
  return std::ranges::any_of(parts_.sources, [](const Source& source) {
    return !engine::maintenance(source.db).health().damaged.empty();
  });
}

Task<kv::ScrubPiece> DiskScrub::advance(kv::ScrubPosition position, bool /*manual*/) {
  if (position.part >= parts_.sources.size()) co_return kv::ScrubPiece{.round_complete = true};
  auto work = [source = parts_.sources[position.part], position, rate = parts_.bytes_per_second] {
    return Result<kv::ScrubPiece>(scrub_piece(source, position, rate));
  };
  Task<void> turn = parts_.turn(piece_bytes);
  co_await std::move(turn);
  auto reading = on_lane<kv::ScrubPiece>(parts_.lane, std::move(work));
  const Result<kv::ScrubPiece> piece = co_await std::move(reading);
  co_return *piece;
}

// A half-read file would otherwise stay on disk after a compaction has replaced it.
void DiskScrub::suspend() {
  for (const Source& source : parts_.sources)
    parts_.lane.post([&db = source.db] { engine::seek_scrub(db, {}); });
}

}  // namespace ouro::node
