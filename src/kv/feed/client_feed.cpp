#include "kv/feed/client_feed.hpp"

#include "base/hash.hpp"
#include "kv/model/context.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/replica/log_retention.hpp"
#include "kv/scan/list_items.hpp"
#include "kv/scan/resume_position.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t asked_at_once = 64;
constexpr std::uint32_t keys_at_once = 1000;
constexpr std::size_t events_max = 1000;  // before the client is given them
// An arc without a majority, or whose replicas do not agree yet, is asked again after this.
constexpr Duration pause = 200ms;
// So long may a replica be away that could name what the others have trimmed.
constexpr Duration lost_time = 10s;

std::size_t majority(std::size_t replicas) { return replicas / 2 + 1; }

}  // namespace

ClientFeed::ClientFeed(Parts parts, const Watch& request, std::shared_ptr<const cluster::View> view)
    : parts_(parts),
      bucket_(request.bucket),
      prefix_(request.prefix),
      view_(std::move(view)),
      properties_(view_->bucket(bucket_)),
      listener_(parts.pulse),
      issuer_(parts.with, parts.coordinator, bucket_, prefix_) {
  ++parts_.feed_count;
}

ClientFeed::~ClientFeed() { --parts_.feed_count; }

/// One where the prefix names a partition, else all.
std::vector<ring::Arc> ClientFeed::wanted_arcs() const {
  const std::string& delimiter = properties_.placement;
  if (!delimiter.empty() && prefix_.find(delimiter) != std::string::npos)
    return {view_->arc_of(
        ring::token_of(view_->hash_seed(), bucket_, ring::placement_part(prefix_, delimiter)))};
  std::vector<ring::Arc> arcs;
  for (ring::Arc arc = 0; arc < view_->ring().arc_count(); ++arc) arcs.push_back(arc);
  return arcs;
}

Task<Outcome<FeedCursor>> ClientFeed::resolve(std::string token, Instant deadline) {
  return issuer_.resolve(std::move(token), deadline);
}

void ClientFeed::begin(const FeedCursor& cursor) {
  constexpr auto kept = std::chrono::duration_cast<std::chrono::seconds>(log_kept);
  const auto log_begins = cursor.made + static_cast<std::uint64_t>(kept.count());
  late_ = !cursor.arcs.empty() && log_begins < seconds_now();
  arcs_.clear();
  due_.clear();
  for (const ring::Arc id : wanted_arcs()) {
    std::optional<DotSet> told = cursor.told(id, view_->ring().arc_count());
    arcs_[id].listed = told.has_value();
    if (told) arcs_[id].told = std::move(*told);
    due_.insert(id);
  }
  resume_listing(cursor);
}

// If the arcs have been split since, both halves start over.
void ClientFeed::resume_listing(const FeedCursor& cursor) {
  if (!cursor.listing || cursor.arc_count != view_->ring().arc_count()) return;
  const auto arc = arcs_.find(cursor.listing->arc);
  if (arc == arcs_.end() || arc->second.listed) return;
  arc->second.position = cursor.listing->position;
  arc->second.listed_since = cursor.listing->since;
}

Task<std::optional<Failure>> ClientFeed::begin_now(Instant deadline) {
  ChangesOrder order;
  order.n = properties_.family();
  order.clocks_only = true;
  while (true) {
    arcs_.clear();
    order.arcs.clear();
    for (const ring::Arc id : wanted_arcs()) order.arcs.push_back({id, {}});
    Result<NewsByArc> news = co_await ask_for_news(parts_.with, parts_.source, view_, order);
    bool known = news.has_value();
    for (const ArcTold& arc : order.arcs) {
      const std::size_t needed = majority(view_->replicas(arc.arc, order.n).reads.size());
      if (!known || (*news)[arc.arc].size() < needed) {
        known = false;
        break;
      }
      // What only some have seen may not be acknowledged yet: it will be told.
      std::vector<DotSet> seen;
      for (ArcNews& answer : (*news)[arc.arc]) seen.push_back(std::move(answer.seen));
      arcs_[arc.arc].told = in_at_least(seen, needed);
    }
    if (known) co_return std::nullopt;
    if (now() + pause >= deadline) co_return quorum_not_met(0, majority(properties_.n), false);
    co_await sleep_until(parts_.with.loop.clock(), now() + pause);
    view_ = parts_.with.metadata.view();
  }
}

Task<bool> ClientFeed::is_too_old(Instant deadline) {
  while (!due_.empty() && !pending_.resync && pending_.events.size() < events_max &&
         now() < deadline)
    co_await tell_some();
  co_return pending_.resync;
}

Task<Changes> ClientFeed::next(Instant deadline) {
  const auto nothing = [this] {
    return pending_.events.empty() && !pending_.resync && pending_.ended.empty();
  };
  // A client that reconnects for every batch finds changes pending each time, if writes go on. Its
  // listing must advance all the same.
  bool listing_due = !all_listed();
  while ((std::exchange(listing_due, false) || nothing()) && !stopped_ && now() < deadline) {
    pending_.ended = end_of_watch();
    if (!pending_.ended.empty()) break;
    take_due();
    if (!all_listed()) {
      co_await list_some();
    } else if (!due_.empty()) {
      co_await tell_some();
    } else {
      late_ = false;
      Instant until = deadline;
      for (const auto& [arc, again] : later_) until = std::min(until, again);
      co_await listener_.wait(until);
    }
  }
  stopped_ = false;
  parts_.with.statistics.feed_events.add(pending_.events.size());
  co_return std::exchange(pending_, Changes());
}

void ClientFeed::wake() {
  stopped_ = true;
  listener_.wake();
}

FeedCursor ClientFeed::told() const {
  FeedCursor cursor;
  cursor.n = properties_.family();
  cursor.generation = properties_.generation;
  cursor.made = seconds_now();
  cursor.arc_count = view_->ring().arc_count();
  for (const auto& [id, arc] : arcs_) {
    cursor.arcs[id] = arc.listed ? std::optional(arc.told) : std::nullopt;
    if (!arc.listed && !arc.position.empty() && !cursor.listing)
      cursor.listing = PartialListing{id, arc.position, arc.listed_since};
  }
  return cursor;
}

Task<Outcome<std::string>> ClientFeed::cursor(Instant deadline) {
  return issuer_.issue(told(), deadline);
}

bool ClientFeed::all_listed() const {
  return std::ranges::all_of(arcs_, [](const auto& arc) { return arc.second.listed; });
}

// Looks at the newest view: the bucket may be gone, and arcs may have split or have other replicas.
std::string ClientFeed::end_of_watch() {
  const auto view = parts_.with.metadata.view();
  if (view == view_) return {};
  const cluster::BucketProperties& bucket = view->bucket(bucket_);
  if (bucket.generation != properties_.generation) return "the bucket was dropped";
  if (!bucket.watch) return "the bucket no longer has watch enabled";
  const FeedCursor known = told();
  const bool split = view->ring().arc_count() != view_->ring().arc_count();
  view_ = view;
  properties_ = bucket;
  if (split) begin(known);
  for (const auto& [id, arc] : arcs_) due_.insert(id);
  return {};
}

void ClientFeed::take_due() {
  for (const ring::Arc arc : listener_.take())
    if (arcs_.contains(arc)) due_.insert(arc);
  std::erase_if(later_, [this](const auto& entry) {
    if (entry.second > now()) return false;
    due_.insert(entry.first);
    return true;
  });
}

void ClientFeed::retry(ring::Arc arc) { later_[arc] = now() + pause; }

// The keys that there are, of the first arcs that the client knows nothing of.
Task<void> ClientFeed::list_some() {
  PageOrder order;
  order.n = properties_.family();
  order.bucket = bucket_;
  order.generation = properties_.generation;
  order.filter.prefix = prefix_;
  order.keys = keys_at_once;
  for (const auto& [id, arc] : arcs_) {
    if (arc.listed || order.arcs.size() == asked_at_once) continue;
    if (order.arcs.empty()) order.start = arc.position;
    order.arcs.push_back(id);
  }
  const KeyFilter filter = order.filter;
  const std::uint32_t arc_count = view_->ring().arc_count();
  ArcReader reader({parts_.with, parts_.pages}, 0);
  auto read = co_await reader.read(view_, std::move(order), now() + lost_time);
  if (!read) {
    co_await sleep_until(parts_.with.loop.clock(), now() + pause);
    co_return;
  }
  for (MergedArc& page : *read) {
    Arc& arc = arcs_[page.arc];
    // Of later writes some may be to keys that were told before: only the first page's are known.
    arc.listed_since =
        arc.position.empty() ? page.common : arc.listed_since.intersection(page.common);
    const std::string passed =
        page.keys.empty() ? std::max(arc.position, arc_range({page.arc, 1, arc_count}).start)
                          : page.keys.back().data_key;
    for (MergedKey& key : page.keys) {
      ChangeEvent event = event_of(std::move(key), page.seen);
      if (event.exists) pending_.events.push_back(std::move(event));
    }
    arc.position = resume_position(page.end, passed, {bucket_, properties_.generation, filter});
    if (!page.end.empty()) continue;
    arc.listed = true;
    arc.told = std::move(arc.listed_since);
    due_.insert(page.arc);
  }
}

Task<void> ClientFeed::tell_some() {
  ChangesOrder order;
  order.n = properties_.family();
  order.bucket = bucket_;
  order.generation = properties_.generation;
  order.prefix = prefix_;
  while (!due_.empty() && order.arcs.size() < asked_at_once) {
    const ring::Arc id = *due_.begin();
    due_.erase(due_.begin());
    // An arc that is not listed yet has no clock to compare with: its whole log would seem new.
    if (arcs_[id].listed) order.arcs.push_back({id, arcs_[id].told});
  }
  const std::vector<ArcTold> arcs = order.arcs;
  Result<NewsByArc> news =
      co_await ask_for_news(parts_.with, parts_.source, view_, std::move(order));
  for (const ArcTold& arc : arcs) {
    const bool all = news && pending_.events.size() < events_max;
    if (!all) {
      retry(arc.arc);
      continue;
    }
    const bool done = co_await tell(arc.arc, (*news)[arc.arc]);
    if (!done) retry(arc.arc);
  }
}

// False: there is something that cannot be told yet.
Task<bool> ClientFeed::tell(ring::Arc id, const std::vector<ArcNews>& answers) {
  Arc& arc = arcs_[id];
  const std::size_t replicas = view_->replicas(id, properties_.family()).reads.size();
  if (answers.size() < majority(replicas)) co_return false;
  Agreed agreed = agree(answers, majority(replicas));
  if (!agreed.keys.empty()) {
    LookOrder order;
    order.n = properties_.family();
    order.arc = id;
    order.data_keys = agreed.keys;
    ArcReader reader({parts_.with, parts_.pages}, 0);
    auto looked = co_await reader.look(view_, std::move(order), now() + lost_time);
    if (!looked) co_return false;
    auto found = looked->keys.begin();
    for (std::string& name : agreed.keys) {
      MergedKey key;
      if (found != looked->keys.end() && found->data_key == name)
        key = std::move(*found++);
      else
        key.data_key = std::move(name);
      pending_.events.push_back(event_of(std::move(key), looked->seen));
    }
  }
  arc.told.add(agreed.told);
  // What is left of a closed boot was never written, unless it is so old that its rows are gone.
  if (agreed.ended && late_) pending_.resync = true;
  if (std::ranges::any_of(answers, &ArcNews::more)) due_.insert(id);
  co_return settle_lost(arc, agreed.lost, answers.size() == replicas);
}

// Changes of which no row of the dot log is left. A replica that is away may still have it.
bool ClientFeed::settle_lost(Arc& arc, const DotSet& lost, bool all_answered) {
  if (lost.empty()) {
    arc.lost_since = Instant{};
    return true;
  }
  if (arc.lost_since == Instant{}) arc.lost_since = now();
  if (!all_answered && now() - arc.lost_since < lost_time) return false;
  arc.told.add(lost);
  arc.lost_since = Instant{};
  pending_.resync = true;
  return true;
}

ChangeEvent ClientFeed::event_of(MergedKey key, const DotSet& seen) const {
  ChangeEvent event;
  if (const Result<DataKey> name = parse_data_key(key.data_key)) event.key = name->key;
  DotSet live;
  for (const PageValue& value : key.live) live.add(value.dot);
  DotSet context = seen;
  context.add(key.rest);
  context.add(live);
  event.context = encode_context(hash64(key.data_key), client_context(context, live));
  const WallTime wall = parts_.with.loop.clock().wall();
  const std::optional<ListItem> item = list_item(std::move(key), properties_.conflicts, wall);
  event.exists = item.has_value();
  if (!item) return event;
  event.siblings = item->listed.siblings;
  event.etag = item->listed.newest.etag;
  return event;
}

}  // namespace ouro::kv
