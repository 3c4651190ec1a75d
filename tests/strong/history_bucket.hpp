// A FakeBucket with a stamped change log, and ways to read that.
#pragma once

#include "tests/strong/growing_bucket.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace ouro::strong::fake {

struct HistoryBucket : growth::Growing {
  /// If `retained`, it keeps an hour of changes and their old values. Otherwise it is not watched.
  explicit HistoryBucket(unsigned shards = 1, bool retained = true) : Growing(shards, false) {
    properties.watch = properties.old_values = retained;
    properties.history_seconds = retained ? 3600 : 0;
    pass({});
  }

  /// Skips `time`, and lets the leaders do what is due.
  void pass(Duration time) {
    skip(time);
    advance(std::chrono::milliseconds(300));
  }
  Stamp wall() { return leader(0).wall().latest; }
  FeedPosition position(unsigned shard = 0) {
    return got<Events>(start(shard, PollCall())).position;
  }
  ShardHistory status(unsigned shard = 0) { return got<ShardHistory>(start(shard, HistoryCall())); }
  Awaited poll(FeedPosition after, unsigned shard = 0) {
    return start(shard, PollCall{.after = after, .values = true, .old = true});
  }
  Awaited seek(Stamp since, unsigned shard = 0) { return start(shard, PollCall{.since = since}); }

  /// All events of the shard, which must not have trimmed any.
  std::vector<KeyEvent> events(unsigned shard = 0) {
    std::vector<KeyEvent> all;
    const FeedPosition last = position(shard);
    for (FeedPosition at{last.recovered_era}; at.count < last.count;) {
      const Events page = got<Events>(poll(at, shard));
      for (const EventGroup& group : page.groups)
        all.insert(all.end(), group.events.begin(), group.events.end());
      at = page.position;
    }
    return all;
  }

  /// What ShardHistory::bytes should be.
  std::uint64_t stored_bytes(unsigned shard = 0) {
    std::uint64_t bytes = 0;
    for (const auto& [row, value] : leader(shard).applied_rows()) {
      const auto kind = static_cast<RowKind>(row.front());
      if (kind == RowKind::events || kind == RowKind::new_value || kind == RowKind::old_value)
        bytes += value.size();
    }
    return bytes;
  }
};

}  // namespace ouro::strong::fake
