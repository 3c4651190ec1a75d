#include "strong/leader/read_server.hpp"

#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration pin_idle_max = std::chrono::seconds(60);
/// Beyond it, the cut that was used least recently is lost.
constexpr std::size_t pins_max = 1024;
constexpr std::size_t shard_page_bytes_max = std::size_t{4} << 20;
constexpr std::size_t listed_item_overhead = 64;

Result<Page> scan_page(const Rows& rows, const PageCall& request, const engine::Snapshot& snapshot,
                       ShardTime time) {
  const std::size_t bytes_max = std::min<std::size_t>(request.bytes_max, shard_page_bytes_max);
  Page page;
  std::size_t bytes = 0;
  const auto visit = [&](std::string_view key, const SharedBytes& stored) {
    page.more =
        !page.items.empty() && (page.items.size() >= request.items_max || bytes >= bytes_max);
    if (page.more) return ScanStep::stop;
    std::optional<KeyRow> row = from_bytes<KeyRow>(stored);
    if (!row) return ScanStep::corrupt;
    const std::size_t size = row->value.size();
    row->value = request.values ? SharedBytes(std::string(row->value.view())) : SharedBytes();
    bytes += listed_item_overhead + key.size() + row->content_type.size() + row->meta.size() +
             row->value.size();
    page.items.push_back({std::string(key.substr(1)), value_of(std::move(*row), time), size});
    return ScanStep::next;
  };
  const Status scanned = scan_rows(rows, rows_of(request.range), &snapshot, visit);
  if (!scanned) return scanned.error();
  return page;
}

}  // namespace

void ReadServer::hold(CallHandle call, HoldCall request) {
  const UniqueId id = term_.next_id();
  Claims claims = claims_of(request.reads);
  if (request.range) claims.range = rows_of(*request.range);
  auto done = [this, call, id, request = std::move(request)](bool held) {
    if (held) return granted(call, id, request);
    drop(id);
    term_.calls.respond(call, holds_timed_out());
  };
  holds_[id].hold = term_.holds.acquire(std::move(claims), call.deadline, std::move(done));
}

void ReadServer::granted(CallHandle call, const UniqueId& id, const HoldCall& request) {
  holds_.at(id).expires = term_.host.now() + std::chrono::milliseconds(request.lifetime_ms);
  // The response needs no barrier: it counts only once the release has confirmed it.
  const FeedPosition position = term_.journal.position();
  if (request.range) {
    term_.journal.after_apply([this, call, id, position] {
      if (holds_.contains(id)) keep(id, pin_now());
      term_.calls.respond(call, Held{id, position});
    });
    return;
  }
  term_.reader.read(request.reads, [this, call, id, position](Result<SeenRows> seen) {
    if (seen) return term_.calls.respond(call, Held{id, position, std::move(seen->read)});
    drop(id);
    term_.calls.respond(call, storage_failure(seen.error()));
  });
}

void ReadServer::release(CallHandle call, const ReleaseCall& request) {
  const auto found = holds_.find(request.hold);
  if (found == holds_.end() || found->second.expires == Instant::max())
    return term_.calls.respond(call, Verdict{true});
  drop(request.hold);
  term_.calls.respond_read(call, term_.journal.last(), Verdict{false});
}

void ReadServer::page(CallHandle call, PageCall request) {
  if (request.pin) {
    const auto found = pins_.find(*request.pin);
    if (found == pins_.end())
      return term_.calls.respond(
          call, Failure{FailureCode::cursor_too_old,
                        "the snapshot was idle for 60 seconds or lost with a leader; start again"});
    found->second.used = term_.host.now();
    return scan(call, std::move(request), found->second);
  }
  const UniqueId id = term_.next_id();
  Claims claims{.range = rows_of(request.range)};
  auto done = [this, call, id, request = std::move(request)](bool held) mutable {
    if (!held) {
      drop(id);
      return term_.calls.respond(call, holds_timed_out());
    }
    term_.journal.after_apply([this, call, id, wanted = std::move(request)]() mutable {
      scan(call, std::move(wanted), pin_now());
      drop(id);
    });
  };
  holds_[id].hold = term_.holds.acquire(std::move(claims), call.deadline, std::move(done));
}

void ReadServer::tick(Instant now) {
  for (auto at = holds_.begin(); at != holds_.end();) {
    const auto [id, held] = *at++;
    if (held.expires > now) continue;
    drop(id);
    pins_.erase(id);
  }
  std::erase_if(pins_, [now](const auto& pin) { return now - pin.second.used > pin_idle_max; });
}

ReadServer::Pin ReadServer::pin_now() const {
  return {term_.effects.rows().snapshot(), term_.journal.time(), term_.host.now()};
}

void ReadServer::keep(const UniqueId& id, Pin pin) {
  if (pins_.size() >= pins_max)
    pins_.erase(std::min_element(pins_.begin(), pins_.end(), [](const auto& a, const auto& b) {
      return a.second.used < b.second.used;
    }));
  pins_.emplace(id, std::move(pin));
}

void ReadServer::scan(CallHandle call, PageCall request, const Pin& pin) {
  const bool pinned = request.pin.has_value();
  term_.effects.offload(
      [request = std::move(request), pin](const Rows& rows) {
        return scan_page(rows, request, *pin.snapshot, pin.time);
      },
      [this, call, pinned](Result<Page> page) {
        if (!page) return term_.calls.respond(call, storage_failure(page.error()));
        if (pinned) return term_.calls.respond(call, std::move(*page));
        term_.calls.respond_read(call, 0, std::move(*page));
      });
}

void ReadServer::drop(const UniqueId& id) {
  const auto held = holds_.extract(id);
  if (!held.empty()) term_.holds.release(held.mapped().hold);
}

}  // namespace ouro::strong
