#include "strong/leader/page_server.hpp"

#include "strong/leader/coordinator.hpp"
#include "strong/leader/page_scan.hpp"
#include "strong/model/settled_range.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration brief_snapshot_lifetime = std::chrono::seconds(5);
/// Beyond it, the oldest is lost.
constexpr std::size_t brief_snapshots_max = 256;

/// A list holds its range after meeting prepared transactions in so many snapshots.
constexpr unsigned unheld_conflicts_max = 2;
/// Doubles with each further hold, so that slow transactions cannot starve a list.
constexpr Duration list_hold_patience = std::chrono::milliseconds(100);
/// Writers that take this long are stuck rather than slow, and earn a hold no further patience.
constexpr Duration stuck_writer_time = std::chrono::seconds(2);
constexpr Duration held_lease_timeout = std::chrono::seconds(1);

/// The caller starts the page again.
Failure brief_snapshot_lost() {
  return {FailureCode::cursor_too_old, "the snapshot of the page's first round cannot be used"};
}

}  // namespace

void PageServer::read(CallHandle call, PageCall request) {
  const auto reading = std::make_shared<Reading>(Reading{call, std::move(request)});
  if (reading->request.pin) return resume(reading);
  // This leader then has every write that was acknowledged before the call, and a snapshot has
  // only committed ones. So the confirmation need not follow the snapshot.
  ++reading->awaited;
  term_.effects.confirm([this, reading] { scan_unheld(reading); });
  await_writers(reading);
}

void PageServer::read_cut(CallHandle call, PageCall request, PageSource source) {
  source.arrived = 0;  // the cut had no overdue key at its moment
  scan(std::make_shared<Reading>(Reading{call, std::move(request), {std::move(source)}}));
}

void PageServer::tick(Instant now) {
  while (!views_.empty() && views_.begin()->second.expires <= now) views_.erase(views_.begin());
}

void PageServer::resume(const SharedReading& reading) {
  const auto found = views_.find(*reading->request.pin);
  if (found == views_.end()) return term_.calls.respond(reading->call, brief_snapshot_lost());
  reading->view = found->second;
  scan(reading);
}

// A prepared transaction may have been acknowledged already.
void PageServer::await_writers(const SharedReading& reading) {
  ++reading->awaited;
  auto done = [this, reading, began = term_.host.now()](bool ended) {
    if (!ended) return term_.calls.respond(reading->call, holds_timed_out());
    if (term_.host.now() - began >= stuck_writer_time) reading->patience = {};
    term_.journal.after_apply([this, reading] { scan_unheld(reading); });
  };
  term_.holds.after_writers(rows_of(reading->request.range), reading->call.deadline,
                            std::move(done));
}

void PageServer::scan_unheld(const SharedReading& reading) {
  if (--reading->awaited > 0 || !take_snapshot(*reading)) return;
  const PageCall& request = reading->request;
  if (!request.index)
    reading->view.settled = settled_range(request.range, request.reverse, participant_.unsettled());
  scan(reading);
}

void PageServer::hold_range(const SharedReading& reading) {
  Claims claims{.ranges = {{rows_of(reading->request.range)}}};
  if (auto failure = term_.ownership.check(reading->call, claims))
    return term_.calls.respond(reading->call, *failure);
  auto done = [this, reading](bool held) {
    if (held) return reading->exact ? ask_for_ended(reading) : scan_held(reading, nullptr);
    term_.holds.release(reading->hold);
    if (term_.host.now() < reading->call.deadline) return await_writers(reading);
    term_.calls.respond(reading->call, holds_timed_out());
  };
  reading->view = {};
  reading->patience = std::max<Duration>(2 * reading->patience, list_hold_patience);
  const Instant until = std::min(reading->call.deadline, term_.host.now() + reading->patience);
  reading->hold = term_.holds.acquire(std::move(claims), until, std::move(done));
}

void PageServer::ask_for_ended(const SharedReading& reading) {
  auto answered = [this, reading](ShardResponse response) {
    if (auto* const ended = std::get_if<EndedLeases>(&response))
      return scan_held(reading, std::make_shared<const EndedLeases>(std::move(*ended)));
    term_.holds.release(reading->hold);
    term_.calls.respond(reading->call, participant_failure(0, std::move(response)));
  };
  term_.effects.send(0, EndedCall{.range = reading->request.range},
                     std::min(reading->call.deadline, term_.host.now() + held_lease_timeout),
                     std::move(answered));
}

void PageServer::scan_held(const SharedReading& reading, std::shared_ptr<const EndedLeases> ended) {
  term_.journal.after_apply([this, reading, known = std::move(ended)] {
    const bool taken = take_snapshot(*reading);
    term_.holds.release(reading->hold);
    reading->view.source.ended = known;
    if (taken) scan(reading);
  });
}

// Since the call was admitted, the shard may have split or begun to delete a table.
bool PageServer::take_snapshot(Reading& reading) {
  std::optional<Failure> failure = term_.ownership.check(reading.call);
  if (!failure) failure = term_.restore_gate().admit(reading.request);
  if (!failure) failure = tables_.admit(PageCall{.tables = reading.request.tables});
  if (failure) {
    term_.calls.respond(reading.call, *failure);
    return false;
  }
  reading.view = {.source = {.snapshot = term_.effects.rows().snapshot(),
                             .arrived = reading.call.arrived,
                             .owned = term_.ownership.filter()}};
  return true;
}

void PageServer::scan(const SharedReading& reading) {
  View& view = reading->view;
  view.source.time = term_.journal.key_time() + term_.journal.lead();
  PageCall request = reading->request;
  if (view.settled) request.range = common_range(request.range, *view.settled);
  auto job = [wanted = std::move(request), source = view.source](const Rows& rows,
                                                                 const StepTimer& timer) {
    return scan_page(rows, wanted, source, timer);
  };
  term_.effects.offload_steps<Page>(
      std::move(job), reading->call.deadline,
      [this, reading](Outcome<Page> page) { scanned(reading, std::move(page)); });
}

void PageServer::scanned(const SharedReading& reading, Outcome<Page> page) {
  const PageCall& request = reading->request;
  // An overdue key would stay in the snapshot, however often the call is repeated.
  if (!page && request.brief && page.error().code == FailureCode::expiry_unconfirmed)
    return term_.calls.respond(reading->call, brief_snapshot_lost());
  if (!page) return term_.calls.respond(reading->call, page.error());
  if (request.step == PageStep::fetch) {
    // Only now, because a fetch that fails may be repeated.
    if (request.brief) views_.erase(*request.pin);
    return respond(*reading, std::move(*page));
  }
  if (reading->view.settled && !page->more) {
    if (request.brief) return term_.calls.respond(reading->call, brief_snapshot_lost());
    return ++reading->conflicts < unheld_conflicts_max ? await_writers(reading)
                                                       : hold_range(reading);
  }
  if (reading->view.source.ended) return respond(*reading, std::move(*page));
  check_leases(reading, std::move(*page));
}

// A lease that is live now was live when the rows were read. Of one that has ended, it is not known
// whether it ended before that.
void PageServer::check_leases(const SharedReading& reading, Page page) {
  std::set<Revision> leases;
  for (const Listed& item : page.items)
    if (item.value.lease != 0) leases.insert(item.value.lease);
  if (leases.empty()) return respond(*reading, std::move(page));
  auto answered = [this, reading, found = std::move(page)](ShardResponse response) mutable {
    const CallHandle call = reading->call;
    const auto* const ended = std::get_if<EndedLeases>(&response);
    if (ended == nullptr)
      return term_.calls.respond(call, participant_failure(0, std::move(response)));
    if (ended->ids.empty()) return respond(*reading, std::move(found));
    if (reading->request.brief) return term_.calls.respond(call, brief_snapshot_lost());
    reading->exact = true;
    if (!reading->request.pin) return hold_range(reading);
    term_.calls.respond(call, Failure{FailureCode::cursor_too_old,
                                      "the snapshot was taken while shard 0 was unavailable, and "
                                      "the lease of one of its keys has ended; start again"});
  };
  term_.effects.send(0, EndedCall{{leases.begin(), leases.end()}}, reading->call.deadline,
                     std::move(answered));
}

void PageServer::respond(Reading& reading, Page page) {
  const auto is_withheld = [](std::uint32_t bytes) { return bytes != 0; };
  if (page.outline && !reading.request.pin &&
      (page.more || std::ranges::any_of(page.outline->withheld, is_withheld))) {
    if (views_.size() >= brief_snapshots_max) views_.erase(views_.begin());
    reading.view.expires = term_.host.now() + brief_snapshot_lifetime;
    page.outline->snapshot = term_.next_id();
    views_.emplace(*page.outline->snapshot, std::move(reading.view));
  }
  // The rows and the ended leases are of one moment only if this was still the leader then.
  if (reading.exact) return term_.calls.respond_read(reading.call, 0, std::move(page));
  term_.calls.respond(reading.call, std::move(page));
}

}  // namespace ouro::strong
