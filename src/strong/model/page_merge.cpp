#include "strong/model/page_merge.hpp"

#include "base/check.hpp"
#include "kv/scan/query_rows.hpp"
#include "strong/model/page_budget.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// Bounds the memory of a merge, since each round brings about one page.
constexpr unsigned outline_rounds_max = 8;

/// Prefers one that waiting does not end, such as index_failed to index_building.
std::optional<Failure> failure_among(const std::vector<ShardResponse>& responses) {
  std::optional<Failure> found;
  for (const ShardResponse& response : responses) {
    const auto* const failure = std::get_if<Failure>(&response);
    if (failure == nullptr) continue;
    if (failure->moved != 0) return *failure;
    if (!found || !failure->retryable()) found = *failure;
  }
  return found;
}

}  // namespace

PageMerge::PageMerge(PageOrder order, std::size_t shards, bool outlined)
    : order_(std::move(order)), outlined_(outlined), streams_(shards) {
  check(shards > 0 && order_.limit > 0 && (order_.pins.empty() || order_.pins.size() == shards));
  check(!outlined_ || !order_.aggregates);
  order_.bytes_max = std::clamp<std::size_t>(order_.bytes_max, 1, listing_bytes_max);
}

std::vector<PageMerge::Ask> PageMerge::next_round(bool may_refill) {
  std::vector<Ask> round;
  if (rounds_++ == 0) {
    round.reserve(streams_.size());
    for (std::size_t place = 0; place < streams_.size(); ++place)
      round.push_back(ask_for_share(place, {}, streams_.size()));
  } else if (!chosen_) {
    if (outlined_ && may_refill && rounds_ <= outline_rounds_max) round = refills();
    if (round.empty()) round = fetches();
  }
  asked_.clear();
  for (const Ask& each : round) asked_.push_back(each.place);
  return round;
}

std::optional<Failure> PageMerge::take(std::vector<ShardResponse> responses) {
  check(responses.size() == asked_.size());
  if (auto failure = failure_among(responses)) return failure;
  const auto take_page = chosen_ ? &PageMerge::take_values : &PageMerge::take_items;
  for (std::size_t at = 0; at < responses.size(); ++at) {
    auto* const page = std::get_if<Page>(&responses[at]);
    if (page == nullptr || !(this->*take_page)(asked_[at], std::move(*page)))
      return Failure{FailureCode::timeout, "a shard's leader sent an incomplete page"};
  }
  if (!chosen_ && streams_.size() > 1)
    std::ranges::sort(entries_, [this](const Entry& a, const Entry& b) {
      return precedes(a.position, b.position);
    });
  return std::nullopt;
}

MergedPage PageMerge::finish() && {
  check(chosen_.has_value());
  std::optional<std::string> next = laggard().next;
  if (*chosen_ < entries_.size() && has_passed(laggard(), entries_[*chosen_].position))
    next = kv::end_before(std::string(entries_[*chosen_].position), order_.call.reverse);
  MergedPage merged{{.more = next.has_value(), .next = next.value_or("")}, examined_};
  merged.listing.items.reserve(*chosen_);
  for (std::size_t at = 0; at < *chosen_; ++at) {
    if (lists_positions(order_.call)) merged.listing.positions.emplace_back(entries_[at].position);
    merged.listing.items.push_back(std::move(*entries_[at].item));
  }
  return merged;
}

bool PageMerge::precedes(std::string_view a, std::string_view b) const {
  return order_.call.reverse ? b < a : a < b;
}

bool PageMerge::has_passed(const Stream& stream, std::string_view position) const {
  return !stream.next || (position < *stream.next) != order_.call.reverse;
}

const PageMerge::Stream& PageMerge::laggard() const {
  return *std::ranges::min_element(streams_, [this](const Stream& a, const Stream& b) {
    return a.next && (!b.next || precedes(*a.next, *b.next));
  });
}

PageMerge::Prefix PageMerge::prefix_within(const Stream& stream) const {
  Prefix prefix;
  for (const Entry& entry : entries_) {
    if (prefix.full || !has_passed(stream, entry.position)) break;
    ++prefix.items;
    // Values that have arrived anyway are not left for the next page.
    if (outlined_) prefix.bytes += page_weight(order_.call, *entry.item, entry.withheld);
    prefix.full =
        !order_.aggregates && (prefix.items == order_.limit || prefix.bytes >= order_.bytes_max);
  }
  return prefix;
}

PageMerge::Ask PageMerge::ask(std::size_t place, PageStep step) const {
  Ask next{place, order_.call};
  next.call.step = step;
  next.call.brief = streams_[place].snapshot.has_value();
  next.call.pin = streams_[place].snapshot;
  if (!order_.pins.empty()) next.call.pin = order_.pins[place];
  return next;
}

PageMerge::Ask PageMerge::ask_for_share(std::size_t place, const Prefix& taken,
                                        std::size_t sharers) const {
  Ask next = ask(place, outlined_ ? PageStep::outline : PageStep::whole);
  PageCall& call = next.call;
  const std::size_t items = order_.limit - taken.items;
  std::size_t bytes = order_.bytes_max - taken.bytes;
  std::size_t share = share_with_margin(static_cast<double>(items) / static_cast<double>(sharers));
  if (!outlined_ && sharers > 1) {
    // There is no refill, so a wider margin keeps pages from being short.
    share = 2 * items / sharers + 32;
    bytes = std::min(2 * bytes, listing_bytes_max);
  }
  call.items_max = static_cast<std::uint32_t>(std::min(items, share));
  call.bytes_max = static_cast<std::uint32_t>(bytes / sharers);
  if (const std::optional<std::string>& from = streams_[place].next; from && call.index)
    (call.reverse ? call.index->end : call.index->start) = *from;
  else if (from)
    (call.reverse ? call.range.end : call.range.start) = *from;
  return next;
}

std::vector<PageMerge::Ask> PageMerge::refills() const {
  const Stream& first = laggard();
  const Prefix certain = prefix_within(first);
  if (certain.full) return {};
  const Prefix likely = prefix_within(Stream());
  const auto limits_merge = [&](const Stream& stream) {
    return stream.next &&
           (!likely.full || !has_passed(stream, entries_[likely.items - 1].position));
  };
  const auto sharers = static_cast<std::size_t>(std::ranges::count_if(streams_, limits_merge));
  std::vector<Ask> round;
  // The laggard may have the whole rest, as when one partition holds all matches.
  for (std::size_t place = 0; place < streams_.size(); ++place)
    if (limits_merge(streams_[place]))
      round.push_back(ask_for_share(place, certain, &streams_[place] == &first ? 1 : sharers));
  return round;
}

std::vector<PageMerge::Ask> PageMerge::fetches() {
  chosen_ = prefix_within(laggard()).items;
  for (std::size_t at = 0; at < *chosen_; ++at)
    if (const Entry& entry = entries_[at]; entry.withheld != 0)
      streams_[entry.place].fetching.push_back(entry.item);
  std::vector<Ask> round;
  for (std::size_t place = 0; place < streams_.size(); ++place) {
    if (streams_[place].fetching.empty()) continue;
    PageCall& call = round.emplace_back(ask(place, PageStep::fetch)).call;
    call.range = {};
    call.items_max = partial_fetch;
    if (call.index) call.index = IndexRange{.query = call.index->query};
    for (const Listed* const item : streams_[place].fetching) call.keys.push_back(item->key);
  }
  return round;
}

bool PageMerge::take_items(std::size_t place, Page received) {
  Page& page = pages_.emplace_back(std::move(received));
  const std::size_t count = page.items.size();
  if (page.index.has_value() != order_.call.index.has_value() ||
      page.outline.has_value() != outlined_ ||
      (page.outline && page.outline->withheld.size() != count) ||
      (page.index ? page.index->positions.size() != count : page.more && count == 0))
    return false;
  Stream& stream = streams_[place];
  if (page.outline && page.outline->snapshot) stream.snapshot = page.outline->snapshot;
  stream.next.reset();
  if (page.more) stream.next = page.index ? page.index->next : page.items.back().key;
  if (page.more && !page.index && !order_.call.reverse) *stream.next += '\0';
  if (page.index) examined_ += page.index->examined;
  for (std::size_t at = 0; at < count; ++at) {
    Listed& item = page.items[at];
    if (page.index && outlined_) page.index->positions[at] += item.key;
    const std::string& position = page.index ? page.index->positions[at] : item.key;
    entries_.push_back({position, &item, place, outlined_ ? page.outline->withheld[at] : 0U});
  }
  return true;
}

bool PageMerge::take_values(std::size_t place, Page received) {
  const std::vector<Listed*>& items = streams_[place].fetching;
  const std::size_t count = received.items.size();
  if (count == 0 || count > items.size()) return false;
  for (std::size_t at = 0; at < count; ++at) items[at]->value = std::move(received.items[at].value);
  if (count == items.size()) return true;
  // The page ends before the first value that a slow shard has left out.
  const auto missing = std::ranges::find(entries_, items[count], &Entry::item);
  chosen_ = std::min(*chosen_, static_cast<std::size_t>(missing - entries_.begin()));
  return true;
}

}  // namespace ouro::strong
