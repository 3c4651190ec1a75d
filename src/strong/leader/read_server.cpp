#include "strong/leader/read_server.hpp"

#include "strong/leader/coordinator.hpp"
#include "strong/leader/head_rows.hpp"
#include "strong/leader/index/index_page.hpp"
#include "strong/leader/page_source.hpp"
#include "strong/leader/reverse_scan.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/key_head.hpp"
#include "strong/row_heads.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration pin_idle_max = std::chrono::seconds(60);
/// Beyond it, a cut whose list is finished is lost, or else the one that was used least recently.
constexpr std::size_t pins_max = 1024;

constexpr Duration held_lease_timeout = std::chrono::seconds(1);

/// As scan_rows_in_reverse(), but the bisection reads heads, so each value is read at most once.
Status scan_values_in_reverse(
    const Rows& rows, engine::Range range, const engine::Snapshot* snapshot,
    const std::function<ScanStep(std::string_view, const SharedBytes&)>& visit) {
  Status fetched;
  const auto visit_whole = [&](std::string_view key, const SharedBytes& stored) {
    if (!is_row_head(key, stored.view())) return visit(key, stored);
    const Result<std::optional<SharedBytes>> row =
        rows.get(key, {.snapshot = snapshot, .fill_cache = false});
    if (row && *row) return visit(key, **row);
    // A snapshot does not protect a dropped range.
    fetched =
        row ? Error{ErrorCode::closed, "the replica was removed during the scan"} : row.error();
    return ScanStep::stop;
  };
  const Status scanned =
      scan_rows_in_reverse(HeadRows(rows), std::move(range), snapshot, visit_whole);
  return scanned ? fetched : scanned;
}

Outcome<Page> scan_page(const Rows& rows, const PageCall& request, const PageSource& source) {
  if (request.index) return scan_index_page(rows, request, *request.index, source);
  const std::size_t bytes_max = std::min<std::size_t>(request.bytes_max, shard_page_bytes_max);
  Page page;
  std::size_t bytes = 0, visited = 0;
  bool overdue = false;
  const auto visit = [&](std::string_view key, const SharedBytes& stored) {
    page.more = !page.items.empty() && (page.items.size() >= request.items_max ||
                                        bytes >= bytes_max || visited >= shard_page_visited_max);
    if (page.more) return ScanStep::stop;
    visited += stored.size();
    if (!source.owned.owns(key.substr(1))) return ScanStep::next;
    std::optional<KeyRow> row = decode_key_row(stored);
    if (!row) return ScanStep::corrupt;
    if (source.ended && source.ended->contains(row->lease)) return ScanStep::next;
    overdue = is_overdue(row->expires, source.arrived);
    if (overdue) return ScanStep::stop;
    const std::size_t size = row->value_size();
    row->partial_size = 0;
    row->value = request.values ? SharedBytes(std::string(row->value.view())) : SharedBytes();
    bytes += listed_item_overhead + key.size() + row->content_type.size() + row->meta.size() +
             row->value.size();
    page.items.push_back(
        {std::string(key.substr(1)), value_of(std::move(*row), source.time), size});
    return ScanStep::next;
  };
  const auto in_reverse = request.values ? scan_values_in_reverse : scan_rows_in_reverse;
  const auto scan = request.reverse ? in_reverse : scan_rows;
  const HeadRows heads(rows);
  const Status scanned =
      scan(request.values ? rows : heads, rows_of(request.range), source.snapshot.get(), visit);
  if (!scanned) return storage_failure(scanned.error());
  if (overdue) return overdue_key();
  return page;
}

}  // namespace

void ReadServer::hold(CallHandle call, HoldCall request) {
  const UniqueId id = term_.next_id();
  Claims claims = claims_of(request.reads);
  if (request.range) claims.ranges.push_back({rows_of(*request.range)});
  if (auto failure = term_.ownership.check(call, claims))
    return term_.calls.respond(call, *failure);
  if (request.watched) term_.journal.watch();
  auto done = [this, call, id, request = std::move(request)](bool held) {
    if (held) return granted(call, id, request);
    drop(id);
    term_.calls.respond(call, holds_not_granted(term_.host.now(), call.deadline));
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
  term_.reader.read(request.reads, [this, call, id, position,
                                    reads = request.reads](Result<SeenRows> seen) {
    const std::optional<Failure> failure =
        seen ? term_.remover.check_overdue(call, reads, seen->read) : storage_failure(seen.error());
    if (!failure) return term_.calls.respond(call, Held{id, position, std::move(seen->read)});
    drop(id);
    term_.calls.respond(call, *failure);
  });
}

void ReadServer::release(CallHandle call, ReleaseCall request) {
  const auto found = holds_.find(request.hold);
  if (found == holds_.end() || found->second.expires == Instant::max())
    return term_.calls.respond(call, Verdict{true});
  drop(request.hold);
  if (const auto pin = pins_.find(request.hold); pin != pins_.end() && request.ended)
    pin->second.ended = std::make_shared<const EndedLeases>(std::move(*request.ended));
  term_.calls.respond_read(call, term_.journal.last(), Verdict{false});
}

void ReadServer::page(CallHandle call, PageCall request) {
  if (!request.pin && request.index) return page_unheld(call, std::move(request));
  if (!request.pin) return page_now(call, std::move(request), false);
  const auto found = pins_.find(*request.pin);
  if (found == pins_.end())
    return term_.calls.respond(
        call,
        Failure{FailureCode::cursor_too_old,
                "the snapshot was idle for 60 seconds, was lost with a leader, or gave way to " +
                    std::to_string(pins_max) + " other unfinished ones; start again"});
  found->second.used = term_.host.now();
  found->second.finished = false;
  call.arrived = 0;  // the cut had no overdue key at its moment
  scan(call, std::move(request), found->second);
}

void ReadServer::unpin(CallHandle call, const UnpinCall& request) {
  if (const auto found = pins_.find(request.pin); found != pins_.end())
    found->second.finished = true;
  term_.calls.respond(call, Acknowledged());
}

void ReadServer::page_now(CallHandle call, PageCall request, bool exact) {
  const UniqueId id = term_.next_id();
  Claims claims{.ranges = {{rows_of(request.range)}}};
  if (auto failure = term_.ownership.check(call, claims))
    return term_.calls.respond(call, *failure);
  auto done = [this, call, id, exact, request = std::move(request)](bool held) mutable {
    if (!held) {
      drop(id);
      return term_.calls.respond(call, holds_not_granted(term_.host.now(), call.deadline));
    }
    if (!exact) return scan_held(call, std::move(request), id, nullptr);
    const EndedCall asked{.range = request.range};
    auto answered = [this, call, id, wanted = std::move(request)](ShardResponse response) mutable {
      if (auto* const ended = std::get_if<EndedLeases>(&response))
        return scan_held(call, std::move(wanted), id,
                         std::make_shared<const EndedLeases>(std::move(*ended)));
      drop(id);
      term_.calls.respond(call, participant_failure(0, std::move(response)));
    };
    term_.effects.send(0, asked, std::min(call.deadline, term_.host.now() + held_lease_timeout),
                       std::move(answered));
  };
  holds_[id].hold = term_.holds.acquire(std::move(claims), call.deadline, std::move(done));
}

void ReadServer::page_unheld(CallHandle call, PageCall request) {
  const engine::Range keys = rows_of(request.range);
  auto read = [this, call, wanted = std::move(request)]() mutable {
    if (auto failure = term_.ownership.check(call)) return term_.calls.respond(call, *failure);
    scan(call, std::move(wanted), pin_now());
  };
  // A prepared transaction may have been acknowledged already.
  term_.holds.after_writers(keys, call.deadline,
                            [this, call, next = std::move(read)](bool ended) mutable {
                              if (!ended) return term_.calls.respond(call, holds_timed_out());
                              term_.journal.after_apply(std::move(next));
                            });
}

void ReadServer::scan_held(CallHandle call, PageCall request, const UniqueId& hold,
                           std::shared_ptr<const EndedLeases> ended) {
  term_.journal.after_apply(
      [this, call, hold, wanted = std::move(request), known = std::move(ended)]() mutable {
        Pin pin = pin_now();
        pin.ended = std::move(known);
        scan(call, std::move(wanted), pin);
        drop(hold);
      });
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
  return {term_.effects.rows().snapshot(), term_.host.now(), term_.ownership.filter()};
}

void ReadServer::keep(const UniqueId& id, Pin pin) {
  if (pins_.size() >= pins_max)
    pins_.erase(std::min_element(pins_.begin(), pins_.end(), [](const auto& a, const auto& b) {
      return std::pair(!a.second.finished, a.second.used) <
             std::pair(!b.second.finished, b.second.used);
    }));
  pins_.emplace(id, std::move(pin));
}

void ReadServer::scan(CallHandle call, PageCall request, const Pin& pin) {
  const PageSource source{pin.snapshot, pin.ended, term_.journal.key_time() + term_.journal.lead(),
                          call.arrived, pin.owned};
  const bool checked = pin.ended != nullptr || !term_.journal.extended();
  term_.effects.offload(
      [request, source](const Rows& rows) { return scan_page(rows, request, source); },
      [this, call, request, checked](Outcome<Page> page) mutable {
        if (!page) return term_.calls.respond(call, page.error());
        if (checked) return respond_page(call, request.pin.has_value(), std::move(*page));
        check_leases(call, std::move(request), std::move(*page));
      });
}

// A lease that is live now was live when the rows were read. Of one that has ended, it is not known
// whether it ended before that.
void ReadServer::check_leases(CallHandle call, PageCall request, Page page) {
  std::set<Revision> leases;
  for (const Listed& item : page.items)
    if (item.value.lease != 0) leases.insert(item.value.lease);
  if (leases.empty()) return respond_page(call, request.pin.has_value(), std::move(page));
  auto answered = [this, call, wanted = std::move(request),
                   read = std::move(page)](ShardResponse response) mutable {
    const auto* const ended = std::get_if<EndedLeases>(&response);
    if (ended == nullptr)
      return term_.calls.respond(call, participant_failure(0, std::move(response)));
    if (ended->ids.empty()) return respond_page(call, wanted.pin.has_value(), std::move(read));
    if (!wanted.pin) return page_now(call, std::move(wanted), true);
    term_.calls.respond(call, Failure{FailureCode::cursor_too_old,
                                      "the snapshot was taken while shard 0 was unavailable, and "
                                      "the lease of one of its keys has ended; start again"});
  };
  term_.effects.send(0, EndedCall{{leases.begin(), leases.end()}}, call.deadline,
                     std::move(answered));
}

void ReadServer::respond_page(CallHandle call, bool pinned, Page page) {
  if (pinned) return term_.calls.respond(call, std::move(page));
  term_.calls.respond_read(call, 0, std::move(page));
}

void ReadServer::drop(const UniqueId& id) {
  const auto held = holds_.extract(id);
  if (!held.empty()) term_.holds.release(held.mapped().hold);
}

}  // namespace ouro::strong
