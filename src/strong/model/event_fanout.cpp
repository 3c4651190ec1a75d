#include "strong/model/event_fanout.hpp"

#include "base/check.hpp"
#include "kv/feed/prefix_index.hpp"

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

namespace ouro::strong {
namespace {

/// Null if the reader does not follow the shard.
EventFanout::Place* place_in(EventFanout::Reader& reader, std::uint32_t shard) {
  const auto place = std::ranges::lower_bound(reader.places, shard, {}, &EventFanout::Place::shard);
  return place != reader.places.end() && place->shard == shard ? &*place : nullptr;
}

void append_matching(const EventGroup& group, std::string_view prefix, Events& out) {
  EventGroup matching{group.count, {}, group.stamp, group.home, group.clock, group.previous_clock};
  for (const KeyEvent& event : group.events)
    if (event.concerns(prefix)) matching.events.push_back(event);
  if (!matching.events.empty()) out.groups.push_back(std::move(matching));
}

std::size_t event_value_size(const EventValue& value) {
  return value.content_type.size() + value.bytes.size() + value.meta.size();
}

}  // namespace

bool is_before(FeedPosition a, FeedPosition b) {
  return std::tie(a.recovered_era, a.count) < std::tie(b.recovered_era, b.count);
}

Events filter_events(const Events& events, std::string_view prefix) {
  Events filtered{.position = events.position, .resolved = events.resolved};
  for (const EventGroup& group : events.groups) append_matching(group, prefix, filtered);
  return filtered;
}

std::size_t memory_of(const EventGroup& group) {
  std::size_t bytes = sizeof group;
  for (const KeyEvent& event : group.events) {
    bytes += sizeof event + event.key.size();
    if (event.value) bytes += event_value_size(*event.value);
    if (event.old) bytes += event_value_size(event.old->value);
  }
  return bytes;
}

EventFanout::EventFanout(std::uint32_t shards, std::size_t buffer_bytes)
    : bytes_max_(buffer_bytes), buffers_(shards) {}

void EventFanout::restart(std::uint32_t shard, FeedPosition head) {
  if (shard >= buffers_.size()) buffers_.resize(shard + 1);
  each_place(shard, [this](Reader& /*reader*/, Place& place) { place.position = position(place); });
  buffers_.at(shard) = {head, head.count, {}, 0};
  each_place(shard, [this](Reader& reader, Place& place) {
    advance(place, place.position);
    require_verification(place);
    if (place.behind) reader.wake();
  });
}

bool EventFanout::confirms(const Place& place) const {
  const Buffer& buffer = buffers_.at(place.shard);
  const FeedPosition& at = place.position;
  if (buffer.head && buffer.head->count == at.count) return buffer.head->clock == at.clock;
  const auto next = std::ranges::upper_bound(buffer.groups, at.count, {}, &EventGroup::count);
  return next != buffer.groups.end() && next->count == at.count + 1 &&
         next->previous_clock == at.clock;
}

void EventFanout::require_verification(Place& place) const {
  if (place.position.clock != 0 && !confirms(place)) place.unverified = place.behind = true;
}

bool EventFanout::append(std::uint32_t shard, Events events) {
  Buffer& buffer = buffers_.at(shard);
  check(buffer.head.has_value());
  const std::uint64_t serial = ++appends_;
  bool matched = false;
  FeedPosition before_match = events.position;
  // The first match of a prefix is enough: its readers read the buffer from there on.
  const auto notify = [&](Readers& readers) {
    if (std::exchange(readers.last_append, serial) == serial) return false;
    matched = true;
    for (const auto& [id, reader] : readers.by_id) {
      Place* const place = place_in(*reader, shard);
      if (place == nullptr || place->behind || !is_before(place->position, events.position))
        continue;
      place->position = std::max(place->position, before_match, is_before);
      place->behind = true;
      reader->wake();
    }
    return false;  // shorter prefixes match too
  };
  for (EventGroup& group : events.groups) {
    before_match.count = group.count - 1;
    before_match.clock = group.previous_clock;
    for (const KeyEvent& event : group.events) {
      if (!event.is_marker())
        kv::find_prefix(by_prefix_, event.key, notify);
      else
        for (auto& [prefix, readers] : by_prefix_) notify(readers);
    }
    buffer.bytes += memory_of(group);
    buffer.groups.push_back(std::move(group));
  }
  buffer.head = events.position;
  buffer.resolved = std::max(buffer.resolved, events.resolved);
  if (!events.groups.empty()) trim(buffer, events.groups.size());
  return matched;
}

void EventFanout::backfill(std::uint32_t shard, FeedPosition after, const Events& events) {
  Buffer& buffer = buffers_.at(shard);
  if (!buffer.head || after.recovered_era != buffer.head->recovered_era ||
      after.count >= buffer.tail || events.position.count < buffer.tail)
    return;
  const std::size_t kept = buffer.groups.size();
  for (auto group = events.groups.rbegin(); group != events.groups.rend(); ++group) {
    if (group->count > buffer.tail) continue;
    buffer.bytes += memory_of(*group);
    buffer.groups.push_front(*group);
  }
  buffer.tail = after.count;
  trim(buffer, kept);
}

void EventFanout::trim(Buffer& buffer, std::size_t kept) const {
  while (buffer.bytes > bytes_max_ / buffers_.size() && buffer.groups.size() > kept) {
    buffer.bytes -= memory_of(buffer.groups.front());
    buffer.tail = buffer.groups.front().count;
    buffer.groups.pop_front();
  }
}

void EventFanout::add(Reader& reader) {
  check(reader.id == 0 && std::ranges::is_sorted(reader.places, {}, &Place::shard));
  for (Place& place : reader.places) {
    const bool unverified = place.unverified;
    advance(place, place.position);
    if (unverified) require_verification(place);
  }
  reader.id = ++last_id_;
  by_prefix_[reader.prefix].by_id.emplace(reader.id, &reader);
}

void EventFanout::remove(Reader& reader) {
  if (reader.id == 0) return;
  const auto readers = by_prefix_.find(reader.prefix);
  readers->second.by_id.erase(std::exchange(reader.id, 0));
  if (readers->second.by_id.empty()) by_prefix_.erase(readers);
}

void EventFanout::wake_readers(std::uint32_t shard) {
  each_place(shard, [](Reader& reader, Place& /*place*/) { reader.wake(); });
}

FeedPosition EventFanout::position(const Place& place) const {
  if (place.behind) return place.position;
  return std::max(place.position, head(place.shard).value_or(place.position), is_before);
}

Stamp EventFanout::resolved(const Reader& reader) const {
  check(!reader.places.empty());
  Stamp lowest = std::numeric_limits<Stamp>::max();
  for (const Place& place : reader.places)
    lowest = std::min(lowest, std::max(place.resolved, place.behind ? 0 : resolved(place.shard)));
  return lowest;
}

std::uint64_t EventFanout::gap(const Place& place) const {
  const Buffer& buffer = buffers_.at(place.shard);
  if (!place.behind) return 0;
  if (!buffer.head || place.position.recovered_era != buffer.head->recovered_era)
    return std::numeric_limits<std::uint64_t>::max();
  if (place.position.count < buffer.tail) return buffer.tail - place.position.count;
  return place.unverified && !confirms(place) ? 1 : 0;
}

Events EventFanout::read(const Place& place, std::string_view prefix) const {
  check(place.behind && gap(place) == 0);
  const Buffer& buffer = buffers_.at(place.shard);
  Events events{.position = buffer.head.value_or(place.position), .resolved = buffer.resolved};
  auto group =
      std::ranges::upper_bound(buffer.groups, place.position.count, {}, &EventGroup::count);
  for (; group != buffer.groups.end(); ++group) append_matching(*group, prefix, events);
  return events;
}

void EventFanout::advance(Place& place, FeedPosition position) const {
  const std::optional<FeedPosition> end = head(place.shard);
  check(end.has_value());
  place.position = position;
  place.unverified = false;
  place.behind = is_before(position, end.value_or(position));
}

void EventFanout::each_place(std::uint32_t shard,
                             const std::function<void(Reader&, Place&)>& visit) {
  for (const auto& [prefix, readers] : by_prefix_)
    for (const auto& [id, reader] : readers.by_id)
      if (Place* const place = place_in(*reader, shard)) visit(*reader, *place);
}

}  // namespace ouro::strong
