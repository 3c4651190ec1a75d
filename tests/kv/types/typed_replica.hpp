// One replica of one typed key, in memory: the writes of a coordinator and the ordinary merge.
#pragma once

#include "kv/model/corrections.hpp"
#include "kv/model/merge.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/types/document_history.hpp"
#include "kv/model/types/rendered.hpp"
#include "kv/model/types/typed_write.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace ouro::kv {

constexpr WallTime one_second = 1'000'000;

struct TypedReplica {
  explicit TypedReplica(std::uint32_t node)
      : self{NodeId(node), 1}, slot(cluster::CounterSlot{node, NodeId(node), 1, 1}) {}

  struct Options {
    std::string key{};  ///< Idempotency key.
    std::uint64_t ttl_seconds = 0;
    std::string meta{};
    SessionTag tag{};
  };

  /// Errors: that of TypedWriter::apply(); denied for a reused idempotency key.
  Status write(const TypedWrite& write, const std::string& body, const Options& options) {
    Sibling request;
    request.value = SharedBytes(body);
    request.idempotency_key = options.key;
    request.tag = options.tag;
    request.meta = options.meta;
    request.stamp = stamps.tick(now);
    request.expires = options.ttl_seconds == 0 ? 0 : now + options.ttl_seconds * one_second;
    TypedWriter writer(write, request, object.live, TimeSpan{now, now, {}, now - clock_error});
    if (const auto earlier = writer.find_earlier())
      return earlier->same ? Status() : Error{ErrorCode::denied, "reused"};
    const Dot dot{self, counter + 1};
    Result<Replacement> change =
        writer.apply({dot, seen, slot ? &*slot : nullptr, synced,
                      keeps_history ? std::optional(seen) : std::nullopt, &stable});
    if (!change) return change.error();
    coordinate_remove(object, seen, dot, change->replaced);
    counter += std::max<std::size_t>(1, change->entries.size());
    seen.add(Interval{self, dot.counter, counter});
    object.live.insert(object.live.end(), change->entries.begin(), change->entries.end());
    std::ranges::sort(object.live, {}, &Sibling::dot);
    const TypedResult result = writer.result(object.live);
    if (const auto value = rendered(object.live, now)) {
      CHECK(result.etag == value->etag);
      CHECK((result.sum.empty() || result.sum == value->value.view()));
    }
    return {};
  }

  Status write_document(const std::string& json, bool replaces, const Options& options) {
    Outcome<DocumentPatch> patch = parse_document_patch(json, replaces, {});
    REQUIRE(patch.has_value());
    return write({std::move(*patch), !replaces}, json, options);
  }
  Status renew(const std::string& json, std::uint64_t ttl_seconds) {
    Outcome<DocumentPatch> patch = parse_document_patch(json, false, {});
    REQUIRE(patch.has_value());
    patch->renews = true;
    return write({std::move(*patch), false}, json, {"", ttl_seconds});
  }
  Status patch(const std::string& json, const Options& options) {
    return write_document(json, false, options);
  }
  Status patch(const std::string& json) { return patch(json, Options()); }
  Status put(const std::string& json) { return write_document(json, true, Options()); }
  Status add(CounterValue amount, const Options& options) {
    return write({CounterUpdate{false, amount}, true}, {}, options);
  }
  Status add(CounterValue amount) { return add(amount, Options()); }
  Status reset(const Options& options) { return write({CounterUpdate{true, {}}}, {}, options); }
  Status reset() { return reset(Options()); }

  /// The delete of a document that keeps a history.
  void remove() {
    Sibling hidden;
    hidden.dot = {self, ++counter};
    hidden.removed = true;
    hidden.expires = end_of_delete(object.live, now);
    hidden.receipts = inherit(object.live, live_dots(object), {now, synced}).receipts;
    hidden.history = history_of_delete(object.live, hidden, seen, now);
    coordinate_put(object, seen, std::move(hidden), std::nullopt);
  }

  /// As a replica does after a merge. Returns whether anything had to change.
  bool correct() {
    Replacement correction = typed_correction({}, object.live, {}, {now, synced});
    for (Sibling& entry : correction.entries) {
      entry.dot = {self, ++counter};
      coordinate_put(object, seen, entry, correction.replaced);
    }
    return !correction.entries.empty();
  }

  /// As anti-entropy does, through the bytes of the record.
  void pull(const TypedReplica& from) {
    Result<Object> theirs = decode_record(SharedBytes(from.record()));
    REQUIRE(theirs);
    merge(object, seen, {theirs->live, filled_context(*theirs, from.seen), {}});
    seen.add(from.seen);
    settle(object, seen);
  }

  std::string record() const {
    std::string bytes;
    for (const SharedBytes& piece : encode_record(object)) bytes += piece.view();
    return bytes;
  }

  /// "absent" if the key has no value.
  std::string text() const {
    const std::optional<FoundValue> value = rendered(object.live, now);
    return value ? std::string(value->value.view()) : "absent";
  }

  Actor self;
  std::optional<cluster::CounterSlot> slot;
  std::uint64_t counter = 0;
  WallTime now = 1'700'000'000 * one_second;
  WallTime clock_error = 0;    ///< How far `now` is ahead of the steady time.
  bool keeps_history = false;  ///< False: it writes documents as releases up to 0.4.0 stored them.
  WallTime synced = 0;
  StableWrites stable;
  HybridClock stamps;
  Object object;
  DotSet seen;
};

inline void synchronize(TypedReplica& a, TypedReplica& b) {
  a.pull(b);
  b.pull(a);
  CHECK(a.text() == b.text());
}

}  // namespace ouro::kv
