#include "kv/feed/change_reader.hpp"

#include "base/check.hpp"
#include "base/hash.hpp"
#include "kv/feed/prefix_index.hpp"
#include "kv/model/context.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/model/types/rendered.hpp"
#include "kv/scan/arc_reader.hpp"
#include "kv/scan/list_items.hpp"
#include "kv/scan/resume_position.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t keys_at_once = 1000;
constexpr std::size_t composites_at_once = 128;  // each may have a thousand entries
// How long a replica may be away that could name what the others have trimmed.
constexpr Duration lost_time = 10s;

WallTime expiry_of_entries(const std::vector<PageValue>& live, cluster::BucketType type,
                           WallTime now) {
  if (!etag_needs_records(type)) return key_expiry(live);
  const Result<std::optional<FoundValue>> counter = rendered_records(live, now);
  return counter && *counter ? (*counter)->expires : 0;
}

}  // namespace

SharedClock united(const SharedClock& one, const SharedClock& other) {
  if (one == other || one->covers(*other)) return one;
  if (other->covers(*one)) return other;
  DotSet both = *one;
  both.add(*other);
  return std::make_shared<const DotSet>(std::move(both));
}

ChangeReader::ChangeReader(Parts parts, std::shared_ptr<const cluster::View> view,
                           std::string bucket, std::string prefix)
    : context_(parts.context),
      sink_(parts.sink),
      timer_(parts.timer),
      view_(std::move(view)),
      bucket_(std::move(bucket)),
      prefix_(std::move(prefix)),
      listener_(context_.pulse, timer_, parts.tag) {}

bool ChangeReader::refresh_view() {
  std::shared_ptr<const cluster::View> view = context_.with.metadata.view();
  if (view == view_) return true;
  const cluster::BucketProperties& bucket = view->bucket(bucket_);
  if (!bucket.watch || bucket.generation != properties().generation ||
      bucket.family() != properties().family() || bucket.type != properties().type ||
      view->ring().arc_count() != view_->ring().arc_count())
    return false;
  view_ = std::move(view);
  // The arcs may have other replicas now.
  for (const auto& [id, arc] : arcs_)
    if (arc.is_followed()) due_.insert(id);
  timer_.wake();
  return true;
}

void ChangeReader::add(ring::Arc arc, SharedClock told) {
  check(!arcs_.contains(arc));
  (told ? due_ : unlisted_).insert(arc);
  arcs_[arc].told = std::move(told);
  timer_.wake();
}

void ChangeReader::resume_listing(const PartialListing& listing) {
  if (!unlisted_.contains(listing.arc)) return;
  Arc& arc = arcs_.at(listing.arc);
  arc.position = listing.position;
  arc.listed_since = listing.since;
  if (arc.is_followed()) due_.insert(listing.arc);
}

void ChangeReader::widen(std::string_view prefix) {
  prefix_.resize(common_prefix(prefix_, prefix).size());
}

void ChangeReader::hand_over(const std::function<bool(ring::Arc, const SharedClock&)>& take) {
  std::erase_if(arcs_, [&](const auto& entry) {
    if (!entry.second.told || !take(entry.first, entry.second.told)) return false;
    due_.erase(entry.first);
    later_.erase(entry.first);
    failed_.erase(entry.first);
    return true;
  });
}

void ChangeReader::describe(FeedCursor& cursor) const {
  for (const auto& [id, arc] : arcs_) {
    cursor.arcs[id] = arc.told ? std::optional(*arc.told) : std::nullopt;
    if (!arc.told && !arc.position.empty() && !cursor.listing)
      cursor.listing = PartialListing{id, arc.position, arc.listed_since};
  }
}

void ChangeReader::collect() {
  if (!due_.empty()) return;
  behind_ = false;
  // An arc whose listing has not begun has no clock to compare with: its whole log would seem new.
  for (const ring::Arc arc : listener_.take())
    if (arcs_.contains(arc) && arcs_.at(arc).is_followed()) due_.insert(arc);
  std::erase_if(later_, [this, now = context_.now()](const auto& entry) {
    if (entry.second > now) return false;
    due_.insert(entry.first);
    return true;
  });
}

std::vector<ring::Arc> ChangeReader::take_idle_arcs() {
  std::vector<ring::Arc> arcs = listener_.take_if_idle();
  std::erase_if(arcs,
                [this](ring::Arc arc) { return !arcs_.contains(arc) || unlisted_.contains(arc); });
  return arcs;
}

void ChangeReader::skip(ring::Arc arc, const SharedClock& dots) {
  SharedClock& told = arcs_.at(arc).told;
  ArcReport report{arc};
  report.told = told = united(dots, told);
  sink_.report(std::move(report));
}

void ChangeReader::make_due(ring::Arc arc) {
  due_.insert(arc);
  timer_.wake();
}

Instant ChangeReader::next_retry() const {
  Instant first = Instant::max();
  for (const auto& [arc, again] : later_) first = std::min(first, again);
  return first;
}

Task<std::size_t> ChangeReader::read_some() {
  ChangesOrder order;
  order.n = properties().family();
  order.bucket = bucket_;
  order.generation = properties().generation;
  order.prefix = prefix_;
  std::vector<ring::Arc> asked;
  while (!due_.empty() && asked.size() < feed_arcs_at_once) {
    asked.push_back(due_.extract(due_.begin()).value());
    order.arcs.push_back({asked.back(), arcs_.at(asked.back()).known()});
  }
  const std::size_t prefix_size = prefix_.size();
  const std::shared_ptr<const cluster::View> view = view_;
  NewsByArc news = co_await ask_replicas(context_, view, std::move(order));
  if (prefix_.size() != prefix_size) {  // widened meanwhile, so keys may be missing
    due_.insert(asked.begin(), asked.end());
    co_return asked.size();
  }
  std::vector<Task<void>> reads;
  for (const ring::Arc arc : asked) {
    std::optional<Round> round = round_of(arc, news[arc], quorum_in(*view, arc));
    if (!round) {
      note_failure(arc);
    } else if (round->wanted.empty()) {
      finish(*std::move(round), {});
    } else {
      arcs_.at(arc).reading = true;
      reads.push_back(read_keys(*std::move(round)));
    }
  }
  co_await when_all(context_.clock(), std::move(reads));
  co_return asked.size();
}

Task<ArcClocks> ChangeReader::read_clocks(std::set<ring::Arc> arcs) {
  ChangesOrder order;
  order.n = properties().family();
  order.clocks_only = true;
  for (const ring::Arc arc : arcs) order.arcs.push_back({arc, {}});
  const std::shared_ptr<const cluster::View> view = view_;
  NewsByArc news = co_await ask_replicas(context_, view, std::move(order));
  ArcClocks clocks(view_->ring().arc_count());
  for (const ring::Arc arc : arcs) {
    std::vector<DotSet> seen;
    for (ArcNews& answer : news[arc]) seen.push_back(std::move(answer.seen));
    // What only some have seen may not be acknowledged yet, and will be reported.
    const std::size_t needed = quorum_in(*view, arc).votes;
    if (!seen.empty() && seen.size() >= needed)
      clocks[arc] = std::make_shared<const DotSet>(in_at_least(seen, needed));
  }
  co_return clocks;
}

cluster::QuorumList ChangeReader::quorum_in(const cluster::View& view, ring::Arc arc) const {
  return watch_quorum(view, arc, properties().family(), context_.with.self);
}

Task<NewsByArc> ask_replicas(FeedContext& context, std::shared_ptr<const cluster::View> view,
                             ChangesOrder order) {
  const LoopSemaphore::Permit permit =
      co_await context.reads.acquire(context.clock(), 1, context.now() + feed_silence_max);
  if (!permit.granted()) co_return NewsByArc();
  Result<NewsByArc> news =
      co_await ask_for_news(context.with, context.source, std::move(view), std::move(order));
  if (!news) co_return NewsByArc();
  co_return *std::move(news);
}

std::optional<ChangeReader::Round> ChangeReader::round_of(ring::Arc arc,
                                                          const std::vector<ArcNews>& answers,
                                                          const cluster::QuorumList& quorum) const {
  if (answers.empty() || answers.size() < quorum.votes) return std::nullopt;
  Round round{arc, agree(answers, quorum.votes)};
  round.all_answered = answers.size() == quorum.replicas.size();
  round.more = std::ranges::any_of(answers, &ArcNews::more);
  const Arc& state = arcs_.at(arc);
  for (std::string& data_key : std::exchange(round.agreed.keys, {})) {
    if (!state.told && data_key >= state.position) break;  // a later page shows these
    const Result<DataKey> name = parse_data_key(data_key);
    if (name && sink_.wants(name->key)) round.wanted.try_emplace(std::move(data_key));
  }
  if (round.wanted.empty()) return round;
  for (const ArcNews& answer : answers)
    for (const ChangedKey& key : answer.keys)
      if (const auto wanted = round.wanted.find(key.data_key); wanted != round.wanted.end())
        wanted->second.add(key.dots.intersection(round.agreed.told));
  return round;
}

Task<void> ChangeReader::read_keys(Round round) {
  const Instant deadline = context_.now() + feed_silence_max;
  const LoopSemaphore::Permit permit =
      co_await context_.reads.acquire(context_.clock(), 1, deadline);
  std::optional<std::vector<KeyChange>> changes;
  if (permit.granted()) changes = co_await look_up(round, deadline);
  arcs_.at(round.arc).reading = false;
  if (!changes) co_return note_failure(round.arc);
  finish(std::move(round), *std::move(changes));
}

// The present states of the round's keys; nothing if they cannot be read.
Task<std::optional<std::vector<KeyChange>>> ChangeReader::look_up(Round& round, Instant deadline) {
  const bool composite = is_composite(properties().type);
  const std::size_t at_once = composite ? composites_at_once : round.wanted.size();
  ArcReader reader({context_.with, context_.pages}, ArcReader::local_majority());
  std::vector<KeyChange> changes;
  for (auto next = round.wanted.begin(); next != round.wanted.end();) {
    LookOrder order;
    order.n = properties().family();
    order.arc = round.arc;
    order.records = etag_needs_records(properties().type);
    auto last = next;
    for (; last != round.wanted.end() && order.data_keys.size() < at_once; ++last)
      order.data_keys.push_back(last->first);
    Outcome<MergedArc> looked = co_await reader.look(view_, std::move(order), deadline);
    if (!looked) co_return std::nullopt;
    if (!etag_needs_records(properties().type)) {
      const auto failure = co_await reader.resolve(view_, properties().family(), *looked, deadline);
      if (failure) co_return std::nullopt;
    }
    for (auto found = looked->keys.begin(); next != last; ++next) {
      auto& [data_key, dots] = *next;
      MergedKey key;
      if (found != looked->keys.end() && found->data_key == data_key)
        key = std::move(*found++);
      else
        key.data_key = data_key;
      if (composite) {
        // The round may have ended among the dots of one write. This event covers the others too.
        DotSet live;
        for (const PageValue& entry : key.live) live.add(entry.dot);
        dots.add(live.intersection(looked->common).difference(arcs_.at(round.arc).known()));
        round.agreed.told.add(dots);
      }
      changes.push_back(change_of(std::move(key), looked->seen));
      changes.back().dots = std::move(dots);
    }
  }
  co_return changes;
}

void ChangeReader::finish(Round round, std::vector<KeyChange> changes) {
  Arc& arc = arcs_.at(round.arc);
  if (arc.told) note_success(round.arc);  // otherwise its pages may still be failing
  ArcReport report{round.arc, std::move(changes)};
  if (settle_lost(arc, round))
    report.lost = std::move(round.agreed.lost);
  else
    later_[round.arc] = context_.now() + feed_retry_pause;
  if (round.more) later_[round.arc] = context_.now();
  behind_ = behind_ || round.more;
  if (round.agreed.told.empty() && report.lost.empty()) return;
  DotSet told = arc.known();
  told.add(round.agreed.told);
  told.add(report.lost);
  if (arc.told)
    report.told = arc.told = std::make_shared<const DotSet>(std::move(told));
  else
    arc.listed_since = std::move(told);
  sink_.report(std::move(report));
}

// False while a replica that is away may still have the rows that the others have trimmed.
bool ChangeReader::settle_lost(Arc& arc, const Round& round) const {
  if (!round.agreed.lost.empty() && !round.all_answered) {
    if (!arc.lost_since) arc.lost_since = context_.now();
    if (context_.now() - *arc.lost_since < lost_time) return false;
  }
  arc.lost_since.reset();
  return true;
}

Task<void> ChangeReader::list_some() {
  check(is_listing());
  const ring::Arc first = *unlisted_.begin();
  PageOrder order;
  order.n = properties().family();
  order.bucket = bucket_;
  order.generation = properties().generation;
  order.filter.prefix = prefix_;
  order.keys = keys_at_once;
  order.records = etag_needs_records(properties().type);
  order.start = arcs_.at(first).position;
  for (auto arc = unlisted_.begin();
       arc != unlisted_.end() && order.arcs.size() < feed_arcs_at_once;)
    order.arcs.push_back(*arc++);
  const KeyFilter filter = order.filter;
  ArcReader reader({context_.with, context_.pages}, ArcReader::local_majority());
  const bool records = order.records;
  const Instant deadline = context_.now() + feed_silence_max;
  auto pages = co_await reader.read(view_, std::move(order), deadline);
  for (std::size_t i = 0; !records && pages && i < pages->size(); ++i) {
    const auto failure =
        co_await reader.resolve(view_, properties().family(), (*pages)[i], deadline);
    if (!failure) continue;
    pages->resize(i);  // the others are listed again
    if (i == 0) pages = *failure;
  }
  if (!pages) {
    note_failure(first);
    co_return co_await sleep_until(context_.clock(), context_.now() + feed_retry_pause);
  }
  for (MergedArc& page : *pages) take_page(std::move(page), filter);
}

void ChangeReader::take_page(MergedArc page, const KeyFilter& filter) {
  note_success(page.arc);
  Arc& arc = arcs_.at(page.arc);
  // Of later writes some may be to keys that were told before: only the first page's are known.
  arc.listed_since =
      arc.position.empty() ? page.common : arc.listed_since.intersection(page.common);
  const std::string passed =
      page.keys.empty()
          ? std::max(arc.position, arc_range({page.arc, 1, view_->ring().arc_count()}).start)
          : page.keys.back().data_key;
  ArcReport report{page.arc};
  report.listed_since = std::make_shared<const DotSet>(arc.listed_since);
  for (MergedKey& key : page.keys) {
    std::string data_key = key.data_key;
    KeyChange change = change_of(std::move(key), page.seen);
    change.data_key = std::move(data_key);
    if (change.event.exists) report.changes.push_back(std::move(change));
  }
  arc.position = resume_position(page.end, passed, {bucket_, properties().generation, filter});
  if (page.end.empty()) {
    report.told = arc.told = report.listed_since;
    arc.listed_since = {};
    unlisted_.erase(page.arc);
  }
  if (arc.is_followed()) due_.insert(page.arc);
  sink_.report(std::move(report));
}

void ChangeReader::note_failure(ring::Arc id) {
  Arc& arc = arcs_.at(id);
  const Instant now = context_.now();
  if (!arc.failing_since) arc.failing_since = now;
  if (now - *arc.failing_since >= feed_silence_max) failed_.insert(id);
  if (arc.is_followed()) later_[id] = now + feed_retry_pause;
}

void ChangeReader::note_success(ring::Arc arc) {
  arcs_.at(arc).failing_since.reset();
  failed_.erase(arc);
}

KeyChange ChangeReader::change_of(MergedKey key, const DotSet& seen) const {
  KeyChange change;
  ChangeEvent& event = change.event;
  if (const Result<DataKey> name = parse_data_key(key.data_key)) event.key = name->key;
  DotSet live;
  for (const PageValue& value : key.live) {
    live.add(value.dot);
    change.value_bytes += value.size;
  }
  const WallTime wall = context_.clock().wall();
  if (const cluster::BucketType type = properties().type; type != cluster::BucketType::value) {
    std::optional<std::string> etag = typed_etag(key.live, type, wall);
    event.exists = etag.has_value();
    event.siblings = event.exists ? 1 : 0;
    if (etag) event.etag = *std::move(etag);
    if (event.exists) event.expires = expiry_of_entries(key.live, type, wall);
    return change;
  }
  DotSet context = seen;
  context.add(key.rest);
  context.add(live);
  event.context =
      encode_context(hash64(key.data_key), client_context(context, live), view_->founding_mark());
  const WallTime expires = key_expiry(key.live);
  const std::optional<ListItem> item = list_item(std::move(key), properties().conflicts, wall);
  event.exists = item.has_value();
  if (!item) return change;
  event.siblings = item->listed.siblings;
  event.etag = item->listed.newest.etag;
  event.expires = event.siblings == 1 ? item->listed.newest.expires : expires;
  return change;
}

}  // namespace ouro::kv
